import KafkaProtocol
import MartletClient
import ToolSupport

/// Fetches the same offsets from all replicas of many partitions and compares them.
final class ReplicaVerification {
    struct Settings {
        var fetchBytes: Int32 = 1 << 20
        var waitMilliseconds: Int32 = 1000
    }

    /// The result of fetching once from every broker and comparing the replicas' batches.
    struct Round {
        var differences: [(partition: TopicPartition, difference: ReplicaComparison.Difference)] =
            []
        /// The partition whose comparison is furthest behind.
        var slowest: ReplicaComparison?
        /// Whether all partitions have been compared up to their first high watermarks.
        var isDone = true
    }

    private let cluster: AdminSession
    private let settings: Settings
    private let console: Console
    /// The brokers of each partition, as they were at the start.
    private let replicas: [TopicPartition: [BrokerID]]
    private var comparisons: [TopicPartition: ReplicaComparison] = [:]
    /// The brokers that did not respond, tracked so that each outage is reported once.
    private var away: Set<BrokerID> = []
    /// Whether the last round has advanced in a partition that has more records. An idle broker
    /// must then not delay the next one.
    private var isCatchingUp = false

    /// Looks up the offset that `start` denotes in each partition, where the comparison begins.
    init(
        _ cluster: AdminSession, _ replicas: [TopicPartition: [BrokerID]], from start: OffsetSpec,
        _ settings: Settings, _ console: Console
    ) throws {
        self.cluster = cluster
        self.settings = settings
        self.console = console
        self.replicas = replicas
        let partitions = Array(replicas.keys)
        var offsets = try cluster.offsets(start, of: partitions)
        // If no record has such a late timestamp, start at the log end.
        let rest = partitions.filter { offsets[$0] == nil }
        offsets.merge(try cluster.offsets(.latest, of: rest)) { $1 }
        for (partition, offset) in offsets {
            comparisons[partition] = ReplicaComparison(partition, from: offset.rawValue)
        }
    }

    /// How many partitions are compared.
    var count: Int { comparisons.count }

    /// Fetches once from every broker and compares the batches that all replicas have.
    func round() throws -> Round {
        var responses: [TopicPartition: [ReplicaComparison.Fetched]] = [:]
        for (broker, partitions) in byBroker() {
            do {
                try fetch(partitions, from: broker, &responses)
                away.remove(broker)
            } catch let error as ClientError where error.isTransient {
                if away.insert(broker).inserted {
                    console.error(
                        "\(error.cause) The broker's replicas will be compared when it is "
                            + "available again.")
                }
            }
        }
        var round = Round()
        isCatchingUp = false
        for partition in comparisons.keys.sorted() {
            guard var comparison = comparisons[partition] else { continue }
            let fetched = responses[partition] ?? []
            let isWhole = fetched.count == replicas[partition]?.count
            if isWhole {
                for difference in comparison.compare(fetched.sorted { $0.replica < $1.replica }) {
                    round.differences.append((partition, difference))
                }
                if comparison.lag > 0, comparison.offset != comparisons[partition]?.offset {
                    isCatchingUp = true
                }
                comparisons[partition] = comparison
            }
            if comparison.lag > round.slowest?.lag ?? -1 { round.slowest = comparison }
            if !comparison.hasCoveredFirstEnd { round.isDone = false }
        }
        return round
    }

    private func byBroker() -> [(broker: BrokerID, partitions: [TopicPartition])] {
        var groups: [BrokerID: [TopicPartition]] = [:]
        for (partition, brokers) in replicas {
            for broker in brokers { groups[broker, default: []].append(partition) }
        }
        return groups.sorted { $0.key < $1.key }.map { ($0.key, $0.value.sorted()) }
    }

    private func request(_ partitions: [TopicPartition]) -> FetchRequest {
        FetchRequest(
            // The replica ID for debugging consumers, which followers also serve.
            replicaID: SpecialReplicaID.debugging,
            maxWaitMs: isCatchingUp ? 0 : settings.waitMilliseconds, minBytes: 1,
            topics: partitions.grouped.map { topic, numbers in
                .init(
                    topic: topic,
                    partitions: numbers.map { number in
                        let id = TopicPartition(topic: topic, partition: number)
                        return .init(
                            partition: number, fetchOffset: comparisons[id]?.offset ?? 0,
                            partitionMaxBytes: settings.fetchBytes)
                    })
            })
    }

    private func fetch(
        _ partitions: [TopicPartition], from broker: BrokerID,
        _ responses: inout [TopicPartition: [ReplicaComparison.Fetched]]
    ) throws {
        let request = request(partitions)
        let wait = Duration.milliseconds(Int64(settings.waitMilliseconds))
        // Version 13 requires topic IDs instead of names.
        let response = try cluster.call {
            try await $0.send(request, to: .broker(broker), versions: 0...12, wait: wait)
        }
        if response.response.errorCode != 0 {
            throw ClientError.broker(KafkaError(code: response.response.errorCode), message: nil)
        }
        for topic in response.response.responses {
            for data in topic.partitions {
                let id = TopicPartition(topic: topic.topic, partition: data.partitionIndex)
                switch KafkaError(rawValue: data.errorCode) {
                case KafkaError.none?:
                    var range = 0..<0
                    if case .inFrame(let found) = data.records { range = found }
                    responses[id, default: []].append(
                        try .init(
                            replica: broker.rawValue, highWatermark: data.highWatermark,
                            frame: response.frame, range: range))
                case .offsetOutOfRange: try skip(id)
                case .corruptMessage:
                    throw Failure(
                        "The replica of \(id) on broker \(broker) is damaged at offset "
                            + "\(comparisons[id]?.offset ?? 0).",
                        remedy: "That broker's log names the file. See martlet scrub status.")
                // Retry in a later round: the leader may be moving, or the replica may not exist
                // yet.
                default: break
                }
            }
        }
    }

    /// Skips to the log start offset, because records were deleted before they could be compared.
    private func skip(_ partition: TopicPartition) throws {
        let found = try cluster.call { try await $0.listOffsets([partition: .earliest]) }
        if let offset = (try? found[partition]?.get())?.offset {
            comparisons[partition]?.skip(to: offset.rawValue)
        }
    }
}
