package import ClientCore
import KafkaProtocol
internal import KafkaWire

/// A worker's group membership (KIP-415). It joins the group, computes assignments when it is the
/// leader, and outputs this worker's assignment.
///
/// It rejoins only after the worker has stopped the revoked connectors and tasks (`released`), so
/// no other worker starts them early. A worker that cannot reach its coordinator for a session
/// timeout revokes everything, since others may then run it.
package struct ConnectMember: MemberMachine {
    package struct Settings: Sendable {
        package var group: WorkerGroup.Settings
        package var groupID: String
        package var sessionTimeout: Duration
        package var rebalanceTimeout: Duration
        package var heartbeatInterval: Duration
        /// `worker.sync.timeout.ms`: how long the leader waits to catch up with the config topic.
        package var syncTimeout: Duration

        package init(
            group: WorkerGroup.Settings, groupID: String, sessionTimeout: Duration = .seconds(10),
            rebalanceTimeout: Duration = .seconds(60), heartbeatInterval: Duration = .seconds(3),
            syncTimeout: Duration = .seconds(3)
        ) {
            self.group = group
            self.groupID = groupID
            self.sessionTimeout = sessionTimeout
            self.rebalanceTimeout = rebalanceTimeout
            self.heartbeatInterval = heartbeatInterval
            self.syncTimeout = syncTimeout
        }
    }

    package enum Output: Sendable {
        /// A new assignment. Call `released` with its number once all connectors and tasks that it
        /// does not include have stopped.
        case assigned(GroupAssignment)
        case left
        /// The group's ACL is missing. The member revokes its work, and keeps trying to join.
        case denied(ClientError)
        /// A fatal error, which a retry would not fix.
        case failed(ClientError)
    }

    package typealias Member = GroupMember<GroupCall>

    private let settings: Settings
    package var network: Network<GroupCall>
    private var member: Member
    private var group: WorkerGroup
    package var outputs: [Output] = []
    private var lastNumber: UInt64 = 0
    /// The number of the assignment whose revoked connectors and tasks are still stopping. The
    /// member does not rejoin while it is set.
    private var releasing: UInt64?
    /// The time of the scheduled rebalance that reassigns a lost worker's work.
    private var reassignmentTime: ClientInstant?
    /// When the leader started waiting to catch up with the config topic.
    private var waitsSince: ClientInstant?
    /// The send time of the last request that the coordinator responded to.
    private var lastContact: ClientInstant?
    private var requestedAt: ClientInstant?
    private var isReady = false
    private var isLeaving = false
    private var hasEnded = false
    package var nextWake: ClientInstant?

    package init(_ settings: Settings, _ network: NetworkSettings, seed: UInt64) {
        self.settings = settings
        self.network = Network(.admin, network, seed: seed)
        group = WorkerGroup(settings.group)
        member = GroupMember(
            .init(
                groupID: settings.groupID, kind: .classic(type: "connect"),
                sessionTimeout: settings.sessionTimeout,
                rebalanceTimeout: settings.rebalanceTimeout,
                heartbeatInterval: settings.heartbeatInterval), tag: { $0 })
    }

    // MARK: Owner operations

    /// Updates the config topic's contents and read offset. The first call lets the member join.
    package mutating func updateConfigured(_ configured: ConfiguredWork) {
        group.configured = configured
        isReady = true
    }

    /// Records that all connectors and tasks revoked by an assignment have stopped.
    package mutating func released(_ number: UInt64) {
        if releasing == number { releasing = nil }
    }

    /// Leaves the group, then outputs `left`. Call it after all tasks have stopped.
    package mutating func leave() { isLeaving = true }

    // MARK: Timers

    package mutating func advance(now: ClientInstant) {
        repeat {
            network.advance(now: now)
            for completion in network.takeCompletions() { take(completion, now) }
            do throws(ClientError) { try act(now) } catch { fail(error) }
        } while !network.completions.isEmpty
        nextWake = [
            network.nextWake(now: now), member.nextWake(after: now), reassignmentTime, lostAt,
            waitsSince.map { $0 + settings.syncTimeout },
        ].compactMap { $0 }.filter { $0 > now }.min()
    }

    private mutating func act(_ now: ClientInstant) throws(ClientError) {
        guard !member.hasEnded else {
            if isLeaving, !hasEnded { outputs.append(.left) }
            hasEnded = hasEnded || isLeaving
            return
        }
        guard !isLeaving else { return member.leave(&network, now) }
        if let lostAt, lostAt <= now {
            releaseAll()
            member.mustRejoin = true
        }
        if !member.isHeartbeatInFlight {
            try member.sendHeartbeat(&network, now)
            if member.isHeartbeatInFlight { requestedAt = now }
        }
        guard isReady, releasing == nil, member.isDue(now) else { return }
        switch member.state {
        case .out: try join(now)
        case .assigning(let generation): try assign(generation, now)
        case .stable:
            if let reassignmentTime, reassignmentTime <= now { member.mustRejoin = true }
            guard member.mustRejoin || group.isOutdated else { break }
            if group.kind == .eager, !group.share.isEmpty { return releaseAll() }
            reassignmentTime = nil
            member.rejoin()
        case .joining, .syncing, .leaving, .left, .failed: break
        }
    }

    /// When the coordinator may expire this worker's session, so that it must stop its connectors
    /// and tasks. Nil during a rebalance, or if it has none.
    private var lostAt: ClientInstant? {
        guard member.isStable, !group.share.isEmpty else { return nil }
        return lastContact.map { $0 + settings.sessionTimeout }
    }

    private mutating func join(_ now: ClientInstant) throws(ClientError) {
        // If the leader assigned nothing because it was behind in the config topic, do not rejoin
        // before this worker has read up to the offset that the leader reported.
        if let assignment = group.assignment, assignment.isOutdated,
            group.configured.offset < assignment.configOffset
        {
            return
        }
        guard let node = member.readyCoordinator(&network, now) else { return }
        let offers: [Member.Offer]
        do throws(WireError) {
            offers = try group.offers().map { .init(name: $0.name, metadata: $0.metadata) }
        } catch { throw .invalidState("cannot encode the worker's group metadata: \(error)") }
        requestedAt = now
        try member.join(offers, at: node, &network, now)
    }

    private mutating func assign(
        _ generation: Member.Generation, _ now: ClientInstant
    ) throws(ClientError) {
        guard let kind = WorkerProtocol(name: generation.protocolName) else { return }
        var shares: [(memberID: String, assignment: [UInt8])] = []
        if generation.peers.isEmpty {
            group.follow(kind)
        } else {
            let since = waitsSince ?? now
            do throws(WireError) {
                let found = try group.assign(
                    generation.peers.map { ($0.memberID, $0.metadata) }, leaderID: member.memberID,
                    kind, mayWait: now < since + settings.syncTimeout, now: now)
                guard let found else {
                    waitsSince = since
                    return
                }
                shares = found
            } catch {
                throw .malformedResponse("invalid group metadata from a Connect worker: \(error)")
            }
        }
        guard let node = member.readyCoordinator(&network, now) else { return }
        waitsSince = nil
        requestedAt = now
        try member.assign(shares, at: node, &network, now)
    }

    // MARK: Responses

    private mutating func take(_ completion: Completion<GroupCall>, _ now: ClientInstant) {
        do throws(Member.Failure) {
            let event = try member.take(completion.tag, completion, &network, now)
            if [.heartbeat, .join, .sync].contains(completion.tag) { lastContact = requestedAt }
            if case .assigned(let bytes)? = event { take(bytes, now) }
        } catch {
            switch error {
            case .retrying: break
            case .evicted:
                member.step()
                if !group.share.isEmpty { releaseAll() }
            case .fatal(let error)
            where error.kafkaError == .groupAuthorizationFailed && !isLeaving && !member.hasEnded:
                let wasMember = member.isMember
                member.step()
                if wasMember { releaseAll() }
                member.backOff(&network, now)
                outputs.append(.denied(error))
            case .fatal(let error): fail(error)
            }
        }
    }

    private mutating func take(_ bytes: [UInt8], _ now: ClientInstant) {
        do throws(WireError) { try group.take(bytes) } catch {
            return fail(
                .malformedResponse("invalid assignment from the Connect group leader: \(error)"))
        }
        let delay = group.assignment?.delayMs ?? 0
        reassignmentTime = delay > 0 ? now + .milliseconds(Int64(delay)) : nil
        if group.assignment?.isOutdated != true { reportAssignment() }
    }

    private mutating func releaseAll() {
        group.releaseAll()
        reportAssignment()
    }

    private mutating func reportAssignment() {
        lastNumber += 1
        releasing = lastNumber
        outputs.append(
            .assigned(
                GroupAssignment(
                    number: lastNumber, share: group.share, generation: member.epoch,
                    leaderURL: group.assignment?.leaderURL ?? "",
                    configOffset: group.assignment?.configOffset ?? -1,
                    leadership: group.leadership, delayMs: group.assignment?.delayMs ?? 0)))
    }

    private mutating func fail(_ error: ClientError) {
        guard !member.hasEnded else { return }
        member.step(out: .failed)
        releaseAll()
        outputs.append(.failed(error))
    }
}

/// A worker's assignment in its group.
package struct GroupAssignment: Sendable, Equatable {
    package var number: UInt64
    package var share: WorkSet
    /// The generation, or -1 if the worker is not a member.
    package var generation: Int32
    package var leaderURL: String
    /// The config topic offset to reach before starting any of the assigned work.
    package var configOffset: Int64
    /// Nil unless this worker is the leader.
    package var leadership: WorkerGroup.Leadership?
    /// Milliseconds until a lost worker's work is reassigned, or 0 if there is none.
    package var delayMs: Int32

    package init(
        number: UInt64, share: WorkSet, generation: Int32 = 1, leaderURL: String = "",
        configOffset: Int64 = -1, leadership: WorkerGroup.Leadership? = nil, delayMs: Int32 = 0
    ) {
        self.number = number
        self.share = share
        self.generation = generation
        self.leaderURL = leaderURL
        self.configOffset = configOffset
        self.leadership = leadership
        self.delayMs = delayMs
    }
}
