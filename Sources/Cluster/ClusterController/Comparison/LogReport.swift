import KafkaProtocol
import KafkaWire

/// A broker's description of its replica of a leaderless partition (ADR 57).
package struct LogReport: Equatable, Sendable {
    /// The broker's knowledge of the log's past.
    package struct Condition: OptionSet, Sendable {
        package let rawValue: Int32
        package init(rawValue: Int32) { self.rawValue = rawValue }

        /// The replica has not been in sync since the broker registered.
        package static let restarted = Condition(rawValue: 1)
        /// At startup, the log was missing or may have lost synced records from its end.
        package static let shortened = Condition(rawValue: 2)
        /// Some records below the log end cannot be read.
        package static let damaged = Condition(rawValue: 4)
        /// None of the broker's logs on which an election may rely is `shortened`.
        package static let brokerIntact = Condition(rawValue: 8)
    }

    /// A leader epoch, and the offset of its first record.
    package struct Epoch: Equatable, Sendable {
        let epoch: Int32
        let start: Int64

        package init(_ epoch: Int32, start: Int64) {
            self.epoch = epoch
            self.start = start
        }
    }

    /// The maximum number of leader epochs in a report.
    package static let maxEpochs = 16
    /// The `leaderRecoveryState` that marks a report in AlterPartition. It is not a valid state, so
    /// a controller that does not know reports rejects it.
    private static let marker: Int8 = 76

    /// The leader epoch in which the partition has no leader, so that the log cannot change.
    let leaderEpoch: Int32
    let end: Int64
    let highWatermark: Int64
    /// The latest leader epochs that have records, oldest first.
    let epochs: [Epoch]
    let condition: Condition

    /// Creates a report from the log's leader epochs, oldest first.
    package init(
        leaderEpoch: Int32, end: Int64, highWatermark: Int64, epochs: [Epoch], condition: Condition
    ) {
        self.leaderEpoch = leaderEpoch
        self.end = end
        self.highWatermark = min(highWatermark, end)
        self.epochs = Array(epochs.filter { $0.start < end }.suffix(Self.maxEpochs))
        self.condition = condition
    }

    /// Decodes a report, or returns `nil` if `data` is not one.
    package init?(_ data: AlterPartitionRequest.PartitionData) {
        let pairs = data.newIsrWithEpochs
        guard data.leaderRecoveryState == Self.marker, 2...Self.maxEpochs + 2 ~= pairs.count
        else { return nil }
        self.init(
            leaderEpoch: data.leaderEpoch, end: pairs[0].brokerEpoch,
            highWatermark: pairs[1].brokerEpoch,
            epochs: pairs.dropFirst(2).map { Epoch($0.brokerID, start: $0.brokerEpoch) },
            condition: Condition(rawValue: pairs[0].brokerID))
    }

    /// Returns the report as an entry of AlterPartition, version 3.
    package func encoded(partition: Int32) -> AlterPartitionRequest.PartitionData {
        let head: [(Int32, Int64)] = [(condition.rawValue, end), (0, highWatermark)]
        let pairs = head + epochs.map { ($0.epoch, $0.start) }
        return .init(
            partitionIndex: partition, leaderEpoch: leaderEpoch,
            newIsrWithEpochs: pairs.map { .init(brokerID: $0.0, brokerEpoch: $0.1) },
            leaderRecoveryState: Self.marker, partitionEpoch: -1)
    }

    /// The leader epoch of the last record; -1 if the log has no records.
    var lastEpoch: Int32 { epochs.last?.epoch ?? -1 }

    /// Returns whether this log equals `other` or continues it. Two logs with the same leader epoch
    /// at an offset are equal up to it.
    package func extends(_ other: LogReport) -> Bool {
        guard end >= other.end else { return false }
        if !other.epochs.isEmpty, let shared = epochs.last(where: { $0.start < other.end }) {
            return shared.epoch == other.lastEpoch
        }
        return highWatermark >= other.end && isNotOlder(than: other)
    }

    /// Returns whether this log shows that `other` lacks committed records.
    package func refutes(_ other: LogReport) -> Bool {
        highWatermark > other.end && isNotOlder(than: other)
    }

    private func isNotOlder(than other: LogReport) -> Bool {
        epochs.isEmpty || lastEpoch >= other.lastEpoch
    }
}

extension AlterPartitionRequest {
    /// Whether the request carries log reports instead of ISR changes.
    package var hasLogReports: Bool {
        topics.first?.partitions.first.flatMap(LogReport.init) != nil
    }
}
