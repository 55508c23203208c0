import KafkaProtocol
import KafkaRecords
import KafkaWire

/// A share consumer that speaks the wire protocol, with one request in flight. It accepts,
/// releases, rejects and renews records, stalls until their locks expire, and disconnects.
final class ShareWorker {
    /// A share session. Each has its own member id, so that a late request of an abandoned session
    /// cannot acknowledge the records of its successor.
    private final class Session {
        let node: Int32
        let member: String
        var epoch: Int32 = 0
        var partitions: [PartitionKey] = []
        /// The deliveries that the next request acknowledges, by ascending offset.
        var held: [PartitionKey: [(offset: Int64, delivery: ShareDelivery)]] = [:]

        init(node: Int32, member: String) {
            self.node = node
            self.member = member
        }
    }
    private typealias Acknowledgements = [PartitionKey: [(offset: Int64, type: Int8)]]

    private let world: SimulatedWorld
    private let plan: SharePlan
    private let name: String
    private let client: SimulatedClient
    private let membership: ShareMembership
    private let record: (PartitionKey, Int64, ShareDelivery) -> Void
    private var sessions: [Int32: Session] = [:]
    private var opened = 0
    /// Receives the records of each fetch. They are not acknowledged before it calls its callback.
    var process: ([(offset: Int64, delivery: ShareDelivery)], @escaping () -> Void) -> Void = {
        $1()
    }

    /// - Parameter record: Receives each delivery, with its partition and offset.
    init(
        _ world: SimulatedWorld, _ plan: SharePlan, _ name: String, topics: [String],
        record: @escaping (PartitionKey, Int64, ShareDelivery) -> Void
    ) {
        self.world = world
        self.plan = plan
        self.name = name
        self.record = record
        client = SimulatedClient(world, name)
        membership = ShareMembership(world, name, topics: topics)
    }

    func start() {
        membership.beat()
        poll()
    }

    /// Stops as a killed process does.
    func kill() {
        membership.isStopped = true
        client.disconnect()
    }

    private var now: Int64 { world.scheduler.now }

    private func after(ms: ClosedRange<Int64>, _ action: @escaping () -> Void) {
        world.scheduler.after(world.draw(ms) * 1_000_000) { [self] in
            if !membership.isStopped { action() }
        }
    }

    private func poll() {
        guard !membership.needsLeaders else {
            return membership.findLeaders { [self] in
                after(ms: membership.needsLeaders ? 100...400 : 0...0) { [self] in poll() }
            }
        }
        guard let node = world.pick(membership.partitions.keys.sorted()) else {
            return after(ms: 100...200) { [self] in poll() }
        }
        if sessions[node] == nil {
            opened += 1
            sessions[node] = Session(node: node, member: "\(name)-\(opened)")
        }
        if let session = sessions[node] { fetch(session) }
    }

    /// Abandons a session. Its records remain acquired until their locks expire.
    private func fail(_ session: Session, _ error: KafkaError) {
        guard !membership.isStopped else { return }
        check(error)
        world.trace.record(now, "\(session.member) at node \(session.node): \(error.name)")
        sessions[session.node] = nil
        membership.forgetLeaders()
        after(ms: 20...200) { [self] in poll() }
    }

    private func check(_ error: KafkaError) {
        switch error {
        case .none, .networkException, .shareSessionNotFound, .notLeaderOrFollower,
            .unknownTopicID, .unknownTopicOrPartition, .kafkaStorageError, .invalidRecordState,
            .coordinatorNotAvailable, .requestTimedOut:
            break
        default: world.violation("\(name): unexpected error \(error.name)")
        }
    }

    // MARK: Fetching

