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

    var isPattern: Bool { if case .pattern = self { true } else { false } }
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
    /// Why the member is leaving the group, or has left it.
    var departure: Departure?
    /// The callers of `unsubscribe` that wait for the departure.
    var departureWaiters: [UInt64] = []
    /// When the reader was last seen requesting or awaiting a record.
    var lastRead: ClientInstant?
    /// The error that has ended the membership for good.
    var failure: ClientError?
    /// The denial that has ended the membership, until the consumer has joined again.
    var denial: ClientError?
    /// When a membership that an ACL has ended starts again.
    var retryAt: ClientInstant?
    /// Whether a pattern has replaced topic names, or the reverse.
    var hasChangedKind = false
    /// The revoked partitions that were not assigned again, with their `ownedSince` and the epoch
    /// of the member at their release. No other member can own them while that epoch lasts.
    var released: [TopicPartition: (since: UInt64, epoch: Int32, topicID: KafkaUUID?)] = [:]
    /// Whether the consumer has lost a partition that it was reading. It is then no longer new, so
    /// a partition that starts without a committed offset may skip records.
    var hasReleasedPositions = false
    /// When a classic member next requests the metadata of a subscribed topic that an ACL denies.
    var nextDenialCheck: ClientInstant?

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
        released = [:]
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
        guard !isClosed else { throw .closed }
        guard group != nil else { throw .invalidState("subscribing requires a group.id") }
        if group?.subscription?.isPattern == !subscription.isPattern {
            group?.hasChangedKind = true
        }
        if group?.departure == .unsubscribing { group?.departure = .rejoining }
        group?.lastRead = now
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

    /// The topics or the pattern that the consumer has subscribed to.
    package var subscription: Subscription? {
        group?.departure == .unsubscribing ? nil : group?.subscription
    }

    /// Removes and returns a closed consumer's pattern subscription, whose predicate may retain the
    /// consumer.
    package mutating func takePattern() -> Subscription? {
        group?.subscription?.isPattern == true ? group?.subscription.take() : nil
    }

    /// Completes the event with this ticket number, after the application has handled it. New
    /// partitions are then fetched. Revoked ones are committed if auto-commit is enabled, and
    /// removed from the assignment.
    public mutating func finishRebalance(_ ticket: UInt64, now: ClientInstant) {
        for id in order {
            guard let partition = partitions[id], partition.handlerTicket == ticket else {
                continue
            }
            partition.handlerTicket = nil
            if case .failed(let error?, _) = partition.state { emit(error) }
        }
        guard let group, let revocation = group.revocation, revocation.ticket == ticket else {
            return
        }
        if group.settings.commitsAutomatically { commitPositions(now) }
        self.group?.revocation = nil
        self.group?.released = group.released.filter { $0.value.epoch == group.member.epoch }
        for id in revocation.partitions {
            self.group?.released[id] = partitions[id].map {
                ($0.ownedSince, group.member.epoch, $0.topicID)
            }
        }
        replaceAssignment(order.filter { !revocation.partitions.contains($0) })
    }

    // MARK: Timers

    mutating func advanceGroup(_ now: ClientInstant) {
        guard let settings = group?.settings else { return }
        advanceOffsets(now)
        let mayCommit =
            group?.subscription == nil ? group?.departure == nil : group?.member.isStable == true
        if settings.commitsAutomatically, mayCommit {
            if let next = group?.nextCommit, next <= now { commitPositions(now) }
            if group?.nextCommit.map({ $0 <= now }) ?? true {
                group?.nextCommit = now + settings.commitInterval
            }
        }
        if group?.retryAt.map({ $0 <= now }) == true {
            group?.retryAt = nil
            group?.step()
        }
        superviseReader(now)
        advanceDeparture(now)
        guard group?.subscription != nil, group?.departure == nil, group?.member.hasEnded == false
        else { return }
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
        let moments = [group.nextCommit, group.retryAt, group.nextDenialCheck, pollDeadline]
            .compactMap { $0 }
        return earlier(group.member.nextWake(after: now), moments.filter { $0 > now }.min())
    }

    // MARK: Responses

    mutating func take(_ call: GroupCall, _ completion: Completion<Tag>, _ now: ClientInstant) {
        defer { if group?.member.isMember == true { group?.denial = nil } }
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
            case .fatal(let error): failGroup(error, now)
            }
        }
    }

    mutating func take(_ event: Member.Event, _ now: ClientInstant) {
        switch event {
        case .began(let generation): begin(generation, now)
        case .assigned(let assignment): follow(assignment, now)
        case .committed(let commit, let error): committed(commit, error, now)
        case .fetched(let fetch, let result): fetched(fetch, result, now)
        }
    }

    // MARK: Partition assignment and revocation

    /// Adds partitions to the assignment. They start at the group's committed offsets.
    mutating func add(_ ids: [TopicPartition], _ now: ClientInstant) {
        guard !ids.isEmpty else { return }
        replaceAssignment(order + ids)
        awaitCommitted(ids, now)
        let ticket = awaitsHandler ? takeGeneration() : nil
        for id in ids {
            partitions[id]?.handlerTicket = ticket
            group?.released[id] = nil
        }
        outputs.append(.rebalance(.assigned(ids.sorted()), ticket: ticket))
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
    mutating func lose(_ ids: [TopicPartition]) {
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
    /// offset need a seek. After a denial, the consumer tries again.
    mutating func failGroup(_ error: ClientError, _ now: ClientInstant) {
        if group?.subscription != nil {
            lose(order)
            group?.revocation = nil
            if error.isReadDenial { group?.denial = error } else { group?.failure = error }
        } else {
            for id in order where isAwaitingCommitted(id) {
                partitions[id]?.lastError = error
                if !error.isReadDenial { partitions[id]?.state = .failed() }
            }
        }
        group?.step(out: .failed)
        dropCommits(error)
        dropOffsetFetches(error)
        emit(error)
        guard error.isReadDenial else { return }
        group?.retryAt = now + Self.denialPause
        awaitCommitted(order.filter(isAwaitingCommitted), now, after: Self.denialPause)
    }
}
