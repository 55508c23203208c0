import KafkaProtocol
import KafkaText
public import KafkaWire

/// What changes in a consumer's partitions, told in order.
public enum RebalanceEvent: Sendable, Equatable {
    /// These are the consumer's from now on, beside those that it has.
    case assigned([TopicPartition])
    /// These will be the consumer's no longer; offsets can be committed until the event has been
    /// handled.
    case revoked([TopicPartition])
    /// These went to others already: nothing can be committed for them.
    case lost([TopicPartition])
}

/// Which topics a consumer subscribes to.
public enum Subscription: Sendable {
    case topics([String])
    /// All topics that match; the text is the pattern as the coordinator understands it (RE2J, for
    /// the protocol `consumer`).
    case pattern(String, matches: @Sendable (String) -> Bool)
}

/// A consumer in its group: what it subscribes to, and which partitions come and go. How it joins
/// and stays is the business of `member`.
struct ConsumerGroup {
    /// Partitions that the user is giving up; until that is done nothing moves but heartbeats and
    /// commits.
    struct Revocation {
        var ticket: UInt64
        var partitions: Set<TopicPartition>
    }

    let settings: GroupSettings
    var member: ConsumerCore.Member
    var subscription: Subscription?
    var revocation: Revocation?
    /// With the protocol `classic`.
    var shares = ClassicShares()
    /// With the protocol `consumer`.
    var target = ConsumerTarget()
    var nextCommit: ClientInstant?
    /// When the rebalance that is under way began for us.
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

    /// The topics of the subscription, sorted, as far as the metadata knows.
    func topics(_ metadata: ClusterMetadata) -> [String] {
        switch subscription {
        case nil: []
        case .topics(let names): UTF8Set(names).sortedByBytes()
        case .pattern(_, let matches):
            metadata.topics.values.filter { !$0.isInternal && matches($0.name) }.map(\.name)
                .sorted()
        }
    }

    /// Forgets the membership, not the member's id.
    mutating func step(out state: ConsumerCore.Member.State = .out) {
        member.step(out: state)
        target = ConsumerTarget()
        shares.members = []
        shares.counts = nil
    }
}

extension ConsumerCore {
    // MARK: What the user does