    private func fetch(_ session: Session) {
        let wanted = membership.partitions[session.node] ?? []
        let acknowledgements = decide(session)
        var request = ShareFetchRequest(
            groupID: SharePlan.group, memberID: session.member, shareSessionEpoch: session.epoch,
            maxWaitMs: 400, minBytes: 1, maxBytes: 1 << 20, maxRecords: Int32(world.draw(1...8)),
            batchSize: 3, shareAcquireMode: world.chance(50) ? 1 : 0)
        let listed = Set(wanted).union(acknowledgements.keys).sorted()
        request.topics = byTopic(listed).map { id, keys in
            .init(
                topicID: id,
                partitions: keys.map { key in
                    .init(
                        partitionIndex: key.partition,
                        acknowledgementBatches: acknowledgements[key, default: []].map {
                            .init(
                                firstOffset: $0.offset, lastOffset: $0.offset,
                                acknowledgeTypes: [$0.type])
                        })
                })
        }
        request.forgottenTopicsData = byTopic(session.partitions.filter { !listed.contains($0) })
            .map { .init(topicID: $0, partitions: $1.map(\.partition)) }
        session.partitions = listed
        let sentAt = now
        let epochs = Dictionary(uniqueKeysWithValues: listed.map { ($0, epoch(of: $0, session)) })
        client.call(request, version: 2, to: .node(session.node)) { [self] response in
            guard let response, response.message.errorCode == 0 else {
                return fail(session, KafkaError(code: response?.message.errorCode ?? 13))
            }
            take(response, session, sentAt: sentAt, epochs: epochs)
        }
    }

    /// - Parameter epochs: The leader epochs that the node knew when the request was sent.
    private func take(
        _ response: SimulatedClient.Answer<ShareFetchResponse>, _ session: Session, sentAt: Int64,
        epochs: [PartitionKey: Int32]
    ) {
        let results = response.message.responses.flatMap { topic in
            topic.partitions.map { (key: key(topic.topicID, $0.partitionIndex), data: $0) }
        }
        settle(session, results.map { ($0.key, $0.data.acknowledgeErrorCode) }, sentAt: sentAt)
        for (key, data) in results {
            check(KafkaError(code: data.errorCode))
            if data.errorCode != 0 { membership.forgetLeaders() }
            let records = client.records(data.records, of: response)
            let low = epochs[key] ?? -1
            for range in data.acquiredRecords {
                world.trace.record(
                    now,
                    "\(session.member) acquires \(key) \(range.firstOffset)-\(range.lastOffset) "
                        + "#\(range.deliveryCount) at node \(session.node)")
                for offset in range.firstOffset...range.lastOffset {
                    let delivery = ShareDelivery(
                        member: session.member,
                        id: RecordID(records.first { $0.offset.rawValue == offset }?.value),
                        count: range.deliveryCount, sentAt: sentAt, receivedAt: now,
                        epochs: low...max(low, newestEpoch(of: key, session)))
                    record(key, offset, delivery)
                    session.held[key, default: []].append((offset, delivery))
                }
            }
            session.held[key]?.sort { $0.offset < $1.offset }
        }
        guard session.held.isEmpty else {
            let held = session.held.sorted { $0.key < $1.key }.flatMap(\.value)
            return process(held) { [self] in work(session) }
        }
        after(ms: results.contains { $0.data.errorCode != 0 } ? 50...300 : 0...0) { [self] in
            poll()
        }
    }

    /// Processes the session's records for some time, then acknowledges them or fails to.
    private func work(_ session: Session) {
        let kind = world.isHealed ? 99 : world.draw(0...99)
        let duration: ClosedRange<Int64> = kind < 8 ? 800...1500 : kind < 30 ? 100...700 : 0...30
        after(ms: duration) { [self] in
            switch kind {
            case 8..<16: acknowledge(session, renews: true)
            case 30..<38:
                world.trace.record(now, "\(name) disconnects")
                client.disconnect()
                sessions = [:]
                poll()
            default: world.chance(50) ? fetch(session) : acknowledge(session, renews: false)
            }
        }
    }

    // MARK: Acknowledging

    /// Chooses the acknowledgement of each held record.
    private func decide(_ session: Session, renews: Bool = false) -> Acknowledgements {
        var result: Acknowledgements = [:]
        for key in session.held.keys.sorted() {
            result[key] = session.held[key, default: []].map { offset, delivery in
                if renews { return (offset, ShareDelivery.Verdict.renew.rawValue) }
                let type: ShareDelivery.Verdict =
                    delivery.id == nil
                    ? .gap
                    : world.chance(plan.releasePercent)
                        ? .release : world.chance(10) ? .reject : .accept
                delivery.verdict = (type, now)
                return (offset, type.rawValue)
            }
            world.trace.record(now, "\(session.member) acknowledges \(key) \(result[key] ?? [])")
        }
        return result
    }

