import KafkaProtocol
import KafkaWire

/// The replication progress of a replica, derived from its fetches.
struct ReplicaProgress {
    var key: MemberKey
    /// The replica's durable log end, which is its fetch offset, or `nil` before its first fetch.
    var endOffset: Offset?
    var lastFetch: QuorumInstant?
    var lastCaughtUp: QuorumInstant?
    /// The leader's log end offset at the previous fetch.
    private var leaderEndAtLastFetch: Offset?

    init(_ key: MemberKey) { self.key = key }

    mutating func fetched(_ offset: Offset, leaderEnd: Offset, now: QuorumInstant) {
        if offset >= leaderEnd {
            lastCaughtUp = now
        } else if let before = leaderEndAtLastFetch, offset >= before {
            lastCaughtUp = max(lastCaughtUp ?? 0, lastFetch ?? now)
        }
        leaderEndAtLastFetch = leaderEnd
        lastFetch = now
        endOffset = offset
    }
}

/// The state of an epoch's leader: the progress of voters and observers, and the delayed requests.
final class LeaderRole {
    private let own: MemberKey
    /// The start offset of this epoch.
    let epochStart: Offset
    /// The offset that a majority has reached, or `nil` until that includes a record of this epoch.
    fileprivate(set) var highWatermark: Offset?
    private(set) var voters: [BrokerID: ReplicaProgress] = [:]
    private(set) var observers: [MemberKey: ReplicaProgress] = [:]
    /// The voters that have fetched since the last successful quorum check.
    private var fetched: Set<BrokerID> = []
    var quorumDeadline: QuorumInstant
    var announcementDue: QuorumInstant
    /// The delayed fetches of voters.
    var parked: [ParkedFetch] = []
    var observerFetches = ObserverFetches()
    /// When to next remove the observers that have stopped fetching.
    private var observerSweepDue: QuorumInstant
    var change: VoterChange?
    /// The voters as they have reported themselves, for when the log cannot store them
    /// (`kraft.version` 0).
    var describedVoters: VoterSet
    /// Whether this leader's removal from the voters is committed.
    fileprivate(set) var mustResign = false

    /// The maximum number of tracked observers. Further ones are served but not tracked.
    static let observerLimit = 16_384
    /// The time without a fetch after which an observer is no longer tracked.
    static let observerSessionMs: Int64 = 300_000
    /// An observer that has fetched within this time may become a voter.
    static let joinWindowMs: Int64 = 3_600_000

    init(
        own: MemberKey, voters: VoterSet, epochStart: Offset, quorumDeadline: QuorumInstant,
        now: QuorumInstant
    ) {
        self.own = own
        self.epochStart = epochStart
        self.quorumDeadline = quorumDeadline
        announcementDue = now
        observerSweepDue = now + Self.observerSessionMs
        describedVoters = voters
        adopt(voters)
    }

    var isOnlyVoter: Bool { voters.count == 1 && voters[own.id]?.key.matches(own) == true }

    /// The next time that the leader has work to do. A sole voter sends no announcements.
    var nextDeadline: QuorumInstant {
        var next = min(observerFetches.nextDeadline(highWatermark), change?.deadline ?? .max)
        if !isOnlyVoter { next = min(next, announcementDue, quorumDeadline) }
        for fetch in parked { next = min(next, fetch.deadline) }
        return next
    }

    func isVoter(_ key: MemberKey) -> Bool { voters[key.id]?.key.matches(key) == true }

    /// Replaces the voters with `next`, keeping each replica's progress.
    func adopt(_ next: VoterSet) {
        var old = voters
        voters = [:]
        for voter in next.voters {
            let id = voter.key.id
            if var known = old[id], known.key.matches(voter.key) {
                known.key = voter.key
                voters[id] = known
                old[id] = nil
            } else {
                voters[id] = observers.removeValue(forKey: voter.key) ?? ReplicaProgress(voter.key)
            }
        }
        for progress in old.values { observers[progress.key] = progress }
        fetched = fetched.filter { voters[$0] != nil }
    }

    func progress(of key: MemberKey) -> ReplicaProgress? {
        if let voter = voters[key.id], voter.key.matches(key) { return voter }
        return observers[key]
    }

    /// Records the leader's own durable log end.
    func recordOwnLogEnd(_ end: Offset) {
        if voters[own.id]?.key.matches(own) == true { voters[own.id]?.endOffset = end }
    }

