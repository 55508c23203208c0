import KafkaProtocol
import KafkaRecords
import KafkaWire

/// A producer of a `--links` world, with one request in flight. It also commits the offsets of its
/// records for a group.
final class LinkWriter {
    /// The protocol. Transactions are of version 1, or of version 2 (KIP-890).
    enum Kind { case plain, idempotent, version1, version2 }

    /// One request. It calls its argument if it has succeeded.
    private typealias Step = (@escaping () -> Void) -> Void

    let kind: Kind
    /// Whether it starts another write after the current one.
    var isWriting = false
    /// Whether it has a producer ID if it needs one, and no write in progress.
    private(set) var isIdle = false
    /// The last acknowledged request for `LinkPlan.events`, and its offset.
    private(set) var last: (request: ProduceRequest, offset: Int64)?
    private unowned let site: LinkSite
    private let client: SimulatedClient
    private var next: RecordID
    private(set) var producerID = Int64(-1)
    private var epoch = Int16(-1)
    private var sequences: [PartitionKey: Int32] = [:]
    private var written: [(key: PartitionKey, record: Record)] = []
    private var isAbandoned = false

    /// The errors after which a transaction can no longer commit.
    private static let fatalErrors: [KafkaError] = [
        .invalidProducerEpoch, .producerFenced, .invalidTxnState, .invalidProducerIDMapping,
        .transactionAbortable,
    ]

    private var world: SimulatedWorld { site.world }
    private var name: String { client.name }
    private var isTransactional: Bool { kind == .version1 || kind == .version2 }

    /// Starts a producer, which writes once `isWriting` is set.
    init(_ site: LinkSite, _ kind: Kind, number: UInt16) {
        self.site = site
        self.kind = kind
        next = RecordID(producer: number, number: 0)
        client = SimulatedClient(site.world, "writer-\(number)")
        if kind == .plain { pause() } else { initialize() }
    }

    /// Stops without completing the current write or transaction.
    func abandon() {
        isAbandoned = true
        isWriting = false
        isIdle = true
    }

    private func initialize() {
        let request = InitProducerIDRequest(
            transactionalID: isTransactional ? name : nil, transactionTimeoutMs: 4000)
        let step = step(request, version: 4, to: isTransactional ? .transaction(name) : .anyone) {
            [self] response in
            guard let response else { return nil }
            producerID = response.producerID
            epoch = response.producerEpoch
            sequences = [:]
            return response.errorCode
        }
        step(pause)
    }

    private func pause() {
        isIdle = true
        world.scheduler.after(world.draw(10...500) * 1_000_000) { [self] in
            guard !isAbandoned else { return }
            guard isWriting else { return pause() }
            isIdle = false
            written = []
            run((isTransactional ? transaction() : single())[...])
        }
    }

    private func run(_ steps: ArraySlice<Step>) {
        guard let step = steps.first else { return pause() }
        step { [self] in run(steps.dropFirst()) }
    }

    /// Returns a step that repeats a request until it succeeds, or restarts the producer.
    private func step<Request: KafkaRequest>(
        _ request: Request, version: Int16, to destination: SimulatedClient.Destination,
        errorCode: @escaping (Request.Response?) -> Int16?
    ) -> Step {
        { [self] next in
            guard !isAbandoned else { return }
            client.call(request, version: version, to: destination) { [self] response in
                let error = KafkaError(code: errorCode(response?.message) ?? -1)
                guard error != .none else {
                    world.history.countOperation()
                    return next()
                }
                world.trace.record(world.scheduler.now, "\(name) \(Request.apiKey.name): \(error)")
                if error == .policyViolation { return abandon() }
                if isTransactional, Self.fatalErrors.contains(error) { return initialize() }
                client.forgetRoutes()
                world.scheduler.after(world.draw(50...400) * 1_000_000) { [self] in
                    step(request, version: version, to: destination, errorCode: errorCode)(next)
                }
            }
        }
    }

    // MARK: Writes

    private func single() -> [Step] {
        let keys = site.partitions.filter { ["events", "keyed"].contains($0.topic) }
        let key = (world.chance(40) ? nil : world.pick(keys)) ?? LinkPlan.events
        guard kind == .plain, key == LinkPlan.events else { return [write(to: key)] }
        return [write(to: key), { [self] in commit()($0) }]
    }

