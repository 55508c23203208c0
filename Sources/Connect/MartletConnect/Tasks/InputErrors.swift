import ClientCore
import MartletClient
import Synchronization

/// Shows in a task's status why its consumer cannot read, for as long as that lasts, and reports
/// the records that it has missed.
final class InputErrors: Sendable {
    private static let subject = "its input"

    private let consumer: Consumer
    private let task: TaskContext
    private let filter = Mutex(ReadErrorFilter())

    init(_ consumer: Consumer, _ task: TaskContext) {
        self.consumer = consumer
        self.task = task
    }

    /// Logs and counts the records that the consumer has missed.
    func reportResets() { for reset in consumer.takeResets() { task.report(reset) } }

    /// Updates the status. Call it about once a second.
    func update() {
        reportResets()
        // A sink may be started before its topics are created.
        let errors = consumer.readErrors.filter { $0.kafkaError != .unknownTopicOrPartition }
        let error = filter.withLock { $0.error(among: errors, now: ClientLoop<ConsumerCore>.now) }
        task.report(error?.description, of: Self.subject)
    }
}