    /// Makes the consumer a member of its group; what was assigned before is given up.
    ///
    /// - Throws: `invalidState` without a `group.id`.
    public mutating func subscribe(
        _ subscription: Subscription, now: ClientInstant
    ) throws(ClientError) {
        guard group != nil else { throw .invalidState("subscribing needs a group.id") }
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

    /// The user has handled the revocation with this ticket.
    public mutating func finishRebalance(_ ticket: UInt64, now: ClientInstant) {
        guard let group, let revocation = group.revocation, revocation.ticket == ticket else {
            return
        }
        if group.settings.commitsAutomatically { commitPositions(now) }
        self.group?.revocation = nil
        replaceAssignment(order.filter { !revocation.partitions.contains($0) })
    }

    /// Fetches nothing more, commits if that is automatic, gives up all partitions, and leaves the
    /// group; the shell ends the connections when `left` is told.
    public mutating func leave(now: ClientInstant) {
        if sessionsEnd == nil { endFetching(now) }
        guard var group, !group.isLeaving else { return }
        group.isLeaving = true
        if group.settings.commitsAutomatically { commitPositions(now) }
        self.group = group
    }

    /// Whether nothing is left to say to the group.
    public var hasLeft: Bool {
        guard let group, group.subscription != nil || !group.member.commits.isEmpty else {
            return true
        }
        guard group.member.commits.isEmpty else { return false }
        return group.member.hasEnded || !group.member.mayBeKnown
    }

    // MARK: The clock

    mutating func advanceGroup(_ now: ClientInstant) {
        guard let settings = group?.settings else { return }
        advanceOffsets(now)
        if group?.subscription != nil, settings.commitsAutomatically, group?.member.isStable == true
        {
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

    /// Has the metadata of the topics that matter now asked for, and of no others.
    mutating func followTopics() {
        guard !network.refresh.wantsAll else { return }
        var topics = UTF8Set(order.map(\.topic))
        if case .topics(let names)? = group?.subscription { topics.formUnion(names) }
        for member in group?.shares.members ?? [] { topics.formUnion(member.topics) }
        for question in questions.values { topics.formUnion(question.open.keys.map(\.topic)) }
        for wait in topicWaits { topics.insert(wait.topic) }
        for fetch in group?.member.offsetFetches ?? [] {
            topics.formUnion(fetch.partitions.map(\.topic))
        }
        network.refresh.replace(topics)
    }

    /// The next moment at which there is something to do. What is due already waits for the
    /// coordinator, which has moments of its own.
    func groupWake(_ now: ClientInstant) -> ClientInstant? {
        guard let group else { return nil }
        return earlier(
            group.member.nextWake(after: now), group.nextCommit.flatMap { $0 > now ? $0 : nil })
    }

    /// Leaves the group once all partitions are given up and all commits have ended.
    private mutating func leaveGroup(_ now: ClientInstant) {
        guard let group, group.revocation == nil else { return }
        guard order.isEmpty else { return revoke(order, now) }
        guard group.member.commits.isEmpty else { return }
        switch group.settings.groupProtocol {
        case .classic: self.group?.member.leave(&network, now)
        case .consumer:
            self.group?.member.leave(with: ConsumerGroupHeartbeatRequest(), &network, now)
        }
    }

    // MARK: Answers

    mutating func take(_ call: GroupCall, _ completion: Completion<Tag>, _ now: ClientInstant) {
        do throws(Member.Failure) {
            if call == .heartbeat, group?.settings.groupProtocol == .consumer {
                return try takeTarget(completion, now)
            }
            let event = try group?.member.take(call, completion, &network, now)
            if let event { take(event, now) }
        } catch {
            switch error {
            case .retrying(let error): if let error { tell(error) }
            case .evicted: fallOut(now)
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

    // MARK: Partitions come and go

    /// Takes partitions; they begin where the group has committed.
    mutating func add(_ ids: [TopicPartition], _ now: ClientInstant) {
        guard !ids.isEmpty else { return }
        replaceAssignment(order + ids)
        awaitCommitted(ids, now)
        outputs.append(.rebalance(.assigned(ids.sorted()), ticket: nil))
    }

    /// Begins to give up partitions: nothing more of them is fetched, and the user is
    /// told. They are gone, and their positions committed, once `finishRebalance` has been called.
    mutating func revoke(_ ids: [TopicPartition], _ now: ClientInstant) {
        guard !ids.isEmpty else { return }
        let ticket = takeGeneration()
        group?.revocation = .init(ticket: ticket, partitions: Set(ids))
        for id in ids { partitions[id]?.isRevoked = true }
        outputs.append(.rebalance(.revoked(ids.sorted()), ticket: ticket))
    }

    /// Partitions are gone without our doing.
    private mutating func lose(_ ids: [TopicPartition]) {
        guard !ids.isEmpty else { return }
        let gone = Set(ids)
        replaceAssignment(order.filter { !gone.contains($0) })
        outputs.append(.rebalance(.lost(ids.sorted()), ticket: nil))
    }

    /// The group has evicted us: begin anew.
    private mutating func fallOut(_ now: ClientInstant) {
        lose(order)
        group?.revocation = nil
        // The partitions may be others' by now, who have got further.
        dropCommits(.broker(.unknownMemberID, message: "put out of the group"))
        group?.step()
    }

    /// The membership has come to an end that a retry does not change; nor would one change what
    /// becomes of commits and of questions for offsets. What the user assigned stays; where the
    /// group was to say where a partition begins, a seek has to.
    mutating func failGroup(_ error: ClientError) {
        if group?.subscription != nil {
            lose(order)
        } else {
            for id in order {
                guard case .awaitingCommitted = partitions[id]?.state else { continue }
                partitions[id]?.state = .failed
            }
        }
        group?.step(out: .failed)
        dropCommits(error)
        dropOffsetFetches(error)
        tell(error)
    }
}
