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

/// Exponential backoff that starts at 300 ms and doubles. Once that would exceed the maximum, each
/// delay is random between half the maximum and the maximum, so that tasks do not all retry at
/// once.
public struct RetryDelays: Sendable {
    private static let first: Int64 = 300
    private let longest: Int64
    private var next = first

    /// - Parameter longest: the maximum delay in milliseconds.
    public init(longest: Int64) { self.longest = max(1, longest) }

    /// Returns the delay before the next attempt, in milliseconds.
    public mutating func delay(using random: inout some RandomNumberGenerator) -> Int64 {
        guard next <= longest else {
            let shortest = (longest + 1) / 2
            return Int64.random(in: shortest...longest, using: &random)
        }
        defer { next *= 2 }
        return next
    }

    /// Resets the backoff to its initial delay after a success.
    public mutating func reset() { next = Self.first }
}
