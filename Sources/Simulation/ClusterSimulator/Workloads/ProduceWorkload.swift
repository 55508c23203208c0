import KafkaProtocol
import KafkaRecords
import KafkaWire

/// An idempotent producer with `acks=all` and five requests in flight that retries until
/// acknowledged.
///
/// Each record must then be in the log exactly once, in creation order (KIP-98).
final class ProduceWorkload {
    private struct Batch {
        /// The batch's index among the partition's batches.
        var place: Int
        var sequence: Int32
        var ids: [RecordID]
        var isSent = false
        /// The number of times the batch has been sent without a known outcome.
        var attempts = 0
    }
    private let world: SimulatedWorld
    private let client: SimulatedClient
    private let number: UInt16
    private let topic: String
    /// The number of batches to create, and the number created so far.
    private var target: Int
    private var made = 0
    /// The number of first batches that are created without a pause.
    private let burst: Int
    /// The earliest time at which the next batch may be created.
    private var nextMake: Int64 = 0
    private var isPausing = false
    private var producerID: Int64 = -1
    private var epoch: Int16 = -1
    private var counters: [Int32: UInt32] = [:]
    private var batches: [Int32: Int] = [:]
    /// Unresolved batches by partition, oldest first.
    private var queues: [Int32: [Batch]] = [:]
    /// The end offset of each acknowledged batch, by partition and sequence.
    private var ends: [Int32: [Int32: Int64]] = [:]
    /// Whether a produce request has failed. If so, nothing is sent until all in-flight requests
    /// have completed.
    private var isRecovering = false
    private var isWaiting = false

    private static let maxInFlight = 5
    private static let maxWaiting = 20

    init(_ world: SimulatedWorld, number: UInt16, topic: String, batches: Int, burst: Int = 0) {
        self.world = world
        self.number = number
        self.topic = topic
        self.target = batches
        self.burst = burst
        client = SimulatedClient(world, "producer-\(number)")
    }