    func recordFetch(_ key: MemberKey, _ offset: Offset, leaderEnd: Offset, now: QuorumInstant) {
        if isVoter(key) {
            voters[key.id]?.fetched(offset, leaderEnd: leaderEnd, now: now)
            return
        }
        if now >= observerSweepDue {
            observerSweepDue = now + Self.observerSessionMs
            forgetObservers(before: now - Self.observerSessionMs)
        }
        guard observers[key] != nil || observers.count < Self.observerLimit else { return }
        // An observer is sent only committed records, so it has caught up at the high watermark.
        let end = highWatermark ?? leaderEnd
        observers[key, default: ReplicaProgress(key)].fetched(offset, leaderEnd: end, now: now)
    }

    /// Records contact from a voter. Returns whether a majority has made contact since this last
    /// returned `true`.
    func recordContact(_ key: MemberKey) -> Bool {
        guard key.id != own.id, voters[key.id]?.key.matches(key) == true else { return false }
        fetched.insert(key.id)
        // The leader counts toward the majority while it is a voter.
        let others = voters.count / 2 + (voters[own.id]?.key.matches(own) == true ? 0 : 1)
        guard fetched.count >= others else { return false }
        fetched = []
        return true
    }

    /// The voters, in descending order of log end offset.
    var votersByProgress: [ReplicaProgress] {
        voters.values.sorted {
            ($1.endOffset ?? Offset(-1), $0.key) < ($0.endOffset ?? Offset(-1), $1.key)
        }
    }

    /// Returns the voters that have not fetched since `since`, which need a BeginQuorumEpoch.
    func inactiveVoters(since: QuorumInstant) -> [BrokerID] {
        voters.values.filter { $0.key.id != own.id && $0.lastFetch ?? .min < since }
            .map(\.key.id).sorted()
    }

    func forgetObservers(before: QuorumInstant) {
        observers = observers.filter { $0.value.lastFetch ?? .min >= before }
    }

    /// Advances the high watermark to the offset that a majority has reached. Returns whether it
    /// moved.
    fileprivate func advance() -> Bool {
        let position = PlantedBug.lonelyCommit.isPlanted ? 0 : voters.count / 2
        let majority = votersByProgress[position].endOffset ?? Offset(-1)
        // Records of older epochs commit only together with one of the current epoch (Raft, section
        // 5.4.2).
        guard majority > epochStart || PlantedBug.oldEpochCommit.isPlanted,
            majority > highWatermark ?? .zero
        else { return false }
        highWatermark = majority
        return true
    }
}

extension QuorumReplica {
    func becomeLeader(grantedBy voters: Set<BrokerID>) throws(QuorumError) {
        sometimes(.candidateElected)
        try election.lead(as: nodeID, at: settings.listeners.first?.endpoint, controls)
        let role = LeaderRole(
            own: key, voters: self.voters, epochStart: endOffset,
            quorumDeadline: now.monotonicMs + checkQuorumMs, now: now.monotonicMs)
        enter(.leader(role))
        emit(.report(.leads(epoch, from: endOffset)))
        try appendControls(firstControls(grantedBy: voters))
    }

    /// Returns the control records that start an epoch.
    private func firstControls(grantedBy granting: Set<BrokerID>) -> [QuorumControlRecord] {
        var controls: [QuorumControlRecord] = [
            .leaderChange(
                LeaderChangeMessage(
                    leaderID: nodeID.rawValue,
                    voters: voters.ids.map { .init(voterID: $0.rawValue) },
                    grantingVoters: granting.sorted().map { .init(voterID: $0.rawValue) }))
        ]
        guard self.controls.isReconfigurable, let offset = self.controls.votersOffset else {
            return controls
        }
        // Write the voters if the initial set is not in the log yet, or if this member's entry is
        // stale.
        var next = voters
        if !settings.listeners.isEmpty, let updated = voters.updating(ownVoter) { next = updated }
        if offset == ControlHistory.formatted || next != voters {
            controls += [
                .kraftVersion(KRaftVersionRecord(kRaftVersion: kraftVersion)),
                .voters(next.record),
            ]
        }
        return controls
    }

    /// The leader resigns when no majority has fetched for this long.
    var checkQuorumMs: Int64 { settings.fetchTimeoutMs * 3 / 2 + backoff.extraMs }
    private var announcementMs: Int64 { settings.fetchTimeoutMs / 2 }

