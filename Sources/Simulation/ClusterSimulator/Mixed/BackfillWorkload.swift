import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Writes to a partition with the default retention time, and times the acknowledgements. Many
/// records are older than that time, but the first one is new, so no segment may expire.
final class BackfillWorkload {
    /// The topic for which `OffsetWorkload` commits offsets.
    static let key = PartitionKey(topic: "log", partition: 0)

    private let world: SimulatedWorld
    private let client: SimulatedClient
    /// The offset after the last acknowledged record.
    private(set) var end: Int64 = 0
    /// The number of consecutive writes that were acknowledged within `fastMs`.
    private(set) var fastWrites = 0

    private static let lateMs: Int64 = 8 * 86_400_000
    /// A third of a slow sync, and far above the latency of a healthy cluster.
    private static let fastMs: Int64 = 500

    init(_ world: SimulatedWorld) {
        self.world = world
        client = SimulatedClient(world, "backfill")
    }

    /// Creates the topic with this preferred leader, and starts to write.
    func start(leader: Int32) {
        let others = world.options.topology.brokers.filter { $0 != leader }
        let topic = CreateTopicsRequest.CreatableTopic(
            name: Self.key.topic, numPartitions: -1, replicationFactor: -1,
            assignments: [.init(partitionIndex: 0, brokerIDs: [leader] + others)],
            configs: [
                .init(name: "internal.segment.bytes", value: "\(world.options.segmentBytes)"),
                .init(name: "index.interval.bytes", value: "\(world.options.indexIntervalBytes)"),
            ])
        client.call(CreateTopicsRequest(topics: [topic], timeoutMs: 5000), version: 7) {
            [self] response in
            let error = response?.message.topics.first.flatMap {
                KafkaError(rawValue: $0.errorCode)
            }
            if error == KafkaError.none || error == .topicAlreadyExists { return write() }
            world.scheduler.after(200_000_000) { [self] in start(leader: leader) }
        }
    }

    /// Discards the writes so far from `fastWrites`.
    func resetTiming() { fastWrites = 0 }

    private func write() {
        guard !world.isHealed else { return }
        let isLate = end > 0 && world.chance(70)
        let data = ProduceRequest.PartitionProduceData(
            index: 0, records: .bytes(batch(at: world.wallMs - (isLate ? Self.lateMs : 0))))
        let request = ProduceRequest(
            acks: -1, timeoutMs: 5000,
            topicData: [.init(name: Self.key.topic, partitionData: [data])])
        let sentMs = world.wallMs
        client.call(request, version: 12, to: .leader(Self.key)) { [self] response in
            if let result = response?.message.responses.first?.partitionResponses.first,
                result.errorCode == 0
            {
                if result.baseOffset < end {
                    world.violation(
                        "\(Self.key): offset \(result.baseOffset) is acknowledged twice")
                }
                end = result.baseOffset + 1
                fastWrites = world.wallMs - sentMs < Self.fastMs ? fastWrites + 1 : 0
                world.history.countOperation()
            } else {
                resetTiming()
                client.forgetRoutes()
            }
            world.scheduler.after(world.draw(50...400) * 1_000_000) { [self] in write() }
        }
    }

    private func batch(at timestamp: Int64) -> [UInt8] {
        var builder = RecordBatchBuilder(.init())
        builder.append(timestamp: timestamp, key: nil, value: Array(repeating: 7, count: 100))
        do throws(CompressionError) {
            return try builder.finish()
        } catch {
            preconditionFailure("cannot build an uncompressed batch: \(error)")
        }
    }
}
