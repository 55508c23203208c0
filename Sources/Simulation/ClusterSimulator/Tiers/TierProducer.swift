import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Writes batches of a constant size to partition 0 of a tiered topic until the faults end. It does
/// not retry, so it also works with unclean elections and deleted topics.
final class TierProducer {
    private let world: SimulatedWorld
    private let client: SimulatedClient
    private let topic: TierPlan.Topic
    private let key: PartitionKey
    private var number: UInt32 = 0
    /// The broker that is used until it fails a request, although it may have been deposed.
    private var leader: Int32?
    private var acknowledgedEnd: Int64 = 0
    /// The failed requests since the last acknowledgement, and all requests without a response.
    private var failed: Int64 = 0
    private var unanswered: Int64 = 0
    private(set) var isDone = false

    static let recordsPerBatch: Int64 = 2
    private static let batchBytes = batch(from: 0, timestamp: 0).count

    init(_ world: SimulatedWorld, _ topic: TierPlan.Topic) {
        self.world = world
        self.topic = topic
        key = PartitionKey(topic: topic.rawValue, partition: 0)
        client = SimulatedClient(world, "producer-\(topic)")
    }

    func start() {
        isDone = world.isHealed
        guard !isDone else { return }
        world.scheduler.after(world.draw(1...180) * 1_000_000) { [self] in send() }
    }

    private func send() {
        leader = leader ?? world.tierChecker?.partition(key)?.image.leader
        guard let node = leader, world.node(node) != nil else {
            leader = nil
            return start()
        }
        let first = number
        number += UInt32(Self.recordsPerBatch)
        if topic == .expiring { allowExpiry() }
        let records = Self.batch(from: first, timestamp: world.wallMs)
        let request = ProduceRequest(
            acks: -1, timeoutMs: 1000,
            topicData: [
                .init(name: key.topic, partitionData: [.init(index: 0, records: .bytes(records))])
            ])
        client.call(request, version: 12, to: .node(node)) { [self] response in
            let result = response?.message.responses.first?.partitionResponses.first
            if let result, result.errorCode == 0 {
                acknowledge(from: first, at: result.baseOffset)
            } else {
                leader = nil
                if result == nil { unanswered += 1 } else { failed += 1 }
            }
            start()
        }
    }

    private func acknowledge(from first: UInt32, at base: Int64) {
        world.history.countOperation()
        acknowledgedEnd = base + Self.recordsPerBatch
        failed = 0
        guard topic.keepsAcknowledgedRecords else { return }
        for delta in 0..<Self.recordsPerBatch {
            let id = RecordID(producer: 0, number: first + UInt32(delta))
            if let fault = world.history.acknowledge(id, at: base + delta, of: key) {
                world.violation(fault)
            }
        }
    }

    /// Records how far retention may move the log start offset because of the next batch.
    private func allowExpiry() {
        let maxEnd = acknowledgedEnd + (1 + failed + unanswered) * Self.recordsPerBatch
        if let bytes = world.options.tiers?.retentionBytes {
            let retained = Int64(bytes / Self.batchBytes) * Self.recordsPerBatch
            return world.history.mayDelete(before: maxEnd - retained, of: key)
        }
        let skewMs = world.options.skewMs > 0 ? world.options.maxSkewMs : 0
        world.scheduler.after((TierPlan.retentionMs - skewMs - 1) * 1_000_000) { [self] in
            world.history.mayDelete(before: maxEnd, of: key)
        }
    }

    /// Returns a batch whose records are numbered from `first`.
    static func batch(from first: UInt32, timestamp: Int64) -> [UInt8] {
        var builder = RecordBatchBuilder(.init())
        for number in first..<first + UInt32(recordsPerBatch) {
            let id = RecordID(producer: 0, number: number)
            builder.append(timestamp: timestamp, key: nil, value: id.bytes(padding: 30))
        }
        do throws(CompressionError) {
            return try builder.finish()
        } catch {
            preconditionFailure("cannot build an uncompressed batch: \(error)")
        }
    }
}

extension TierPlan.Topic {
    /// Whether an offset of the topic's name has one record for ever.
    var keepsAcknowledgedRecords: Bool { self != .unclean && self != .brief }
}
