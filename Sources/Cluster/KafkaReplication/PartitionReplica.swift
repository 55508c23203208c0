public import KafkaWire
public import LogStorage

/// This node's replica of one partition: its log, role, high watermark and delayed requests.
///
/// States: `leader`, `follower`, `offline`. An offline replica rejects every request with
/// `KAFKA_STORAGE_ERROR` until its directory is back online. Only `adopt` switches between leader
/// and follower, as the metadata dictates.
///
/// Invariants: `highWatermark` never exceeds the durable end of any in-sync replica and never
/// decreases within an epoch, and no record at or above it is served to a consumer. In `flushed`
/// mode, only records on disk count as durable.
public final class PartitionReplica {
    /// The role of this replica in its partition.
    public enum Role: Equatable, Sendable {
        case leader(LeaderEpoch)
        case follower(of: BrokerID, LeaderEpoch)
        case offline(reason: String)
    }

    /// The delayed requests to wake once the partition's lock is released.
    public typealias Wakes = [WaitTicket]

    public private(set) var log: PartitionLog
    public internal(set) var role: Role
    public internal(set) var highWatermark: Offset
    /// The assigned replicas, from the metadata.
    public internal(set) var replicas: [BrokerID] = []
    var inSync = InSyncReplicas()
    /// The leader's view of its followers. Empty on followers and for a sole replica.
    var followers: [FollowerState] = []
    /// The fetch sessions of followers that have nothing to fetch.
    var quietSessions: [QuietSession] = []
    /// The log end offset when this replica became leader; 0 on followers.
    var epochStartOffset = Offset.zero
    /// One past the last record that was acknowledged without waiting for the disk; 0 on followers.
    var acknowledgedEnd = Offset.zero
    /// Set when a consumer's fetch finds no records. The poller of a read-only partition
    /// resets it.
    package var hasIdleConsumer = false
    /// Set while the log may have to resume from the remote store (ADR 62).
    package var resumeMarker: ResumeMarker?
    /// How often this replica has become a follower, and its high watermark at the last time.
    package private(set) var stepDowns = 0
    private(set) var highWatermarkAtStepDown = Offset.zero
    /// Whether this follower saw its leader elected from an ISR that contained them both. That
    /// leader has run since it was last in sync, so it has every committed offset.
    private(set) var hasCompleteLeader = false
    /// Whether the ISR is known to have every committed record of this log: the replica is in it,
    /// or has fetched from the leader without a divergence.
    var isCoveredByIsr = false
    var lastTruncation: LastTruncation?
    /// The role in which this follower last found itself behind; see `isCatchingUp`.
    var laggingRole: Role?
    /// The last high watermark that a leader, which may be this replica, had since the log opened.
    var leadersHighWatermark = Offset.zero
    /// On a leader, the offset below which a client may have been told that records are deleted.
    var confirmedStartOffset = Offset.zero
    /// The leader epoch of the last assignment.
    private var assignedEpoch = LeaderEpoch.none
    var waiters = Waiters()
    var flush = FlushProgress()

    /// Creates a replica.
    ///
    /// - Parameter highWatermark: The last checkpointed high watermark, which is clamped to the
    ///   log.
    public init(log: PartitionLog, role: Role, highWatermark: Offset) {
        self.log = log
        self.role = role
        self.highWatermark = min(max(highWatermark, log.localStartOffset), log.logEndOffset)
    }

    /// Switches to an identical copy of the log in another log directory.
    public func replaceLog(with log: PartitionLog) {
        log.producerTally = self.log.producerTally.take()
        self.log = log
        flush = FlushProgress()
    }

    /// The epoch in which this replica leads, `nil` when it does not.
    public var leaderEpoch: LeaderEpoch? {
        if case .leader(let epoch) = role { epoch } else { nil }
    }

    /// The current leader epoch, as leader or follower, or `nil` if the replica is offline or its
    /// log is deleted.
    public var currentEpoch: LeaderEpoch? {
        switch role {
        case .leader(let epoch), .follower(of: _, let epoch): log.isRetired ? nil : epoch
        case .offline: nil
        }
    }

    /// Returns the end of the records visible to a consumer: the last stable offset if
    /// `readCommitted`, otherwise the high watermark.
    public func visibleEnd(readCommitted: Bool) -> Offset {
        readCommitted ? log.lastStableOffset(highWatermark: highWatermark) : highWatermark
    }

    /// Returns the end offset of `epoch` in this log (KIP-101). The epoch in which this replica
    /// leads counts from its start, even if it has no records yet.
    public func endOffset(forEpoch epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        log.endOffset(forEpoch: epoch, leading: leaderEpoch ?? .none)
    }

