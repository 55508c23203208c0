import KafkaText
import MartletClient
import ToolSupport

/// The partitions that `--topic` arguments select: all of a topic (`name`), or some (`name:0,1`).
struct TopicArguments {
    /// The partitions, sorted and deduplicated.
    private(set) var partitions: [TopicPartition] = []
    /// The topics given without a partition list that could not be described, with the reason.
    private(set) var failures: [(topic: String, error: Failure)] = []

    /// Resolves the arguments to partitions. Throws `Failure` for a malformed argument.
    static func partitions(
        _ arguments: [String], _ cluster: AdminSession
    ) throws -> TopicArguments {
        var found = TopicArguments()
        var whole: [String] = []
        for argument in arguments {
            if argument.contains(":") {
                found.partitions += try parse(argument)
            } else if !whole.containsBytes(of: argument) {
                whole.append(argument)
            }
        }
        let names = whole
        let topics = names.isEmpty ? [:] : try cluster.call { try await $0.describeTopics(names) }
        for (name, topic) in topics.sorted(by: { $0.key < $1.key }) {
            switch topic {
            case .success(let topic):
                found.partitions += topic.partitions.map {
                    TopicPartition(topic: name, partition: $0.partition)
                }
            case .failure(let error):
                found.failures.append((name, Failure("Topic '\(name)': \(error.cause)")))
            }
        }
        found.partitions = Set(found.partitions).sorted()
        return found
    }

    /// Returns the partitions, or throws the error of the first topic that could not be described.
    func get() throws(Failure) -> [TopicPartition] {
        if let failure = failures.first { throw failure.error }
        return partitions
    }

    private static func parse(_ argument: String) throws(Failure) -> [TopicPartition] {
        let halves = argument.listParts(separator: ":")
        guard halves.count == 2, !halves[0].isEmpty, !halves[1].isEmpty else {
            throw .usage(
                "Invalid topic arg '\(argument)', expected topic name and partitions")
        }
        var partitions: [TopicPartition] = []
        for text in halves[1].listParts() {
            guard let number = Int32(text), number >= 0 else {
                throw .usage("Invalid partition '\(text)' specified in topic arg '\(argument)'")
            }
            partitions.append(TopicPartition(topic: String(halves[0]), partition: number))
        }
        return partitions
    }
}
