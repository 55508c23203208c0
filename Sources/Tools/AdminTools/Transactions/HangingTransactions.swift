import KafkaText
import MartletClient
import ToolSupport

/// `transactions find-hanging`: finds transactions that have been open in a partition for longer
/// than the maximum timeout, and that no coordinator will end there.
struct HangingTransactions {
    private let topic: String?
    private let partition: Int32?
    private let broker: BrokerID?
    private let maximumMinutes: Int64
    private let options: ParsedOptions

    init(_ options: ParsedOptions) throws(Failure) {
        self.options = options
        topic = options.value("--topic")
        partition = try options.integer("--partition", 0...Int32.max)
        let id: Int32? = try options.integer("--broker-id", 0...Int32.max)
        broker = id.map { BrokerID($0) }
        let minutes: Int32? = try options.integer("--max-transaction-timeout", 0...Int32.max)
        maximumMinutes = Int64(minutes ?? 15)
        guard topic != nil || broker != nil else {
            throw Failure(
                "The `find-hanging` command requires either --topic or --broker-id to limit the "
                    + "scope of the search")
        }
        guard partition == nil || topic != nil else {
            throw Failure("The --partition argument requires --topic to be provided")
        }
    }

    func run(_ cluster: AdminSession, _ console: Console) throws {
        let hanging = try HangingSearch(age: maximumMinutes * 60_000, broker: broker)
            .run(in: try partitions(cluster), cluster)
        let now = Clocks.wall
        let header = [
            "Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset",
            "LastTimestamp", "Duration(min)",
        ]
        let rows = hanging.map { found in
            [
                found.partition.topic, "\(found.partition.partition)",
                "\(found.producer.producerID)", "\(found.producer.epoch)",
                "\(found.producer.coordinatorEpoch)",
                "\(found.producer.transactionStart?.rawValue ?? -1)",
                "\(found.producer.lastTimestamp)",
                "\((now.saturatingDifference(found.producer.lastTimestamp)) / 60_000)",
            ]
        }
        let documents = hanging.map { found in
            JSONValue.members([
                "topic": .string(found.partition.topic),
                "partition": .integer(found.partition.partition),
                "producerId": .integer(found.producer.producerID.rawValue),
                "producerEpoch": .integer(found.producer.epoch),
                "coordinatorEpoch": .integerOrNull(found.producer.knownCoordinatorEpoch),
                "startOffset": .integerOrNull(found.producer.transactionStart?.rawValue),
                "lastTimestamp": .integer(found.producer.lastTimestamp),
            ])
        }
        TransactionReports.show(header, rows, documents, options, console)
    }

    private func partitions(_ cluster: AdminSession) throws -> [TopicPartition] {
        if let topic, let partition {
            return [TopicPartition(topic: topic, partition: partition)]
        }
        let names = topic.map { [$0] }
        let topics = try Failure.reporting("Failed to list topics") {
            try cluster.call { try await $0.describeTopics(names) }
        }
        return try topics.unwrapped { "Failed to describe topic \($0)" }.byPartition
            .filter { broker.map($0.value.replicas.contains) ?? true }.keys.sorted()
    }
}
