import KafkaText
import Logging

/// `event.processing.failure.handling.mode`: the handling of a row that cannot be converted to a
/// record. `ignore` is Debezium's former name of `skip`.
enum EventFailures: String, CaseIterable, Sendable {
    case fail, warn, skip, ignore

    /// Returns the result of a conversion, or nil if it throws `DataError` and the event is
    /// skipped.
    ///
    /// - Parameter event: describes the event for the warning.
    func converting<Value>(
        _ event: @autoclosure () -> String, _ log: Logger, _ convert: () throws -> Value
    ) throws -> Value? {
        do { return try convert() } catch let error as DataError where self != .fail {
            if self == .warn { log.warning("skipping \(event()): \(error)") }
            return nil
        }
    }
}