    /// The epoch of the first readable record or, if there is none, of the next record.
    public var earliestEpoch: LeaderEpoch {
        log.logStartOffset < log.logEndOffset
            ? log.epoch(of: log.logStartOffset) : leaderEpoch ?? .none
    }

    /// Adds the objects that an append and a read at the end touch.
    package func recordFootprint(in recorder: inout MemoryFootprint.Recorder) {
        recorder.add(self, bytes: 448)
        log.recordFootprint(in: &recorder)
        waiters.recordFootprint(in: &recorder)
        guard !followers.isEmpty else { return }
        recorder.add(followers, bytes: 192)
        recorder.add(inSync.committed)
        recorder.add(quietSessions)
    }

    // MARK: Roles

    /// Assumes the role that the metadata assigns to `node` and returns the requests to wake. A
    /// stale assignment is ignored.
    public func adopt(
        _ assignment: PartitionAssignment, as node: BrokerID, durability: Durability
    ) -> Wakes {
        guard assignment.partitionEpoch >= inSync.partitionEpoch else { return [] }
        replicas = assignment.replicas
        let isNextChange =
            currentEpoch != nil && assignment.partitionEpoch == inSync.partitionEpoch &+ 1
        let isFromIsr = isNextChange && isInSync(assignment.leader)
        isCoveredByIsr =
            assignment.isr.contains(node)
            || isCoveredByIsr && (isFromIsr || assignedEpoch == assignment.leaderEpoch)
        assignedEpoch = assignment.leaderEpoch
        guard assignment.leader == node else {
            let isCleanElection = isFromIsr && isInSync(node)
            inSync.adopt(assignment.isr, partitionEpoch: assignment.partitionEpoch)
            let role = Role.follower(of: assignment.leader, assignment.leaderEpoch)
            if self.role == role { return [] }
            hasCompleteLeader = isCleanElection
            return becomeFollower(of: assignment.leader, epoch: assignment.leaderEpoch)
        }
        let before = inSync.committed
        inSync.adopt(assignment.isr, partitionEpoch: assignment.partitionEpoch)
        for index in followers.indices
        where before.contains(followers[index].broker) && !inSync.contains(followers[index].broker)
        {
            followers[index].hasLeft()
        }
        var wakes: Wakes = []
        if leaderEpoch != assignment.leaderEpoch {
            wakes = lead(in: assignment.leaderEpoch)
        }
        keepFollowers(of: assignment, besides: node)
        return wakes + advanceHighWatermark(durability: durability) + waiters.takeAfterIsrChange()
    }

    /// Returns whether deleting this log loses no committed record, now that the partition has
    /// moved to other brokers in leader epoch `epoch`. The move itself starts an epoch; any further
    /// one may have been an unclean election.
    package func isRedundant(afterMoveIn epoch: LeaderEpoch) -> Bool {
        log.sizeInBytes == 0 || isCoveredByIsr && epoch.rawValue &- assignedEpoch.rawValue <= 1
    }

    /// Becomes the leader. Earlier appends keep waiting for the high watermark; delayed fetches are
    /// woken so that they see the new epoch.
    private func lead(in epoch: LeaderEpoch) -> Wakes {
        role = .leader(epoch)
        epochStartOffset = log.logEndOffset
        confirmedStartOffset = log.logStartOffset
        log.forgetRestoredSequences(leadingIn: epoch)
        followers = []
        quietSessions = []
        if PlantedBug.hastyLeader.isPlanted { highWatermark = log.logEndOffset }
        return waiters.takeFetches()
    }

    private func keepFollowers(of assignment: PartitionAssignment, besides node: BrokerID) {
        guard assignment.replicas.count > 1 else {
            followers = []
            return
        }
        // Record the epoch now, so that a follower with records of an epoch that this log never had
        // can find where it diverged.
        if !log.config.access.isCopy { log.begin(epoch: assignment.leaderEpoch) }
        followers = assignment.replicas.filter { $0 != node }.map { broker in
            var follower = followers.first { $0.broker == broker } ?? FollowerState(broker)
            if inSync.contains(broker) { follower.isJoining = false }
            return follower
        }
    }

    /// Takes the replica offline. Returns all delayed requests, to be woken so that they see the
    /// failure.
    public func goOffline(reason: String) -> Wakes {
        sometimes(.partitionOffline)
        role = .offline(reason: reason)
        return waiters.takeAll()
    }

    /// Becomes a follower of `leader`. Returns all delayed requests, to be woken so that they see
    /// the new role.
    public func becomeFollower(of leader: BrokerID, epoch: LeaderEpoch) -> Wakes {
        sometimes(.leaderStepsDown, when: leaderEpoch != nil)
        if leaderEpoch != nil { leadersHighWatermark = highWatermark }
        role = .follower(of: leader, epoch)
        lastTruncation = nil
        stepDown()
        followers = []
        // Discard the state of requested and running syncs, because a follower may truncate the log
        // below the end of a sync that is in progress.
        flush = FlushProgress()
        if PlantedBug.watermarkTruncation.isPlanted, leader != .none {
            _ = try? prepareTruncation(to: highWatermark)
            try? truncate(to: highWatermark)
        }
        return waiters.takeAll()
    }

