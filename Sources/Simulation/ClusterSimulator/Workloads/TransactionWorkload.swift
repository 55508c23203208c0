import KafkaProtocol
import KafkaRecords
import KafkaWire

/// A transactional producer. Each transaction writes its number to some partitions and as a group's
/// offset, then commits or aborts. The producer retries until it gets a result, is occasionally
/// fenced by its next instance, and leaves some transactions open.
final class TransactionWorkload {
    private let world: SimulatedWorld
    private let history: TransactionHistory
    private let client: SimulatedClient
    let number: UInt16
    private let partitions: Int32
    /// Whether to use transaction version 2 (KIP-890), in which Produce adds partitions implicitly.
    private let isVersion2: Bool
    private let transactions: Int
    private var remaining: Int
    private var next: UInt32 = 0
    private var producerID: Int64 = -1
    private var epoch: Int16 = -1
    private var sequences: [Int32: Int32] = [:]
    /// The most recently started transaction.
    private var current: Current?
    private(set) var isDone = false
    /// Whether fault injection has ended and the number of remaining transactions has been capped.
    private var isEnding = false

    /// A transaction in progress.
    private struct Current {
        var id: RecordID
        var partitions: [Int32]
        var commits: Bool
    }

    static let topic = "txn"
    /// The maximum number of transactions started after fault injection ends, so that the workload
    /// finishes in time.
    private static let lastOnes = 10

    init(
        _ world: SimulatedWorld, _ history: TransactionHistory, number: UInt16, partitions: Int32,
        transactions: Int
    ) {
        self.world = world
        self.history = history
        self.number = number
        self.partitions = partitions
        self.transactions = transactions
        remaining = transactions
        isVersion2 = world.chance(60)
        client = SimulatedClient(world, "txn-\(number)")
    }

    var transactionalID: String { "txn-\(number)" }
    private var coordinator: SimulatedClient.Destination { .transaction(transactionalID) }
    var group: String { "group-of-\(number)" }
    var state: String {
        "txn \(number) (v\(isVersion2 ? 2 : 1)): \(remaining) remaining, id \(producerID) epoch "
            + "\(epoch)"
    }

    func start() { initialize() }

    private func again(
        _ why: KafkaError?, _ step: StaticString = #function, _ action: @escaping () -> Void
    ) {
        log("retries \(step): \(why?.name ?? "no response")")
        client.forgetRoutes()
        world.scheduler.after(world.draw(10...300) * 1_000_000, action)
    }

    /// Returns whether the error is transient, so that the same request should be retried.
    private func isRetriable(_ error: KafkaError?) -> Bool {
        switch error {
        case nil, .coordinatorLoadInProgress?, .notCoordinator?, .coordinatorNotAvailable?,
            .concurrentTransactions?, .unknownTopicOrPartition?, .notLeaderOrFollower?,
            .kafkaStorageError?, .requestTimedOut?, .notEnoughReplicas?, .leaderNotAvailable?,
            .notEnoughReplicasAfterAppend?:
            true
        default: false
        }
    }

    // MARK: Instances

    private func initialize() {
        let request = InitProducerIDRequest(
            transactionalID: transactionalID, transactionTimeoutMs: 4000)
        client.call(request, version: 4, to: coordinator) { [self] response in
            let error = response.flatMap { KafkaError(rawValue: $0.message.errorCode) }
            guard let message = response?.message, error == KafkaError.none else {
                if !isRetriable(error), error != .invalidProducerEpoch, error != .producerFenced {
                    world.violation("txn \(number): InitProducerId: \(error?.name ?? "-")")
                }
                return again(error) { [self] in initialize() }
            }
            let old = (id: producerID, epoch: epoch)
            producerID = message.producerID
            epoch = message.producerEpoch
            sequences = [:]
            log("got producer id \(producerID), epoch \(epoch)")
            // Check that the new instance has a different producer id or epoch. The previous
            // instance may still have an EndTxn request in flight, which must have no effect.
            guard old != (producerID, epoch) else {
                return world.violation(
                    "txn \(number) got producer id \(producerID) with epoch \(epoch) twice")
            }
            if old.id >= 0, world.chance(50) { zombie(old) }
            begin()
        }
    }

