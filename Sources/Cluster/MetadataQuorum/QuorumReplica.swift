import KafkaProtocol
import KafkaRecords
import KafkaWire
public import LogStorage

/// One member of the metadata quorum: a voter or observer of `__cluster_metadata` (KIP-595,
/// KIP-630, KIP-853, KIP-996).
///
/// It is a state machine whose inputs are requests, request outcomes and the time, and whose
/// outputs are `QuorumEffect`s. Only the file system is called directly, and synchronously. The
/// log, `quorum-state` and the snapshots use Kafka's formats.
///
/// Invariants: `quorum-state` is on disk before any response or request that depends on it; a
/// record is on a voter's disk before it counts, locally or in a fetch offset; a member votes at
/// most once per epoch; committed records are never truncated; the high watermark advances only
/// once a majority of the voters has a record of the leader's own epoch.
///
/// State that the roles and request handlers change has an owner type, and only that type's methods
/// change it.
public final class QuorumReplica {
    public let nodeID: BrokerID
    /// The id of the directory that holds the log.
    public let directoryID: KafkaUUID
    public let clusterID: String
    let settings: QuorumSettings
    let log: MetadataLog
    var random: any RandomNumberGenerator
    var election: ElectionState
    var commits: CommitState
    var requests = OutgoingRequests()
    var history = HistoryState()
    var abstention = AbstentionState()
    var damage = DamageState()
    var contact: LeaderContact
    var backoff = ElectionBackoff()

    /// Only `enter` changes it.
    private(set) var role: QuorumRole
    /// The time of the current call.
    private(set) var now: ClockReading
    /// The number of role changes so far, used to detect whether a step changed the role.
    private(set) var transitions = 0
    private var effects: [QuorumEffect] = []
    private var reportedLeadership: (leader: BrokerID?, epoch: LeaderEpoch)
    /// The fatal error that stopped this member, if any.
    public private(set) var failure: String?
    /// The number of brokers in the cluster, with which a broker's retry backoff grows.
    public var brokerCount = 0
    /// Whether the leader's appends wait for `commitGroup` to be flushed.
    private(set) var isGrouping = false

    /// The log's topic and partition.
    public static let topicPartition = TopicPartition(topic: "__cluster_metadata", partition: 0)

    /// Opens the log under `logDirectory` (`metadata.log.dir`), creating it if necessary, and reads
    /// all of it. The newest snapshot, if any, is the first effect.
    ///
    /// - Parameter isIntact: The result of `StoredRecords.forEach`, which saves a second check.
    /// - Throws: A `QuorumError` naming the file that cannot be read or parsed.
    public init(
        logDirectory: String, nodeID: BrokerID, directoryID: KafkaUUID, clusterID: String,
        settings: QuorumSettings, fileSystem: any FileSystem,
        random: any RandomNumberGenerator, now: ClockReading, isIntact: Bool = false
    ) throws(QuorumError) {
        self.nodeID = nodeID
        self.directoryID = directoryID
        self.clusterID = clusterID
        self.settings = settings
        self.random = random
        self.now = now
        contact = LeaderContact(openedAt: now.monotonicMs)
        commits = CommitState(staticVoters: settings.staticVoters)
        log = try MetadataLog(
            logDirectory: logDirectory, settings: settings, fileSystem: fileSystem, now: now.wallMs,
            isIntact: isIntact)
        election = try ElectionState(in: log.directory, fileSystem)
        role = .unattached(UnattachedRole(electionDeadline: .max))
        reportedLeadership = (nil, LeaderEpoch(election.stored.leaderEpoch))
        try load(logDirectory)
        reportStartupDamage()
    }

    // MARK: State

