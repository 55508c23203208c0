package import KafkaProtocol
package import KafkaWire

/// A member of any kind of group. Consumers, Connect workers and Streams members exchange different
/// metadata, but share this logic for joining, heartbeats, commits and leaving.
///
/// In a classic group (KIP-62), one of the members computes the assignment:
///
///     out → joining → assigning → syncing → stable → out, when the group rebalances
///
/// With server-side assignment (KIP-848, KIP-1071), there are only `out` and `stable`: heartbeats
/// report the member's assignment, and responses carry its target. From any state, `leaving` leads
/// to `left`, and a non-retriable error leads to `failed`. Both are terminal.
///
/// The member's owner chooses the protocols, computes the assignment and decides when to rejoin.
/// Requests go through the owner's `Network`, which any number of members may share. Each member
/// tags its requests, and the owner passes their completions to `take`.
package struct GroupMember<Tag> {
    /// Which node computes the group's assignment.
    package enum Kind: Sendable, Equatable {
        /// The group's leader computes the assignment. `type` is the protocol type, such as
        /// `consumer` or `connect`.
        case classic(type: String)
        /// The group coordinator computes the assignment (KIP-848, KIP-1071).
        case coordinated
    }

    package struct Settings: Sendable {
        package var groupID: String
        package var kind: Kind
        /// `group.instance.id` (KIP-345)
        package var instanceID: String?
        /// `session.timeout.ms`, for a classic group.
        package var sessionTimeout: Duration
        /// How long a rebalance waits for this member.
        package var rebalanceTimeout: Duration
        /// `heartbeat.interval.ms`, used until the coordinator provides an interval.
        package var heartbeatInterval: Duration

        package init(
            groupID: String, kind: Kind, instanceID: String? = nil,
            sessionTimeout: Duration = .seconds(45), rebalanceTimeout: Duration = .seconds(300),
            heartbeatInterval: Duration = .seconds(3)
        ) {
            self.groupID = groupID
            self.kind = kind
            self.instanceID = instanceID
            self.sessionTimeout = sessionTimeout
            self.rebalanceTimeout = rebalanceTimeout
            self.heartbeatInterval = heartbeatInterval
        }
    }

    package enum State {
        case out
        /// JoinGroup is in flight, with these protocol names.
        case joining([String])
        /// The generation has started, and SyncGroup must be sent next.
        case assigning(Generation)
        case syncing
        case stable
        case leaving
        case left
        case failed
    }

    /// An event from a coordinator response, which the client that owns this group member must
    /// handle.
    package enum Event {
        /// All members have joined, and the leader must compute the assignment for `assign`.
        case began(Generation)
        /// This member's assignment from the leader.
        case assigned([UInt8])
        /// The result of an offset commit: the error, or `nil` if it succeeded.
        case committed(Commit, ClientError?)
        /// The result of fetching the group's committed offsets.
        case fetched(OffsetFetch, Result<[TopicPartition: CommittedOffset], ClientError>)
    }

    /// How a failed coordinator request affects the group member.
    package enum Failure: Error {
        /// The request will be retried. The error, if any, should still be reported to the
        /// application.
        case retrying(ClientError?)
        /// The member was evicted from the group, and others may own its partitions or tasks by
        /// now. The client must reset the membership with `step(out:)` and rejoin.
        case evicted
        /// The error is not retriable, and ends the membership.
        case fatal(ClientError)
    }

    package let settings: Settings
    let tag: @Sendable (GroupCall) -> Tag
    package internal(set) var state = State.out
    package internal(set) var memberID = ""
    /// The generation or member epoch; -1 outside the group.
    package internal(set) var epoch: Int32 = -1
    /// Whether the member must rejoin or, with server-side assignment, send a full heartbeat.
    package var mustRejoin = false
    private(set) var coordinator: CoordinatorLookup
    var failures = 0
    /// The end of the retry backoff for coordinator requests. Classic heartbeats and offset
    /// requests are exempt.
    private var notBefore: ClientInstant?
    var heartbeatInterval: Duration
    var nextHeartbeat: ClientInstant?
    package internal(set) var isHeartbeatInFlight = false
    /// The pending commits, in the order in which they must be applied.
    package internal(set) var commits: [Commit] = []
    package internal(set) var offsetFetches: [OffsetFetch] = []
    var nextOffsetFetch: UInt64 = 0

    /// - Parameter tag: creates the tag by which the owner recognizes the completion of this
    ///   member's requests.
    package init(_ settings: Settings, tag: @escaping @Sendable (GroupCall) -> Tag) {
        self.settings = settings
        self.tag = tag
        coordinator = CoordinatorLookup(settings.groupID, .group)
        heartbeatInterval = settings.heartbeatInterval
    }

    /// Whether the member has an id and an epoch to use in requests.
    package var isMember: Bool { epoch >= 0 && !memberID.isEmpty }
    /// Whether the coordinator knows the member, or may learn of it from a request in flight.
    package var mayBeKnown: Bool {
        switch settings.kind {
        case .classic: if case .joining = state { true } else { !memberID.isEmpty }
        case .coordinated: isMember || isHeartbeatInFlight
        }
    }
    package var isStable: Bool { if case .stable = state { true } else { false } }
    package var hasEnded: Bool {
        switch state {
        case .left, .failed: true
        default: false
        }
    }

    /// Returns whether the retry backoff has elapsed.
    package func isDue(_ now: ClientInstant) -> Bool { notBefore.map { $0 <= now } ?? true }

    /// Returns the next heartbeat time, deadline or end of a backoff.
    package func nextWake(after now: ClientInstant) -> ClientInstant? {
        var moments = [nextHeartbeat, notBefore, coordinator.notBefore]
        for commit in commits { moments += [commit.deadline, commit.notBefore] }
        for fetch in offsetFetches { moments += [fetch.deadline, fetch.notBefore] }
        return moments.compactMap { $0 }.filter { $0 > now }.min()
    }

    /// Resets the membership to `state`, clearing the generation or member epoch and the heartbeat
    /// timer. The member id is kept.
    package mutating func step(out state: State = .out) {
        self.state = state
        epoch = -1
        mustRejoin = false
        nextHeartbeat = nil
    }

    /// Starts rejoining. Requests to the coordinator keep using the old generation in the meantime.
    package mutating func rejoin() { state = .out }

    /// Handles a completed request. With server-side assignment, heartbeat responses go to
    /// `takeHeartbeat(of:)` instead.
    package mutating func take(
        _ call: GroupCall, _ completion: Completion<Tag>, _ network: inout Network<Tag>,
        _ now: ClientInstant
    ) throws(Failure) -> Event? {
        switch call {
        case .findCoordinator: try takeCoordinator(completion, &network, now)
        case .join: return try takeJoin(completion, &network, now).map { .began($0) }
        case .sync: return try takeSync(completion, &network, now).map { .assigned($0) }
        case .heartbeat: try takeHeartbeat(completion, &network, now)
        case .leave: if case .leaving = state { step(out: .left) }
        case .commit: return takeCommit(completion, &network, now)
        case .fetchOffsets(let number):
            return takeOffsets(completion, number: number, &network, now)
        }
        return nil
    }

    // MARK: Coordinator

    /// Returns the coordinator if it is ready for a request. Otherwise starts discovering it or
    /// connecting to it.
    package mutating func readyCoordinator(
        _ network: inout Network<Tag>, _ now: ClientInstant
    ) -> NodeKey? {
        guard coordinator.broker != nil || isDue(now) else { return nil }
        return coordinator.ready(&network, tag(.findCoordinator), now: now)
    }

    /// Handles a FindCoordinator response.
    private mutating func takeCoordinator(
        _ completion: Completion<Tag>, _ network: inout Network<Tag>, _ now: ClientInstant
    ) throws(Failure) {
        do throws(ClientError) { try coordinator.take(completion, &network, now: now) } catch {
            throw .fatal(error)
        }
        guard coordinator.broker != nil else { return }
        failures = 0
        notBefore = nil
    }

    /// Returns whether the error means that the coordinator has moved or is unreachable, and if so
    /// triggers rediscovery.
    mutating func losesCoordinator(_ error: ClientError) -> Bool {
        guard error.losesCoordinator else { return false }
        coordinator.forget()
        return true
    }

    /// Delays coordinator requests with exponential backoff.
    package mutating func backOff(_ network: inout Network<Tag>, _ now: ClientInstant) {
        failures += 1
        notBefore = now + network.retryPause(failures)
    }
}

/// The kind of a group member's request to its coordinator. It is stored with the request, so that
/// the response reaches the right handler.
package enum GroupCall: Sendable, Equatable {
    case findCoordinator
    case join
    case sync
    case heartbeat
    case leave
    case commit
    case fetchOffsets(UInt64)
}

extension Network {
    /// Returns the highest version of `api` that both the client and the node support. The node
    /// must be ready.
    ///
    /// - Throws: `unsupportedRequest`.
    package func servedVersion(
        of api: APIKey, _ key: NodeKey, atMost limit: Int16 = .max
    ) throws(ClientError) -> Int16 {
        guard let version = version(of: api, key, atMost: limit) else {
            throw .unsupportedRequest(api, broker: "\(key)")
        }
        return version
    }
}

extension ClientError {
    /// The error for a member that was fenced by another with the same `group.instance.id`
    /// (KIP-345).
    static let fencedMember = ClientError.fenced("group.instance.id is used by another member")
}
