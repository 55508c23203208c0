import KafkaProtocol
import KafkaWire

/// The leader's view of one follower.
struct FollowerState: Sendable {
    let broker: BrokerID
    /// The follower's last fetch offset, which is the end of its durable records.
    var logEndOffset = Offset(-1)
    var logStartOffset = Offset(-1)
    /// The broker epoch in the follower's last fetch, or `nil` before its first fetch.
    var brokerEpoch: Int64?
    /// When the follower was last known to be caught up, in monotonic milliseconds, or `nil` if
    /// there is no such time yet.
    var lastCaughtUp: Int64?
    /// The time of a fetch, and the leader's log end offset at that time. The follower counts as
    /// caught up at that time once it has reached that offset.
    var target: (at: Int64, leaderEnd: Offset)?
    /// Whether the follower is outside the ISR but about to join. The high watermark waits for it;
    /// otherwise it could never reach the high watermark under load.
    var isJoining = false

    init(_ broker: BrokerID) { self.broker = broker }

    /// Records a fetch received at `now`, when the leader's log ends at `leaderEnd`.
    ///
    /// A member of the ISR may take several fetches to reach its target, because producers can have
    /// more unacknowledged bytes in the log than one fetch returns. Any other follower must take
    /// only one, because the high watermark waits for it from then on.
    mutating func fetched(_ fetch: FollowerFetch, leaderEnd: Offset, isInSync: Bool, now: Int64) {
        var keepsTarget = false
        if fetch.offset >= leaderEnd {
            lastCaughtUp = now
        } else if let target, fetch.offset >= target.leaderEnd {
            lastCaughtUp = max(lastCaughtUp ?? target.at, target.at)
        } else if let target {
            keepsTarget = isInSync && target.leaderEnd <= leaderEnd
        }
        logEndOffset = fetch.offset
        logStartOffset = fetch.logStartOffset
        brokerEpoch = fetch.brokerEpoch
        if !keepsTarget { target = (now, leaderEnd) }
    }

    /// Records that the follower had the leader's whole log from its fetch at `fetchTime` until
    /// `end`. The time between the two counts only once the follower fetches again.
    mutating func wasCaughtUp(at fetchTime: Int64, until end: Int64) {
        lastCaughtUp = max(lastCaughtUp ?? fetchTime, fetchTime)
        guard let last = target, last.leaderEnd == logEndOffset else { return }
        target = (max(last.at, end), logEndOffset)
    }

    /// Resets the follower's progress after the controller removed it from the ISR. It may return
    /// with an empty disk, so the high watermark must not wait for it until it has caught up.
    mutating func hasLeft() {
        lastCaughtUp = nil
        target = nil
        isJoining = false
    }

    /// Returns whether the follower has the leader's whole log, or did within the last `maxLagMs`.
    func isCaughtUp(leaderEnd: Offset, now: Int64, maxLagMs: Int64) -> Bool {
        if logEndOffset == leaderEnd { return true }
        guard let lastCaughtUp else { return false }
        return now - lastCaughtUp <= maxLagMs
    }
}

/// The follower state that a fetch request reports to the leader.
public struct FollowerFetch: Equatable, Sendable {
    public var broker: BrokerID
    /// The follower's broker epoch, or -1 if not provided.
    public var brokerEpoch: Int64
    /// The fetch offset. The follower durably holds all records below it.
    public var offset: Offset
    public var logStartOffset: Offset

    public init(broker: BrokerID, brokerEpoch: Int64, offset: Offset, logStartOffset: Offset) {
        self.broker = broker
        self.brokerEpoch = brokerEpoch
        self.offset = offset
        self.logStartOffset = logStartOffset
    }
}

/// The leader's view of a partition's ISR (KIP-497).
///
/// The state is *committed*, or *pending* while a proposal is with the controller. An expansion
/// counts for the high watermark as soon as it is proposed, and a shrink only once it is accepted.
/// The effective ISR is therefore a superset of whatever the controller may have committed.
struct InSyncReplicas: Equatable, Sendable {
    private(set) var committed: [BrokerID] = []
    private(set) var partitionEpoch: Int32 = -1
    private(set) var pending: IsrProposal?
    /// Whether the response to the pending proposal was lost, so that the proposal must be resent.
    private(set) var isLost = false

    /// The size of the maximal ISR: the number of replicas that must have a record before it is
    /// committed.
    var maximalCount: Int { max(committed.count, pending?.isr.count ?? 0) }

    func contains(_ broker: BrokerID) -> Bool {
        if PlantedBug.unconfirmedShrink.isPlanted, let pending {
            return pending.isr.contains { $0.broker == broker }
        }
        return committed.contains(broker) || pending?.isr.contains { $0.broker == broker } == true
    }

    /// Adopts the ISR from the metadata. Returns whether its partition epoch was newer.
    @discardableResult
    mutating func adopt(_ isr: [BrokerID], partitionEpoch epoch: Int32) -> Bool {
        guard epoch > partitionEpoch else { return false }
        committed = isr
        partitionEpoch = epoch
        pending = nil
        isLost = false
        return true
    }

    /// Marks `proposal` as awaiting the controller's response.
    mutating func propose(_ proposal: IsrProposal) {
        pending = proposal
        isLost = false
    }

    /// Returns the proposal to resend, if its response was lost.
    mutating func takeLost() -> IsrProposal? {
        guard isLost else { return nil }
        isLost = false
        return pending
    }

    /// Applies the AlterPartition response. Returns whether the ISR may have changed.
    mutating func answered(
        _ proposal: IsrProposal, _ response: IsrProposalResult, leaderEpoch: LeaderEpoch
    ) -> Bool {
        guard proposal == pending else { return false }
        switch response {
        case .accepted(leaderEpoch, let epoch, let isr):
            guard epoch >= partitionEpoch else { return false }
            partitionEpoch = epoch
            committed = isr
            pending = nil
            return true
        case .accepted:
            sometimes(.isrAnswerOfOldEpoch)
            return false
        case .refused(let code):
            refused(KafkaError(rawValue: code) ?? .unknownServerError)
            return pending == nil
        }
    }

    private mutating func refused(_ error: KafkaError) {
        switch error {
        case .operationNotAttempted, .ineligibleReplica:
            // These errors guarantee that the proposal was not and will not be applied.
            sometimes(.isrRefused)
            pending = nil
        case .unknownTopicOrPartition, .unknownTopicID, .fencedLeaderEpoch, .invalidUpdateVersion,
            .invalidRequest, .newLeaderElected:
            // Keep the proposal pending until the metadata update that explains the error clears
            // it.
            break
        default:
            isLost = true
        }
    }
}
