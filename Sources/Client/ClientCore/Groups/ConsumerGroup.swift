import KafkaProtocol
import KafkaText
public import KafkaWire

/// A change to a consumer's assignment. Events are delivered in order.
public enum RebalanceEvent: Sendable, Equatable {
    /// These partitions were added to the consumer's assignment.
    case assigned([TopicPartition])
    /// These partitions are being revoked. Their offsets can be committed until the event has been
    /// handled.
    case revoked([TopicPartition])
    /// These partitions already belong to other members, so their offsets can no longer be
    /// committed.
    case lost([TopicPartition])
}

/// Which topics a consumer subscribes to.
public enum Subscription: Sendable {
    case topics([String])
    /// All matching topics. The string is the RE2J pattern that the coordinator evaluates with the
    /// `consumer` protocol.
    case pattern(String, matches: @Sendable (String) -> Bool)
}

/// A consumer's group state: its subscription and assignment changes. `member` handles joining and
/// heartbeats.
struct ConsumerGroup {
    /// A revocation that the application is handling. Until it finishes, only heartbeats and
    /// commits are sent.
    struct Revocation {
        var ticket: UInt64
        var partitions: Set<TopicPartition>
    }

    let settings: GroupSettings
    var member: ConsumerCore.Member
    var subscription: Subscription?
    var revocation: Revocation?
    /// The consumer's state in its current generation, with `group.protocol=classic`.
    var shares = ClassicGenerationState()
    /// The consumer's target and reported assignment, with `group.protocol=consumer`.
    var target = ConsumerTarget()
    var nextCommit: ClientInstant?
    /// When the rebalance in progress started for this member.
    var rebalancing: ClientInstant?
    var isLeaving = false

    init(_ settings: GroupSettings) {
        self.settings = settings
        member = GroupMember(
            .init(
                groupID: settings.id,
                kind: settings.groupProtocol == .classic
                    ? .classic(type: "consumer") : .coordinated,
                instanceID: settings.instanceID, sessionTimeout: settings.sessionTimeout,
                rebalanceTimeout: settings.rebalanceTimeout,
                heartbeatInterval: settings.heartbeatInterval),
            tag: { .group($0) })
    }

    /// Returns the subscribed topics, sorted. A pattern is matched against `metadata`.
    func topics(_ metadata: ClusterMetadata) -> [String] {
        switch subscription {
        case nil: []
        case .topics(let names): UTF8Set(names).sortedByBytes()
        case .pattern(_, let matches):
            metadata.topics.values.filter {
                !($0.isInternal && settings.excludesInternalTopics) && matches($0.name)
            }.map(\.name).sorted()
        }
    }

    /// Resets the membership but keeps the member id.
    mutating func step(out state: ConsumerCore.Member.State = .out) {
        member.step(out: state)
        target = ConsumerTarget()
        shares.members = []
        shares.counts = nil
    }
}

extension ConsumerCore {
    // MARK: User operations

    /// Subscribes as a member of the group, replacing the previous assignment.
    ///
    /// - Throws: `invalidState` if `group.id` is not set.
    public mutating func subscribe(
        _ subscription: Subscription, now: ClientInstant
    ) throws(ClientError) {
        guard group != nil else { throw .invalidState("subscribing requires a group.id") }
        group?.subscription = subscription
        group?.member.mustRejoin = true
        if case .pattern = subscription {
            network.refresh.wantsAll = true
            network.refresh.request()
        } else {
            network.refresh.wantsAll = false
            followTopics()
        }
    }

    /// Completes the partition revocation with this ticket number, after the application has
    /// handled it: commits if auto-commit is enabled, and removes the partitions from the
    /// assignment.
    public mutating func finishRebalance(_ ticket: UInt64, now: ClientInstant) {
        guard let group, let revocation = group.revocation, revocation.ticket == ticket else {
            return
        }
        if group.settings.commitsAutomatically { commitPositions(now) }
        self.group?.revocation = nil
        replaceAssignment(order.filter { !revocation.partitions.contains($0) })
    }

    /// Stops fetching, commits if auto-commit is enabled, revokes all partitions and leaves the
    /// group. The I/O layer closes the connections after the `left` output.
    public mutating func leave(now: ClientInstant) {
        if sessionsEnd == nil { endFetching(now) }
        guard let group, !group.isLeaving else { return }
        self.group?.isLeaving = true
        // A subscribed consumer commits in `finishRebalance`, after its rebalance handler has run.
        if group.settings.commitsAutomatically, group.subscription == nil { commitPositions(now) }
    }

    /// Whether no more requests to the group coordinator are needed.
    public var hasLeft: Bool {
        guard let group, group.subscription != nil || !group.member.commits.isEmpty else {
            return true
        }
        guard group.member.commits.isEmpty else { return false }
        return group.member.hasEnded || !group.member.mayBeKnown
    }

    // MARK: Timers