    func appendControls(_ controls: [QuorumControlRecord]) throws(QuorumError) {
        let bytes = try MetadataBatch.control(
            controls, at: endOffset, epoch: epoch, now: now.wallMs)
        let batch = MetadataBatch(
            baseOffset: endOffset, lastOffset: endOffset + Int64(controls.count - 1),
            epoch: epoch, timestamp: now.wallMs, byteCount: bytes.count, controls: controls)
        try appendAsLeader(bytes, [batch])
    }

    func appendAsLeader(_ bytes: [UInt8], _ batches: [MetadataBatch]) throws(QuorumError) {
        guard let role = role.leader else { throw .notLeader }
        do throws(QuorumError) {
            try append(bytes, batches)
        } catch {
            fail("\(error)")
            throw error
        }
        let wasAlone = role.isOnlyVoter
        role.adopt(voters)
        // Restart the check-quorum timer if the leader was the only voter until now, because it
        // needed no fetches from others.
        if wasAlone { role.quorumDeadline = now.monotonicMs + checkQuorumMs }
        if batches.contains(where: { !$0.controls.isEmpty }) {
            // A new voter needs uncommitted records, starting with the one that adds it.
            let voters = self.voters
            role.parked += role.observerFetches.take { voters.contains($0.replica) }
        }
        if !isGrouping { try recordFlush(role) }
    }

    /// Counts the leader's own log, which is on disk, toward the majority and replicates it.
    func recordFlush(_ role: LeaderRole) throws(QuorumError) {
        role.recordOwnLogEnd(endOffset)
        try advance(role)
        try serveParked(role)
    }

    /// Commits the records that a majority has replicated.
    func advance(_ role: LeaderRole) throws(QuorumError) {
        guard role.advance(), let highWatermark = role.highWatermark else { return }
        try commit(upTo: highWatermark)
        finishVoterChange(role, highWatermark)
        if let offset = controls.votersOffset, highWatermark > offset, !isVoter {
            sometimes(.removedLeaderResigns)
            role.mustResign = true
        }
        try serveParked(role)
    }

    func poll(_ role: LeaderRole) throws(QuorumError) {
        if role.mustResign { return becomeResigned(from: role) }
        if !role.isOnlyVoter, now.monotonicMs >= role.quorumDeadline {
            sometimes(.leaderLosesMajority)
            emit(.report(.lostMajority(silentMs: checkQuorumMs)))
            return becomeResigned(from: role)
        }
        expireVoterChange(role)
        try serveParked(role)
        guard now.monotonicMs >= role.announcementDue else { return }
        role.announcementDue = now.monotonicMs + announcementMs
        for id in role.inactiveVoters(since: now.monotonicMs - announcementMs) { announce(to: id) }
    }

    /// Sends BeginQuorumEpoch to a voter.
    private func announce(to id: BrokerID) {
        guard let voter = voters[id], let endpoint = voter.endpoint(settings.listenerName) else {
            return
        }
        sometimes(.leaderAnnouncesItself)
        let partition = BeginQuorumEpochRequest.PartitionData(
            partitionIndex: Self.topicPartition.partition,
            voterDirectoryID: voter.key.directoryID, leaderID: nodeID.rawValue,
            leaderEpoch: epoch.rawValue)
        let request = BeginQuorumEpochRequest(
            clusterID: clusterID, voterID: id.rawValue,
            topics: [.init(topicName: Self.topicPartition.topic, partitions: [partition])],
            leaderEndpoints: settings.listeners.map {
                .init(name: $0.name, host: $0.endpoint.host, port: $0.endpoint.port)
            })
        send(request, to: endpoint, id, for: .beginQuorumEpoch(id))
    }

    func take(_ response: BeginQuorumEpochResponse) throws(QuorumError) -> Bool {
        guard response.errorCode == KafkaError.none.rawValue,
            let answer = response.topics.first?.partitions.first
        else { return false }
        let endpoints = response.nodeEndpoints.map {
            ($0.nodeID, QuorumEndpoint(host: $0.host, port: $0.port))
        }
        let common = try applyLeaderAndEpoch(
            answer.errorCode, leader: answer.leaderID, epoch: answer.leaderEpoch, endpoints)
        return common ?? (answer.errorCode == KafkaError.none.rawValue)
    }

    /// Fails all delayed requests with NOT_LEADER_OR_FOLLOWER. Called just before leaving the
    /// leader role.
    func leave(_ role: LeaderRole) {
        let parked = role.parked + role.observerFetches.take { _ in true }
        role.parked = []
        for fetch in parked {
            emit(.answer(fetch.ticket, fetchResponse(.notLeaderOrFollower, fetch.version)))
        }
        endVoterChange(role, .notLeaderOrFollower, nil)
    }
}
