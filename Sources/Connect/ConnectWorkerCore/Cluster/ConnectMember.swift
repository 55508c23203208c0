package import ClientCore
import KafkaProtocol
internal import KafkaWire

/// A worker's group membership (KIP-415). It joins the group, computes assignments when it is the
/// leader, and outputs this worker's assignment.
///
/// It rejoins only after the worker has stopped the revoked connectors and tasks (`released`), so
/// no other worker starts them early. A worker that cannot reach its coordinator for a session
/// timeout revokes everything, since others may then run it. No error is final: after one, or if it
/// lags in the config topic, the member is absent for a while (`GroupAbsence`).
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
        /// The member has revoked its work for this reason, and keeps trying to join.
        case failed(String)
        /// The member leaves the group. Call `caughtUp` after reading the config topic to its end.
        case lagging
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
    /// Since when the member has needed a coordinator to join.
    private var searchesSince: ClientInstant?
    private var absence = GroupAbsence()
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

    /// Lets the member join again after `lagging`.
    package mutating func caughtUp() { absence.caughtUp() }

    /// Returns why the worker cannot take part in its group, or nil if it can.
    package func problem(now: ClientInstant) -> String? {
        if let reason = absence.reason { return reason }
        return searchesSince.flatMap { $0 + settings.sessionTimeout <= now ? Self.noContact : nil }
    }

    private static let noContact = "its coordinator has been unavailable for session.timeout.ms"

    /// Leaves the group, then outputs `left`. Call it after all tasks have stopped.
    package mutating func leave() { isLeaving = true }

    // MARK: Timers

    package mutating func advance(now: ClientInstant) {
        repeat {
            network.advance(now: now)
            for completion in network.takeCompletions() { take(completion, now) }
            do throws(ClientError) { try act(now) } catch { fail(error, now) }
        } while !network.completions.isEmpty
        nextWake = [
            network.nextWake(now: now), member.nextWake(after: now), reassignmentTime, lostAt,
            waitsSince.map { $0 + settings.syncTimeout }, absence.nextWake,
        ].compactMap { $0 }.filter { $0 > now }.min()
    }

    private mutating func act(_ now: ClientInstant) throws(ClientError) {
        guard !isLeaving else {
            if !member.hasEnded { member.leave(&network, now) }
            if member.hasEnded, !hasEnded { outputs.append(.left) }
            hasEnded = member.hasEnded
            return
        }
        if let lostAt, lostAt <= now {
            releaseAll()
            member.mustRejoin = true
            outputs.append(.failed(Self.noContact))
        }
        checkLag(now)
        if !member.isHeartbeatInFlight {
            try member.sendHeartbeat(&network, now)
            if member.isHeartbeatInFlight { requestedAt = now }
        }
        guard isReady, releasing == nil, !staysOut(now), member.isDue(now) else { return }
        switch member.state {
        case .out: if !group.mustCatchUp { try join(now) }
        case .assigning(let generation): try assign(generation, now)
        case .stable:
            if let reassignmentTime, reassignmentTime <= now { member.mustRejoin = true }
            guard member.mustRejoin || group.isOutdated, !group.mustCatchUp else { break }
            if group.kind == .eager, !group.share.isEmpty { return releaseAll() }
            reassignmentTime = nil
            member.rejoin()
        case .joining, .syncing, .leaving, .left, .failed: break
        }
    }

    /// When the coordinator may expire this worker's session, so that it must stop its connectors
    /// and tasks. Nil while the coordinator holds its request in a rebalance, or if it has none.
    private var lostAt: ClientInstant? {
        guard !group.share.isEmpty else { return nil }
        return (member.isStable ? lastContact : searchesSince).map { $0 + settings.sessionTimeout }
    }

    /// Starts an absence if the worker cannot reach the group's offset in the config topic. It
    /// would otherwise hold work that it cannot start, and delay every rebalance.
    private mutating func checkLag(_ now: ClientInstant) {
        switch member.state {
        case .out, .stable: break
        default: return absence.ignoreLag()
        }
        guard absence.phase == .present, let needed = group.assignment?.configOffset else { return }
        guard group.configured.offset < needed else {
            return member.isStable ? absence.joined() : absence.ignoreLag()
        }
        let limit = max(settings.syncTimeout, settings.sessionTimeout)
        guard let reason = absence.lags(behind: needed, limit: limit, now: now) else { return }
        releaseAll()
        outputs += [.failed(reason), .lagging]
    }

    /// Continues an absence after the revoked work has stopped. Returns whether it still lasts.
    private mutating func staysOut(_ now: ClientInstant) -> Bool {
        if absence.phase == .leaving {
            if !member.hasEnded { member.leave(&network, now) }
            guard member.hasEnded else { return true }
            member.step()
            group.reset()
            reassignmentTime = nil
            absence.left()
        }
        return !absence.mayJoin(now: now)
    }

    private mutating func join(_ now: ClientInstant) throws(ClientError) {
        searchesSince = searchesSince ?? now
        guard let node = member.readyCoordinator(&network, now) else { return }
        searchesSince = nil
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
            case .retrying:
                // The session continues while the group waits for this worker's tasks to stop.
                guard completion.tag == .heartbeat,
                    let response = try? network.answer(completion, HeartbeatRequest.self, now),
                    KafkaError(code: response.errorCode) == .rebalanceInProgress
                else { break }
                lastContact = requestedAt
            case .evicted:
                member.step()
                if !group.share.isEmpty { releaseAll() }
            case .fatal(let error): fail(error, now)
            }
        }
    }

    private mutating func take(_ bytes: [UInt8], _ now: ClientInstant) {
        do throws(WireError) { try group.take(bytes) } catch {
            return fail(
                .malformedResponse("invalid assignment from the Connect group leader: \(error)"),
                now)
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
        // A former leader must not write to the config topic.
        let isMember = member.isMember && absence.phase == .present
        outputs.append(
            .assigned(
                GroupAssignment(
                    number: lastNumber, share: group.share,
                    generation: isMember ? member.epoch : -1,
                    leaderURL: group.assignment?.leaderURL ?? "",
                    configOffset: group.assignment?.configOffset ?? -1,
                    leadership: isMember ? group.leadership : nil,
                    delayMs: group.assignment?.delayMs ?? 0)))
    }

    private mutating func fail(_ error: ClientError, _ now: ClientInstant) {
        guard !isLeaving, absence.phase != .leaving else { return member.step(out: .left) }
        guard absence.phase == .present else { return }
        let hadAssignment = member.isMember || !group.share.isEmpty
        member.step()
        searchesSince = nil
        waitsSince = nil
        outputs.append(.failed(absence.failed(error, now: now)))
        if hadAssignment { releaseAll() }
        // Leave at once, since a member without work has no release to wake it.
        if releasing == nil { _ = staysOut(now) }
    }
}