    private func write(to key: PartitionKey) -> Step {
        var builder = RecordBatchBuilder(
            .init(
                producerID: ProducerID(producerID), producerEpoch: epoch,
                baseSequence: kind == .plain ? -1 : sequences[key] ?? 0,
                isTransactional: isTransactional))
        let records = (0..<world.draw(1...3)).map { delta in
            next.number += 1
            let isTombstone = key == LinkPlan.keyed && world.chance(15)
            return Record(
                offset: Offset(delta), timestamp: world.wallMs, key: [UInt8(world.draw(0...5))],
                value: isTombstone ? nil : next.bytes(padding: 20))
        }
        for record in records { builder.append(record) }
        sequences[key, default: 0] += Int32(records.count)
        var request = client.produceRequest([], key: "", to: key, builder: builder)
        request.transactionalID = isTransactional ? name : nil
        return step(request, version: kind == .version1 ? 11 : 12, to: .leader(key)) {
            [self] response in
            let result = response?.responses.first?.partitionResponses.first
            guard let result, result.errorCode == 0 else { return result?.errorCode }
            for var record in records {
                record.offset = record.offset + result.baseOffset
                written.append((key, record))
            }
            if !isTransactional { acknowledge() }
            if key == LinkPlan.events { last = (request, result.baseOffset) }
            return 0
        }
    }

    private func acknowledge() {
        site.acknowledged += written.map { ($0.key, $0.record, world.scheduler.now) }
    }

    /// Commits for one of several groups, so that new ones keep appearing.
    private func commit() -> Step {
        let group = "group-\(next.producer)-\(next.number / 8)"
        let offset = (last?.offset ?? 0) + 1
        let entry = OffsetCommitRequest.OffsetCommitRequestPartition(
            committedOffset: offset, committedLeaderEpoch: client.leaderEpoch(of: LinkPlan.events),
            committedMetadata: "at \(offset)")
        let request = OffsetCommitRequest(
            groupID: group, topics: [.init(name: LinkPlan.events.topic, partitions: [entry])])
        begin(offset, of: group)
        return step(request, version: 8, to: .group(group)) { [self] response in
            record(response?.topics.first?.partitions.first?.errorCode, of: group)
        }
    }

    private func begin(_ offset: Int64, of group: String) {
        site.commits[group, default: .init()].begin(offset, atNs: world.scheduler.now)
    }

    /// Records the outcome of a commit's attempt, and returns it.
    private func record(_ errorCode: Int16?, of group: String) -> Int16? {
        site.commits[group]?.end(isAcknowledged: errorCode == 0, atNs: world.scheduler.now)
        return errorCode
    }

    // MARK: Transactions

    private func transaction() -> [Step] {
        let keys = [LinkPlan.events] + site.partitions.filter { $0 == LinkPlan.keyed }
        let partitions = AddPartitionsToTxnRequest(
            v3AndBelowTransactionalID: name, v3AndBelowProducerID: producerID,
            v3AndBelowProducerEpoch: epoch,
            v3AndBelowTopics: keys.map { .init(name: $0.topic, partitions: [$0.partition]) })
        let offsets = AddOffsetsToTxnRequest(
            transactionalID: name, producerID: producerID, producerEpoch: epoch, groupID: name)
        let additions = [
            step(partitions, version: 3, to: .transaction(name)) {
                $0?.resultsByTopicV3AndBelow.first?.resultsByPartition.first?.partitionErrorCode
            },
            step(offsets, version: 3, to: .transaction(name)) { $0?.errorCode },
        ]
        let rest: [Step] = [
            { [self] in commitInTransaction()($0) },
            { [self] in world.scheduler.after(world.draw(0...700) * 1_000_000, $0) },
            { [self] in finish(commits: world.chance(80))($0) },
        ]
        return (kind == .version1 ? additions : []) + keys.map(write) + rest
    }

    private func commitInTransaction() -> Step {
        let offset = (last?.offset ?? 0) + 1
        let entry = TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition(
            committedOffset: offset, committedMetadata: "at \(offset)")
        let request = TxnOffsetCommitRequest(
            transactionalID: name, groupID: name, producerID: producerID, producerEpoch: epoch,
            topics: [.init(name: LinkPlan.events.topic, partitions: [entry])])
        return step(request, version: kind == .version2 ? 5 : 4, to: .group(name)) {
            $0?.topics.first?.partitions.first?.errorCode
        }
    }

    private func finish(commits: Bool) -> Step {
        let request = EndTxnRequest(
            transactionalID: name, producerID: producerID, producerEpoch: epoch, committed: commits)
        if commits { begin((last?.offset ?? 0) + 1, of: name) }
        return step(request, version: kind == .version2 ? 5 : 4, to: .transaction(name)) {
            [self] response in
            if let response, response.errorCode == 0, kind == .version2 {
                producerID = response.producerID
                epoch = response.producerEpoch
                sequences = [:]
            }
            guard commits else { return response?.errorCode }
            if response?.errorCode == 0 { acknowledge() }
            return record(response?.errorCode, of: name)
        }
    }
}
