package import KafkaWire

/// The stage at which a record failed. Raw values are Kafka's names in dead letter headers.
public enum RecordStage: String, Sendable {
    case transformation = "TRANSFORMATION"
    case keyConverter = "KEY_CONVERTER"
    case valueConverter = "VALUE_CONVERTER"
    case headerConverter = "HEADER_CONVERTER"
    case write = "TASK_PUT"
    case produce = "KAFKA_PRODUCE"
}

/// A record that could not be converted, transformed or written.
public struct RecordFailure: Error, Sendable, Equatable, CustomStringConvertible {
    public let stage: RecordStage
    /// The Java class name of the component that failed.
    public let className: String
    /// The name of the equivalent Java exception.
    public let exceptionName: String
    public let message: String

    public init(
        _ stage: RecordStage, _ className: String, exception: String, _ message: String
    ) {
        self.stage = stage
        self.className = className
        exceptionName = exception
        self.message = message
    }

    /// Stage, class and cause in one line.
    public var description: String { "\(stage.rawValue) by \(className): \(message)" }
}

/// A connector's error handling settings, `errors.*`.
public struct ErrorSettings: Sendable, Equatable {
    /// Whether failed records are skipped (`errors.tolerance=all`). Otherwise the first one fails
    /// the task.
    public var toleratesErrors = false
    /// The maximum backoff between attempts, in milliseconds.
    public var maxDelay: Int64 = 60_000
    /// Whether tolerated failures are logged.
    public var logsFailures = false
    /// Whether the log entry for a skipped record includes its location, such as its topic,
    /// partition and offset (`errors.log.include.messages`).
    public var logsRecords = false

    public init() {}
}

extension Backoff {
    /// Returns the backoff of Connect's retries, in milliseconds.
    package static func connect(longest: Int64) -> Backoff {
        Backoff(first: 300, longest: max(1, longest))
    }
}