    /// The directory of the metadata log.
    public var directory: String { log.directory }
    /// The data that recovery removed from the log and set aside.
    public var setAside: SetAside? { log.log.setAside }
    /// One past the last record.
    public var endOffset: Offset { log.endOffset }
    /// One past the last record known to be committed. It never decreases.
    public var highWatermark: Offset { commits.highWatermark }
    /// The decoded batches above the high watermark.
    public var uncommitted: [MetadataBatch] { commits.uncommitted }
    /// The size in bytes of the records committed since the newest snapshot.
    public var bytesSinceSnapshot: Int { commits.bytesSinceSnapshot }
    var controls: ControlHistory { commits.controls }
    var state: QuorumState { election.stored }
    var leaderEndpoint: QuorumEndpoint? { election.leaderEndpoint }
    /// The newest snapshot.
    public var latestSnapshot: SnapshotID? { log.snapshots.last }
    public var epoch: LeaderEpoch { LeaderEpoch(state.leaderEpoch) }
    /// The current epoch and its leader. The leader is `nil` if it is unknown or if this member has
    /// resigned.
    public var leaderAndEpoch: (leader: BrokerID?, epoch: LeaderEpoch) {
        if case .resigned = role { return (nil, epoch) }
        return (state.leader, epoch)
    }
    /// Whether this member leads, and the first record of its epoch is committed.
    public var isActiveLeader: Bool { role.leader?.highWatermark != nil }
    /// The latest voter set in the log, whether or not it is committed.
    public var voters: VoterSet { controls.voters }
    public var kraftVersion: Int16 { controls.kraftVersion }
    /// The committed level of `kraft.version`, which a failover cannot revert.
    public var committedKRaftVersion: Int16 { controls.kraftVersion(before: highWatermark) ?? 0 }
    var isVoter: Bool { settings.mayVote && voters.contains(key) }
    /// Whether this member may start an election. This includes a removed voter that does not know
    /// its removal to be committed: it may be the only member with that record, in which case no
    /// other can be elected (Ongaro's thesis, section 4.2.2). It does not count its own vote.
    var mayStartElection: Bool {
        if isVoter { return true }
        guard settings.mayVote, let offset = controls.votersOffset, offset >= highWatermark else {
            return false
        }
        return controls.voters(before: offset)?.contains(key) ?? false
    }
    var key: MemberKey { MemberKey(nodeID, directoryID) }
    /// This member's entry for the voter set.
    var ownVoter: Voter { Voter(key: key, listeners: settings.listeners) }

    /// Returns the endpoint of a voter, or of the leader even if it is no longer a voter.
    public func endpoint(of id: BrokerID) -> QuorumEndpoint? {
        if id == state.leader, let leaderEndpoint { return leaderEndpoint }
        return voters[id]?.endpoint(settings.listenerName)
    }

    // MARK: Events

    /// Starts the member. A sole voter is the leader when this returns.
    public func start(now: ClockReading) throws(QuorumError) {
        perform(now) { () throws(QuorumError) in try self.enterFirstRole() }
        if let failure { throw .corrupt(directory, failure) }
    }

    /// Runs the timers that are due. Call it at `nextDeadline`; calls at other times are harmless.
    public func tick(now: ClockReading) { perform(now) {} }

    /// Handles the outcome of an outgoing request.
    public func answered(_ id: UInt64, _ outcome: QuorumOutcome, now: ClockReading) {
        perform(now) { () throws(QuorumError) in
            guard let ended = self.requests.end(id) else { return }
            try self.take(outcome, of: ended)
        }
    }

    /// Resigns leadership, so that a successor can be elected immediately.
    public func resign(now: ClockReading) {
        perform(now) { if let leader = self.role.leader { self.becomeResigned(from: leader) } }
    }

    /// Appends `records` atomically as one batch. On return they are on this member's disk, unless
    /// a group is open. Once the high watermark passes them, they are emitted as a `committed`
    /// effect.
    ///
    /// - Returns: The offset of the last record.
    public func append(
        _ records: [MetadataRecord], now: ClockReading, version: (MetadataRecord) -> Int16
    ) throws(QuorumError) -> Offset {
        precondition(!records.isEmpty, "a metadata batch must not be empty")
        guard failure == nil, role.leader != nil else { throw .notLeader }
        let last = endOffset + Int64(records.count - 1)
        try performAppend(now) { () throws(QuorumError) in
            let bytes = try MetadataBatch.data(
                records, at: endOffset, epoch: epoch, now: now.wallMs, version: version)
            let batch = MetadataBatch(
                baseOffset: endOffset, lastOffset: last, epoch: epoch, timestamp: now.wallMs,
                byteCount: bytes.count, records: records)
            try appendAsLeader(bytes, [batch])
        }
        return last
    }

