import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import PartitionCells

/// A leader's Fetch response, whose partitions a `ReplicaFetcher` processes in slices (ADR 92).
struct ReceivedFetch {
    /// The units of `WorkBudget` that one partition takes, with its append.
    private static let partitionCost = 4

    /// The sequence number of the request.
    let request: Int
    /// The bytes to which the ranges of the records refer.
    let body: [UInt8]
    private var topics: ArraySlice<FetchResponse.FetchableTopicResponse>
    /// The index of the next partition in the first of `topics`.
    private var index = 0

    init(_ response: FetchResponse, body: [UInt8], to request: Int) {
        self.request = request
        self.body = body
        topics = response.responses[...]
    }

    var isFinished: Bool { topics.isEmpty }

    /// Starts to load the memory of the partitions that follow the one that `next` has returned.
    func prefetch(_ cell: (ReplicaKey) -> PartitionCell?) {
        guard let topic = topics.first else { return }
        PartitionCell.prefetch(after: index - 1, below: topic.partitions.count, for: .append) {
            cell(ReplicaKey(topicID: topic.topicID, partition: topic.partitions[$0].partitionIndex))
        }
    }

    /// Returns the next partition, or `nil` if none is left or the budget is spent.
    mutating func next(_ budget: inout WorkBudget) -> (ReplicaKey, FetchResponse.PartitionData)? {
        while topics.first?.partitions.count == index {
            topics.removeFirst()
            index = 0
        }
        guard !budget.isSpent, let topic = topics.first else { return nil }
        budget.spend(Self.partitionCost)
        let data = topic.partitions[index]
        index += 1
        return (ReplicaKey(topicID: topic.topicID, partition: data.partitionIndex), data)
    }
}
