import ClientCore
import KafkaRecords
public import KafkaWire

/// A record that could not be processed.
public struct RecordFault: Sendable, Equatable, CustomStringConvertible {
    /// The record's partition or, for a timer, the first input partition of its task.
    public let partition: TopicPartition
    /// The record's offset; -1 for a timer.
    public let offset: Offset
    public let cause: SkipCause
    /// The error from the format or the step.
    public let reason: String

    public var description: String {
        let position = offset.rawValue < 0 ? "in a timer" : "at offset \(offset)"
        return "\(partition) \(position): \(cause.rawValue): \(reason)"
    }

    /// Returns the dead letter: the original record with headers that describe the error. If
    /// the record is no longer available, the letter has only these headers and the time `now`.
    func letter(_ record: ConsumerRecord?, to topic: String, now: Int64) -> ProducerRecord {
        let notes = [
            ("streams.error", description), ("streams.topic", partition.topic),
            ("streams.partition", "\(partition.partition)"), ("streams.offset", "\(offset)"),
        ]
        return ProducerRecord(
            topic: topic, key: record?.key, value: record?.value,
            headers: (record?.headers ?? [])
                + notes.map { RecordHeader(key: $0, value: Array($1.utf8)) },
            timestamp: max(0, record?.timestamp ?? now))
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

extension FaultRule where Self == FaultDecision {
    /// Stops the application at the first record that cannot be processed.
    @_disfavoredOverload public static var stop: FaultDecision { FaultDecision.stop }
    /// Skips and counts the records that cannot be processed.
    @_disfavoredOverload public static var skip: FaultDecision { FaultDecision.skip }

    /// Skips and counts the records that cannot be processed, and writes them to a dead letter
    /// topic.
    @_disfavoredOverload public static func send(to topic: String) -> FaultDecision {
        FaultDecision.send(to: topic)
    }
}

/// A task stopped because of a record that it could not process.
public struct TaskFailure: Error, Equatable, CustomStringConvertible {
    public let fault: RecordFault
    public var description: String {
        "\(fault); fix the record's producer or the topology, or set a fault rule that skips "
            + "such records"
    }
}

extension TaskContext {
    /// Applies the fault rule to an error that a step threw for the current record.
    ///
    /// - Throws: `TaskFailure` if the rule stops the task.
    @usableFromInline func handle(_ error: any Error) throws {
        guard let partition = origin.source?.partition ?? queues.first?.partition else {
            throw error
        }
        // A step that delayed the record has not kept its bytes.
        let record = currentRecord.flatMap {
            $0.offset.rawValue == origin.offset && $0.topic == partition.topic ? $0 : nil
        }
        try handle(
            error, error is ResultTooLarge ? .unsendable : .failed, in: partition,
            at: Offset(origin.offset), record)
    }

    /// Applies the fault rule to an error at a position of the input.
    func handle(
        _ error: any Error, _ cause: SkipCause, in partition: TopicPartition, at offset: Offset,
        _ record: ConsumerRecord?
    ) throws {
        if error is TaskFailure || error is FormatPending { throw error }
        let fault = RecordFault(
            partition: partition, offset: offset, cause: cause,
            reason: readableDescription(of: error))
        switch faults.decide(fault) {
        case .stop: throw TaskFailure(fault: fault)
        case .skip: skip(cause)
        case .send(let topic):
            skip(cause)
            send(fault.letter(record, to: topic, now: timeOfDay))
        }
    }
}