    private func acknowledge(_ session: Session, renews: Bool) {
        let acknowledgements = decide(session, renews: renews)
        let closes = !renews && world.chance(5)
        var request = ShareAcknowledgeRequest(
            groupID: SharePlan.group, memberID: session.member,
            shareSessionEpoch: closes ? -1 : session.epoch, isRenewAck: renews)
        request.topics = byTopic(acknowledgements.keys.sorted()).map { id, keys in
            .init(
                topicID: id,
                partitions: keys.map { key in
                    .init(
                        partitionIndex: key.partition,
                        acknowledgementBatches: acknowledgements[key, default: []].map {
                            .init(
                                firstOffset: $0.offset, lastOffset: $0.offset,
                                acknowledgeTypes: [$0.type])
                        })
                })
        }
        let sentAt = now
        client.call(request, version: 2, to: .node(session.node)) { [self] response in
            guard let message = response?.message, message.errorCode == 0 else {
                return fail(session, KafkaError(code: response?.message.errorCode ?? 13))
            }
            let codes = message.responses.flatMap { topic in
                topic.partitions.map { (key(topic.topicID, $0.partitionIndex), $0.errorCode) }
            }
            settle(session, codes, sentAt: sentAt)
            if closes { sessions[session.node] = nil }
            session.held.isEmpty ? poll() : work(session)
        }
    }

    /// Records the results of a request's acknowledgements. Only renewed records remain held.
    private func settle(_ session: Session, _ codes: [(PartitionKey, Int16)], sentAt: Int64) {
        session.epoch += 1
        let held = session.held
        session.held = [:]
        for (key, code) in codes {
            guard let deliveries = held[key] else { continue }
            let error = KafkaError(code: code)
            check(error)
            world.trace.record(now, "\(session.member) has acknowledged \(key): \(error.name)")
            // The leader still has the session, so it has had no reason to release the records.
            guard error == .none || error == .invalidRecordState else { continue }
            for (offset, delivery) in deliveries {
                delivery.heldUntil = min(sentAt, delivery.lockedUntil)
                guard error == .none else { continue }
                world.history.countOperation()
                if delivery.verdict != nil {
                    delivery.commit = (now, newestEpoch(of: key, session))
                } else if now < delivery.lockedUntil {
                    delivery.lockedUntil = sentAt + (SharePlan.lockMs - 1) * 1_000_000
                    session.held[key, default: []].append((offset, delivery))
                }
            }
        }
    }

    // MARK: Partitions

    private func byTopic(_ keys: [PartitionKey]) -> [(KafkaUUID, [PartitionKey])] {
        Dictionary(grouping: keys, by: \.topic).sorted { $0.key < $1.key }.map {
            (membership.topicIDs[$0.key] ?? .zero, $0.value)
        }
    }

    private func key(_ topicID: KafkaUUID, _ partition: Int32) -> PartitionKey {
        let name = membership.topicIDs.first { $0.value == topicID }?.key
        return PartitionKey(topic: name ?? "\(topicID)", partition: partition)
    }

    /// Returns the leader epoch that the session's node knows, or -1 if it knows none.
    private func epoch(of key: PartitionKey, _ session: Session) -> Int32 {
        let cell = world.node(session.node)?.process?.view.topic(named: key.topic)?[key.partition]
        return cell?.locked { $0.currentEpoch?.rawValue } ?? -1
    }

    /// Returns an upper bound of the leader epoch in which the session's node has acted so far.
    private func newestEpoch(of key: PartitionKey, _ session: Session) -> Int32 {
        let newest = world.checker.image.topics[key.topic]?[key.partition]?.leaderEpoch ?? 0
        return max(newest, epoch(of: key, session))
    }
}