    private func zombie(_ old: (id: Int64, epoch: Int16)) {
        let request = EndTxnRequest(
            transactionalID: transactionalID, producerID: old.id, producerEpoch: old.epoch,
            committed: world.chance(50))
        let end = { [self] in
            client.call(request, version: isVersion2 ? 5 : 4, to: coordinator) { _ in }
        }
        guard world.options.hasOperators else { return end() }
        // Delay the request so that it hits the successor's transaction, and sometimes send a
        // zombie write too.
        world.scheduleOperatorAction(ms: 0...400, end)
        guard let current, world.operators.chance(50) else { return }
        let partition = current.partitions[0]
        let batch = batch(current.id, 0, by: old)
        world.scheduleOperatorAction(ms: 0...400) { [self] in
            produce(batch, to: partition) { _ in }
        }
    }

    /// Starts the next transaction, unless all are done.
    private func begin() {
        if world.isHealed, !isEnding {
            isEnding = true
            remaining = min(remaining, Self.lastOnes)
        }
        guard remaining > 0 else {
            if world.options.hasOperators, world.operators.chance(50) { leaveOpen() }
            isDone = true
            return
        }
        remaining -= 1
        let pause = world.pause(of: transactions)
        guard pause > 0 else { return beginNext() }
        world.scheduler.after(pause) { [self] in beginNext() }
    }

    /// Starts a final transaction and never ends it, so that the coordinator must.
    private func leaveOpen() {
        let current = Current(
            id: RecordID(producer: 1000 + number, number: next), partitions: [0], commits: false)
        history.record(current.id, current.partitions, .abandoned)
        log("leaves \(current.id) open")
        let batch = batch(current.id, sequences[0] ?? 0, by: (producerID, epoch))
        if isVersion2 { return produce(batch, to: 0) { _ in } }
        client.call(addition(of: current.partitions), version: 3, to: coordinator) {
            [self] response in
            // Write only if AddPartitionsToTxn succeeded. Otherwise the write would belong to the
            // previous transaction, which may still be committing.
            guard Self.error(in: response?.message) == KafkaError.none else { return }
            produce(batch, to: 0) { _ in }
        }
    }

    private func beginNext() {
        let id = RecordID(producer: 1000 + number, number: next)
        next += 1
        let chosen = (0..<partitions).filter { _ in world.chance(60) }
        let current = Current(
            id: id, partitions: chosen.isEmpty ? [0] : chosen, commits: world.chance(75))
        self.current = current
        history.record(id, current.partitions, .abandoned)
        log("begins \(id) for \(current.partitions)")
        if isVersion2 { return write(current, current.partitions[...]) }
        addPartitions(current)
    }

    /// Abandons the transaction as a crashed client would, and starts a new instance.
    private func abandon() { again(nil) { [self] in initialize() } }

    private func log(_ text: @autoclosure () -> String) {
        world.trace.record(world.scheduler.now, "txn \(number) \(text())")
    }

    private func fail(_ current: Current, _ what: String, _ error: KafkaError?) {
        log("\(current.id): \(what): \(error?.name ?? "-")")
        switch error {
        case .invalidProducerEpoch?, .producerFenced?, .invalidTxnState?,
            .invalidProducerIDMapping?, .transactionAbortable?:
            abandon()
        default:
            world.violation("txn \(number), \(current.id): \(what): \(error?.name ?? "-")")
            abandon()
        }
    }

    // MARK: Steps

    private func addition(of partitions: [Int32]) -> AddPartitionsToTxnRequest {
        AddPartitionsToTxnRequest(
            v3AndBelowTransactionalID: transactionalID, v3AndBelowProducerID: producerID,
            v3AndBelowProducerEpoch: epoch,
            v3AndBelowTopics: [.init(name: Self.topic, partitions: partitions)])
    }

    private func addPartitions(_ current: Current) {
        let request = addition(of: current.partitions)
        client.call(request, version: 3, to: coordinator) { [self] response in
            let error = Self.error(in: response?.message)
            if error == KafkaError.none { return write(current, current.partitions[...]) }
            if isRetriable(error) { return again(error) { [self] in addPartitions(current) } }
            fail(current, "AddPartitionsToTxn", error)
        }
    }

    /// Returns the first error or `none`, or `nil` if there was no response.
    private static func error(in response: AddPartitionsToTxnResponse?) -> KafkaError? {
        guard let response else { return nil }
        let codes = response.resultsByTopicV3AndBelow.flatMap(\.resultsByPartition)
        let failed = codes.first { $0.partitionErrorCode != KafkaError.none.rawValue }
        guard let failed else { return KafkaError.none }
        return KafkaError(rawValue: failed.partitionErrorCode) ?? .unknownServerError
    }