    /// Starts a group of events whose appends share one flush. Call `commitGroup` before taking any
    /// effects.
    public func beginGroup() { isGrouping = true }

    /// Flushes the records that the group has appended, and sends them to the voters.
    public func commitGroup(now: ClockReading) {
        isGrouping = false
        guard role.leader != nil || (settings.mayVote && log.hasUnflushedRecords) else { return }
        perform(now) { () throws(QuorumError) in
            guard self.log.hasUnflushedRecords else { return }
            try self.log.flush()
            if let leader = self.role.leader { try self.recordFlush(leader) }
        }
    }

    /// Returns the effects emitted since the last call, in order.
    public func takeEffects() -> [QuorumEffect] {
        defer { effects = [] }
        return effects
    }

    /// Closes the log after an orderly stop.
    public func close() throws(LogError) { try log.close() }

    /// Runs one event, then polls the current role.
    func perform(_ now: ClockReading, _ event: () throws(QuorumError) -> Void) {
        guard failure == nil else { return }
        self.now = now
        do throws(QuorumError) {
            try event()
            try poll()
        } catch {
            fail("\(error)")
        }
    }

    /// Runs a leader's append like `perform`, but passes its error to the caller.
    func performAppend(
        _ now: ClockReading, _ append: () throws(QuorumError) -> Void
    ) throws(QuorumError) {
        self.now = now
        try append()
        perform(now) {}
    }

    /// Performs the current role's due work, repeating after each role change.
    private func poll() throws(QuorumError) {
        var before = -1
        while before != transitions, failure == nil {
            before = transitions
            switch role {
            case .unattached(let role): try poll(role)
            case .follower(let role): try poll(role)
            case .prospective(let role): try poll(prospective: role)
            case .candidate(let role): try poll(candidate: role)
            case .leader(let role): try poll(role)
            case .resigned(let role): try poll(role)
            }
        }
        reportLeadership()
    }

    // MARK: State transitions and effects

    func emit(_ effect: QuorumEffect) { effects.append(effect) }

    func fail(_ reason: String) {
        guard failure == nil else { return }
        failure = reason
        if let leader = role.leader { leave(leader) }
        emit(.failed(reason))
    }

    func enter(_ next: QuorumRole) {
        if let leader = role.leader { leave(leader) }
        if let partial = role.follower?.snapshot {
            // Ignore a failure to delete the partly fetched snapshot, because the next start
            // deletes it.
            try? partial.discard(in: log)
        }
        role = next
        transitions += 1
        requests.forgetAll()
        history.setChecked(false)
        if settings.mayVote { backoff.entered(epoch) }
    }

    /// Emits a `leadership` effect if the leader or the epoch has changed since the last one.
    private func reportLeadership() {
        let (leader, epoch) = leaderAndEpoch
        if leader == nodeID, !isActiveLeader { return emitLeadership(nil, epoch) }
        emitLeadership(leader, epoch)
    }

    private func emitLeadership(_ leader: BrokerID?, _ epoch: LeaderEpoch) {
        guard reportedLeadership != (leader, epoch) else { return }
        reportedLeadership = (leader, epoch)
        emit(.leadership(leader: leader, epoch: epoch, isSelf: leader == nodeID))
    }

    /// Returns a random time between one and two election timeouts from now, plus any backoff.
    func electionDeadline() -> QuorumInstant {
        let span = settings.electionTimeoutMs
        let extra = span > 0 ? Int64.random(in: 0..<span, using: &random) : 0
        return now.monotonicMs + span + extra + backoff.extraMs
    }
}
