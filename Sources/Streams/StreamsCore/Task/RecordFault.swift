import ClientCore
import KafkaRecords
public import KafkaWire

/// A record that could not be processed.
public struct RecordFault: Sendable, Equatable, CustomStringConvertible {
    public let partition: TopicPartition
    public let offset: Offset
    public let cause: SkipCause
    /// The error from the format or the step.
    public let reason: String

    public var description: String {
        "\(partition) at offset \(offset): \(cause.rawValue): \(reason)"
    }

    /// Returns the dead letter: the original record with headers that describe the error.
    func letter(_ record: ConsumerRecord, to topic: String) -> ProducerRecord {
        let notes = [
            ("streams.error", description), ("streams.topic", partition.topic),
            ("streams.partition", "\(partition.partition)"), ("streams.offset", "\(offset)"),
        ]
        return ProducerRecord(
            topic: topic, key: record.key, value: record.value,
            headers: record.headers + notes.map { RecordHeader(key: $0, value: Array($1.utf8)) },
            timestamp: max(0, record.timestamp))
    }
}

/// The action to take for a record that cannot be processed.
public enum FaultDecision: Sendable, Equatable {
    /// Stops the application. After a restart, it processes this record again.
    case stop
    /// Skips and counts the record.
    case skip
    /// Skips and counts the record, and writes it to this dead letter topic.
    case send(to: String)
}

/// Decides how to handle records that cannot be processed.
public protocol FaultRule: Sendable {
    func decide(_ fault: RecordFault) -> FaultDecision
}

extension FaultDecision: FaultRule {
    public func decide(_ fault: RecordFault) -> FaultDecision { self }
}

/// A task stopped because of a record that it could not process.
public struct TaskFailure: Error, Equatable, CustomStringConvertible {
    public let fault: RecordFault
    public var description: String {
        "\(fault); fix the record's producer or the topology, or set a fault rule that skips "
            + "such records"
    }
}