    /// Ends the wait for this replica's uncommitted appends, which a truncation may remove.
    func stepDown() {
        stepDowns += 1
        highWatermarkAtStepDown = highWatermark
        epochStartOffset = .zero
        acknowledgedEnd = .zero
    }

    // MARK: High watermark

    /// Returns the end of the records that count as durable under `durability`. Recovery would cut
    /// off those after an unrecorded gap, even if only the process had crashed.
    func held(_ durability: Durability) -> Offset {
        durability == .flushed && !PlantedBug.eagerWatermark.isPlanted || log.hasUnrecordedGaps
            ? log.durableOffset : log.logEndOffset
    }

    /// Handles an append on the leader. Returns the requests to wake: the follower fetches and, if
    /// the high watermark advanced, its waiters.
    public func appended(durability: Durability) -> Wakes {
        let wakes = advanceHighWatermark(durability: durability)
        return waiters.replicas.isEmpty ? wakes : wakes + waiters.takeReplicas()
    }

    /// Advances the high watermark to the lowest durable end offset in the ISR. Returns the
    /// requests to wake.
    ///
    /// The high watermark does not advance while the ISR is smaller than `min.insync.replicas`
    /// (KIP-966).
    public func advanceHighWatermark(durability: Durability) -> Wakes {
        guard leaderEpoch != nil else { return [] }
        var held = held(durability)
        if !followers.isEmpty, !PlantedBug.watermarkOfOne.isPlanted {
            guard inSync.committed.count >= minInSyncReplicas || PlantedBug.ignoredMinimum.isPlanted
            else {
                sometimes(.highWatermarkHeldBack)
                return []
            }
            for follower in followers where follower.logEndOffset < held && counts(follower) {
                held = follower.logEndOffset
            }
        }
        guard held > highWatermark else { return [] }
        precondition(held <= log.logEndOffset, "only appended records can be committed")
        highWatermark = held
        return waiters.takeSatisfied(highWatermark)
    }

    /// Returns whether the high watermark waits for `follower`.
    private func counts(_ follower: FollowerState) -> Bool {
        if PlantedBug.uncountedJoiner.isPlanted {
            return inSync.committed.contains(follower.broker)
        }
        return follower.isJoining || inSync.contains(follower.broker)
    }

    /// Raises the high watermark to the log start offset if DeleteRecords or retention moved the
    /// start past it. Returns the follower fetches to wake, which carry the new offset.
    public func logStartOffsetMoved() -> Wakes {
        if highWatermark < log.logStartOffset { highWatermark = log.logStartOffset }
        return waiters.takeReplicas()
    }

    /// The offset below which retention may advance the log start offset. A follower deletes only
    /// the records that its leader has deleted, whatever its own clock shows.
    package var retentionEnd: Offset {
        leaderEpoch != nil || PlantedBug.trustedClock.isPlanted ? highWatermark : log.logStartOffset
    }

    /// The offset below which the cleaner may treat records as committed. A follower's high
    /// watermark may come from its checkpoint, which has no checksum.
    package var confirmedHighWatermark: Offset {
        leaderEpoch != nil ? highWatermark : min(highWatermark, leadersHighWatermark)
    }

    // MARK: Waiting

    /// Wakes `ticket` once the high watermark reaches `offset` (one past the last record).
    ///
    /// Offsets normally arrive in order; only a retried batch waits for a lower offset.
    public func awaitHighWatermark(_ offset: Offset, ticket: WaitTicket) {
        waiters.awaitHighWatermark(offset, ticket)
    }

    /// Wakes `ticket` at the next move of the high watermark or change of role.
    public func awaitData(ticket: WaitTicket) { waiters.consumers.insert(ticket) }

    /// Whether a consumer waits for the high watermark to move.
    package var hasWaitingConsumers: Bool { !waiters.consumers.isEmpty }

    /// Wakes `ticket`, a follower's fetch, at the next append or change of role or ISR.
    public func awaitAppend(ticket: WaitTicket) { waiters.replicas.insert(ticket) }

    /// Cancels the wait of a fetch that completed for another reason.
    public func cancelAwaitData(ticket: WaitTicket) {
        waiters.consumers.remove(ticket)
        waiters.replicas.remove(ticket)
    }

    /// Cancels the wait of a produce request that completed for another reason, such as its
    /// timeout.
    public func cancelAwaitHighWatermark(ticket: WaitTicket) {
        waiters.cancelHighWatermark(ticket)
    }
}
