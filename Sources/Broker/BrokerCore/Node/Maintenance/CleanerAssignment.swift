import KafkaWire

/// The subset of logs assigned to one of several cleaners. Each log is assigned to exactly one, by
/// its name.
public struct CleanerAssignment: Sendable, Equatable {
    /// The zero-based index of the cleaner.
    public let index: Int
    /// The number of cleaners.
    public let count: Int

    /// All logs, for a single cleaner.
    public static let whole = CleanerAssignment(index: 0, of: 1)

    /// - Precondition: `index` is in `0..<count`.
    public init(index: Int, of count: Int) {
        precondition(
            (0..<count).contains(index),
            "the cleaner's index must be less than the number of cleaners")
        self.index = index
        self.count = count
    }

    /// Returns whether the log is assigned to this cleaner.
    public func contains(_ log: TopicPartition) -> Bool {
        // Adjacent partitions are assigned to different cleaners.
        let name = log.topic.utf8.reduce(UInt64(0)) { $0 &* 31 &+ UInt64($1) }
        return Int((name &+ UInt64(UInt32(bitPattern: log.partition))) % UInt64(count)) == index
    }
}