    /// Whether all batches have been acknowledged.
    var isDone: Bool { made >= target && queues.values.allSatisfy(\.isEmpty) }
    var state: String {
        "producer \(number): \(made) of \(target) created, unresolved "
            + "\(queues.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value.count)" }), in "
            + "flight \(client.inFlight), id \(producerID)"
    }

    /// Returns the offset below which no record can be resent.
    ///
    /// Deleting records above it may cause duplicates: a replica that starts after them never
    /// learns their producer's state, as in Apache Kafka.
    func settledOffset(of partition: Int32) -> Int64 {
        guard let oldest = queues[partition]?.first else { return .max }
        return ends[partition]?.filter { $0.key < oldest.sequence }.map(\.value).max() ?? 0
    }

    func start() {
        client.call(
            InitProducerIDRequest(transactionalID: nil, transactionTimeoutMs: 60_000), version: 4
        ) {
            [self] response in
            guard let message = response?.message, message.errorCode == 0 else {
                return again { [self] in start() }
            }
            producerID = message.producerID
            world.trace.record(
                world.scheduler.now, "producer \(number) got producer id \(producerID)")
            epoch = message.producerEpoch
            pump()
        }
    }

    /// Creates no further batch.
    func finish() { target = made }

    private func again(_ action: @escaping () -> Void) {
        world.scheduler.after(world.draw(20...400) * 1_000_000, action)
    }

    private func pump() {
        guard !isRecovering else { return }
        while client.inFlight < Self.maxInFlight {
            if let (partition, index) = unsent() {
                send(partition, index)
            } else if made < target, queues.values.reduce(0, { $0 + $1.count }) < Self.maxWaiting {
                guard world.scheduler.now >= nextMake else { return pause() }
                make()
                if made >= burst { nextMake = world.scheduler.now + world.pause(of: target) }
            } else {
                return
            }
        }
    }

    /// Resumes sending when the next batch may be created.
    private func pause() {
        guard !isPausing else { return }
        isPausing = true
        world.scheduler.at(nextMake) { [self] in
            isPausing = false
            pump()
        }
    }

    /// Returns the next batch to send. While a partition's oldest batch is being retried, no later
    /// one is sent, because a broker deduplicates only the last five batches. The same holds for
    /// the very first batch: a broker that rejects it may accept the next as the first. A later
    /// batch may have been acknowledged on another connection, so the limit applies to the distance
    /// from the oldest batch.
    private func unsent() -> (Int32, Int)? {
        for (partition, queue) in queues.sorted(by: { $0.key < $1.key }) {
            if let first = queue.first, first.sequence == 0, first.isSent { continue }
            if let first = queue.first, first.attempts > 0 {
                if !first.isSent { return (partition, 0) }
                if first.attempts > 1 { continue }
            }
            if let index = queue.firstIndex(where: { !$0.isSent }),
                queue[index].place - queue[0].place < Self.maxInFlight
            {
                return (partition, index)
            }
        }
        return nil
    }

    private func make() {
        let partition = Int32(world.draw(0...Int64(world.options.partitions - 1)))
        let count = Int(world.draw(1...Int64(world.options.recordsPerBatch)))
        let first = counters[partition] ?? 0
        let ids = (0..<count).map { RecordID(producer: number, number: first + UInt32($0)) }
        counters[partition] = first + UInt32(count)
        queues[partition, default: []].append(
            Batch(place: batches[partition] ?? 0, sequence: Int32(first), ids: ids))
        batches[partition, default: 0] += 1
        made += 1
    }

    private func send(_ partition: Int32, _ index: Int) {
        queues[partition]?[index].isSent = true
        queues[partition]?[index].attempts += 1
        guard let batch = queues[partition]?[index] else { return }
        let request = ProduceRequest(
            acks: -1, timeoutMs: 5000,
            topicData: [
                .init(
                    name: topic,
                    partitionData: [.init(index: partition, records: .bytes(encode(batch)))])
            ])
        let key = PartitionKey(topic: topic, partition: partition)
        client.call(request, version: 12, to: .leader(key)) { [self] response in
            let result = response?.message.responses.first?.partitionResponses.first
            if let result { client.heard(of: result.currentLeader.leaderEpoch, of: key) }
            resolve(partition, batch.sequence, result)
        }
    }

    private func encode(_ batch: Batch) -> [UInt8] {
        var builder = RecordBatchBuilder(
            .init(
                producerID: ProducerID(producerID), producerEpoch: epoch,
                baseSequence: batch.sequence))
        for id in batch.ids {
            builder.append(
                timestamp: world.wallMs, key: nil,
                value: id.bytes(padding: Int(id.number % 97)))
        }
        do throws(CompressionError) {
            return try builder.finish()
        } catch {
            preconditionFailure("cannot build an uncompressed batch: \(error)")
        }
    }

    private func resolve(
        _ partition: Int32, _ sequence: Int32,
        _ result: ProduceResponse.PartitionProduceResponse?
    ) {
        guard let index = queues[partition]?.firstIndex(where: { $0.sequence == sequence }) else {
            return world.violation(
                "producer \(number): received two responses for sequence \(sequence)")
        }
        let key = PartitionKey(topic: topic, partition: partition)
        let error = result.map { KafkaError(rawValue: $0.errorCode) ?? .unknownServerError }
        world.trace.record(
            world.scheduler.now,
            "producer \(number) to \(key), sequence \(sequence): "
                + "\(error?.name ?? "-") at \(result?.baseOffset ?? -1)")
        switch error {
        case KafkaError.none?:
            let batch = queues[partition]?.remove(at: index)
            acknowledge(batch?.ids ?? [], at: result?.baseOffset ?? -1, key)
            if let batch, let result {
                ends[partition, default: [:]][sequence] =
                    result.baseOffset + Int64(batch.ids.count)
            }
        case .duplicateSequenceNumber?:
            let batch = queues[partition]?.remove(at: index)
            for id in batch?.ids ?? [] { world.history.acknowledgeSomewhere(id, of: key) }
            world.history.countOperation()
        case .outOfOrderSequenceNumber? where index > 0: recover(partition, index)
        case nil, .notLeaderOrFollower?, .unknownTopicOrPartition?, .requestTimedOut?,
            .kafkaStorageError?, .notEnoughReplicas?, .notEnoughReplicasAfterAppend?,
            .leaderNotAvailable?:
            recover(partition, index)
        case let error?:
            world.violation(
                "\(key): producer \(number), sequence \(sequence): \(error.name), "
                    + (result?.errorMessage ?? "")
            )
            recover(partition, index)
        }
        if isRecovering && client.inFlight == 0 { resend() }
        pump()
    }

    private func acknowledge(_ ids: [RecordID], at base: Int64, _ key: PartitionKey) {
        world.history.countOperation()
        for (delta, id) in ids.enumerated() {
            let offset = base + Int64(delta)
            if let fault = world.history.acknowledge(id, at: offset, of: key) {
                world.violation(fault)
            }
        }
    }

    private func recover(_ partition: Int32, _ index: Int) {
        queues[partition]?[index].isSent = false
        isRecovering = true
        client.forgetRoutes()
    }

    /// Resends all unresolved batches in order.
    private func resend() {
        guard !isWaiting else { return }
        isWaiting = true
        again { [self] in
            isWaiting = false
            isRecovering = false
            for partition in queues.keys {
                for index in queues[partition]?.indices ?? 0..<0 {
                    queues[partition]?[index].isSent = false
                }
            }
            pump()
        }
    }
}