    mutating func advanceGroup(_ now: ClientInstant) {
        guard let settings = group?.settings else { return }
        advanceOffsets(now)
        let mayCommit =
            group?.subscription == nil ? group?.isLeaving == false : group?.member.isStable == true
        if settings.commitsAutomatically, mayCommit {
            if let next = group?.nextCommit, next <= now { commitPositions(now) }
            if group?.nextCommit.map({ $0 <= now }) ?? true {
                group?.nextCommit = now + settings.commitInterval
            }
        }
        guard group?.subscription != nil, group?.member.hasEnded == false else { return }
        if group?.isLeaving == true { return leaveGroup(now) }
        switch settings.groupProtocol {
        case .classic: advanceClassic(now)
        case .consumer: advanceConsumerProtocol(now)
        }
    }

    /// Restricts metadata requests to the topics that are currently needed.
    mutating func followTopics() {
        guard !network.refresh.wantsAll else { return }
        var topics = UTF8Set(order.map(\.topic))
        if case .topics(let names)? = group?.subscription { topics.formUnion(names) }
        for member in group?.shares.members ?? [] { topics.formUnion(member.topics) }
        for question in offsetQueries.values { topics.formUnion(question.open.keys.map(\.topic)) }
        for wait in topicWaits { topics.insert(wait.topic) }
        for fetch in group?.member.offsetFetches ?? [] {
            topics.formUnion(fetch.partitions.map(\.topic))
        }
        network.refresh.replace(topics)
    }

    /// Returns the next time at which the group has a heartbeat, commit, retry or timeout. Times in
    /// the past are ignored: that work is waiting for the coordinator, whose connection has its own
    /// deadlines.
    func groupWake(_ now: ClientInstant) -> ClientInstant? {
        guard let group else { return nil }
        return earlier(
            group.member.nextWake(after: now), group.nextCommit.flatMap { $0 > now ? $0 : nil })
    }

    /// Leaves the group once all partitions are revoked and all commits have completed.
    private mutating func leaveGroup(_ now: ClientInstant) {
        guard let group, group.revocation == nil else { return }
        guard order.isEmpty else { return revoke(order) }
        guard group.member.commits.isEmpty else { return }
        switch group.settings.groupProtocol {
        case .classic: self.group?.member.leave(&network, now)
        case .consumer:
            self.group?.member.leave(with: ConsumerGroupHeartbeatRequest(), &network, now)
        }
    }

    // MARK: Responses

    mutating func take(_ call: GroupCall, _ completion: Completion<Tag>, _ now: ClientInstant) {
        do throws(Member.Failure) {
            if call == .heartbeat, group?.settings.groupProtocol == .consumer {
                return try takeTarget(completion, now)
            }
            let event = try group?.member.take(call, completion, &network, now)
            if let event { take(event, now) }
        } catch {
            switch error {
            case .retrying(let error): if let error { emit(error) }
            case .evicted: handleEviction()
            case .fatal(let error): failGroup(error)
            }
        }
    }

    mutating func take(_ event: Member.Event, _ now: ClientInstant) {
        switch event {
        case .began(let generation): begin(generation)
        case .assigned(let assignment): follow(assignment, now)
        case .committed(let commit, let error): committed(commit, error)
        case .fetched(let fetch, let result): fetched(fetch, result)
        }
    }

    // MARK: Partition assignment and revocation

    /// Adds partitions to the assignment. They start at the group's committed offsets.
    mutating func add(_ ids: [TopicPartition], _ now: ClientInstant) {
        guard !ids.isEmpty else { return }
        replaceAssignment(order + ids)
        awaitCommitted(ids, now)
        outputs.append(.rebalance(.assigned(ids.sorted()), ticket: nil))
    }

    /// Starts revoking partitions: stops fetching them and notifies the application.
    /// `finishRebalance` removes them, and commits their positions if auto-commit is enabled.
    mutating func revoke(_ ids: [TopicPartition]) {
        guard !ids.isEmpty else { return }
        let ticket = takeGeneration()
        group?.revocation = .init(ticket: ticket, partitions: Set(ids))
        for id in ids { partitions[id]?.isRevoked = true }
        outputs.append(.rebalance(.revoked(ids.sorted()), ticket: ticket))
    }

    /// Removes partitions that were lost without a revocation.
    private mutating func lose(_ ids: [TopicPartition]) {
        guard !ids.isEmpty else { return }
        let gone = Set(ids)
        replaceAssignment(order.filter { !gone.contains($0) })
        outputs.append(.rebalance(.lost(ids.sorted()), ticket: nil))
    }

    /// Resets the membership after the group has evicted this member, so that it rejoins.
    private mutating func handleEviction() {
        lose(order)
        group?.revocation = nil
        // Fail the queued commits, because other members may own the partitions by now and have
        // committed later offsets.
        dropCommits(.broker(.unknownMemberID, message: "the consumer was removed from the group"))
        group?.step()
    }

    /// Ends the membership after a non-retriable error, which also fails pending commits and offset
    /// fetches. Manually assigned partitions are kept, but those that were waiting for a committed
    /// offset need a seek.
    mutating func failGroup(_ error: ClientError) {
        if group?.subscription != nil {
            lose(order)
        } else {
            for id in order {
                guard case .awaitingCommitted = partitions[id]?.state else { continue }
                partitions[id]?.state = .failed()
            }
        }
        group?.step(out: .failed)
        dropCommits(error)
        dropOffsetFetches(error)
        emit(error)
    }
}