    private func write(_ current: Current, _ rest: ArraySlice<Int32>) {
        if world.chance(2) { return abandon() }
        guard let partition = rest.first else { return addOffsets(current) }
        let sequence = sequences[partition] ?? 0
        let batch = batch(current.id, sequence, by: (producerID, epoch))
        produce(batch, to: partition) { [self] error in
            log("\(current.id) to \(partition), sequence \(sequence): \(error?.name ?? "-")")
            if error == KafkaError.none || error == .duplicateSequenceNumber {
                sequences[partition] = sequence + 1
                world.history.countOperation()
                return write(current, rest.dropFirst())
            }
            if isRetriable(error) { return again(error) { [self] in write(current, rest) } }
            fail(current, "Produce to \(partition)", error)
        }
    }

    /// Produces a batch. `done` receives the error code, or `nil` if there was no response.
    private func produce(
        _ batch: [UInt8], to partition: Int32, _ done: @escaping (KafkaError?) -> Void
    ) {
        let request = ProduceRequest(
            transactionalID: transactionalID, acks: -1, timeoutMs: 5000,
            topicData: [
                .init(
                    name: Self.topic,
                    partitionData: [.init(index: partition, records: .bytes(batch))])
            ])
        let key = PartitionKey(topic: Self.topic, partition: partition)
        client.call(request, version: isVersion2 ? 12 : 11, to: .leader(key)) { response in
            let result = response?.message.responses.first?.partitionResponses.first
            done(result.flatMap { KafkaError(rawValue: $0.errorCode) })
        }
    }

    private func batch(
        _ id: RecordID, _ sequence: Int32, by producer: (id: Int64, epoch: Int16)
    ) -> [UInt8] {
        var builder = RecordBatchBuilder(
            .init(
                producerID: ProducerID(producer.id), producerEpoch: producer.epoch,
                baseSequence: sequence, isTransactional: true))
        let key = world.options.changes.compactsTransactions ? id.bytes(padding: 0) : nil
        builder.append(timestamp: world.wallMs, key: key, value: id.bytes(padding: 10))
        do throws(CompressionError) {
            return try builder.finish()
        } catch {
            preconditionFailure("cannot build an uncompressed batch: \(error)")
        }
    }

    private func addOffsets(_ current: Current) {
        if isVersion2 { return commitOffset(current) }
        let request = AddOffsetsToTxnRequest(
            transactionalID: transactionalID, producerID: producerID, producerEpoch: epoch,
            groupID: group)
        client.call(request, version: 3, to: coordinator) { [self] response in
            let error = response.flatMap { KafkaError(rawValue: $0.message.errorCode) }
            if error == KafkaError.none { return commitOffset(current) }
            if isRetriable(error) { return again(error) { [self] in addOffsets(current) } }
            fail(current, "AddOffsetsToTxn", error)
        }
    }

    private func commitOffset(_ current: Current) {
        let request = TxnOffsetCommitRequest(
            transactionalID: transactionalID, groupID: group, producerID: producerID,
            producerEpoch: epoch,
            topics: [
                .init(
                    name: Self.topic,
                    partitions: [
                        .init(
                            partitionIndex: 0, committedOffset: Int64(current.id.number) + 1,
                            committedMetadata: "")
                    ])
            ])
        client.call(request, version: isVersion2 ? 5 : 4, to: .group(group)) { [self] response in
            let result = response?.message.topics.first?.partitions.first
            let error = result.flatMap { KafkaError(rawValue: $0.errorCode) }
            if error == KafkaError.none { return end(current) }
            if isRetriable(error) { return again(error) { [self] in commitOffset(current) } }
            fail(current, "TxnOffsetCommit", error)
        }
    }

    private func end(_ current: Current) {
        if world.chance(3) { return abandon() }
        if current.commits { history.record(current.id, current.partitions, .unknown) }
        let request = EndTxnRequest(
            transactionalID: transactionalID, producerID: producerID, producerEpoch: epoch,
            committed: current.commits)
        client.call(request, version: isVersion2 ? 5 : 4, to: coordinator) { [self] response in
            let error = response.flatMap { KafkaError(rawValue: $0.message.errorCode) }
            guard let message = response?.message, error == KafkaError.none else {
                if isRetriable(error) { return again(error) { [self] in end(current) } }
                return fail(current, "EndTxn", error)
            }
            history.record(current.id, current.partitions, current.commits ? .committed : .aborted)
            log("\(current.id) is \(current.commits ? "committed" : "aborted")")
            world.history.countOperation()
            if isVersion2 {
                producerID = message.producerID
                epoch = message.producerEpoch
                sequences = [:]
            }
            begin()
        }
    }
}
