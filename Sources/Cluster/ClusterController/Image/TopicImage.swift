import KafkaProtocol
import KafkaWire

/// One topic with its partitions.
public struct TopicImage: Equatable, Sendable {
    public let name: String
    public let id: KafkaUUID
    /// The partitions in ascending order. A complete topic has 0, 1, 2, … without gaps.
    public private(set) var partitions: [PartitionImage] = []

    init(name: String, id: KafkaUUID) {
        self.name = name
        self.id = id
    }

    /// Returns the index of a partition in `partitions`, or `nil` if it does not exist.
    private func index(of partition: Int32) -> Int? {
        let index = Int(partition)
        // Try the partition number as the array index first. That is correct unless the numbers
        // have gaps, which they never have after a complete batch.
        if partitions.indices.contains(index), partitions[index].id == partition { return index }
        return partitions.firstIndex { $0.id == partition }
    }

    /// The partition with this number, or `nil`.
    public subscript(partition: Int32) -> PartitionImage? {
        index(of: partition).map { partitions[$0] }
    }

    /// Adds a partition, or replaces the one with its number.
    mutating func put(_ partition: PartitionImage) {
        if let last = partitions.last, last.id >= partition.id {
            if let index = index(of: partition.id) {
                partitions[index] = partition
            } else {
                let position = partitions.firstIndex { $0.id > partition.id } ?? partitions.endIndex
                partitions.insert(partition, at: position)
            }
        } else {
            partitions.append(partition)
        }
    }

    mutating func apply(_ change: PartitionChangeRecord) throws(ReplayError) {
        guard let index = index(of: change.partitionID) else {
            throw .inconsistent(
                "cannot change partition \(change.partitionID) of topic \(name), which does not "
                    + "exist")
        }
        try partitions[index].apply(change)
    }

    /// Clears the ELR of every partition.
    ///
    /// - Returns: The partitions that changed.
    mutating func clearEligibleLeaders() -> [Int32] {
        var cleared: [Int32] = []
        for index in partitions.indices where partitions[index].clearEligibleLeaders() {
            cleared.append(partitions[index].id)
        }
        return cleared
    }
}
