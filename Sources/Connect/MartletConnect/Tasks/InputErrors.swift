import ClientCore
import MartletClient
import Synchronization

/// Shows in a task's status why its consumer cannot read, for as long as that lasts.
final class InputErrors: Sendable {
    private struct State {
        /// When each error last occurred.
        var errors: [String: ClientInstant] = [:]
        /// Since when the consumer has had an obstacle.
        var blockedSince: ClientInstant?
    }

    /// The time after which an error counts as gone. The consumer retries a denial every second.
    private static let errorLifetime = Duration.seconds(5)
    /// The time after which an obstacle is more than a rebalance or an election.
    private static let obstacleTime = Duration.seconds(30)
    /// The maximum number of errors in the status.
    private static let maxErrors = 5
    private static let subject = "its input"

    private let consumer: Consumer
    private let task: TaskContext
    private let state = Mutex(State())

    init(_ consumer: Consumer, _ task: TaskContext) {
        self.consumer = consumer
        self.task = task
    }

    /// Records an error of a poll that the consumer retries by itself.
    func add(_ error: ClientError) {
        state.withLock { $0.errors[error.description] = ClientLoop<ConsumerCore>.now }
    }

    /// Logs and counts the records that the consumer has missed.
    func reportResets() { for reset in consumer.takeResets() { task.report(reset) } }

    /// Updates the status. Call it about once a second.
    func update() {
        reportResets()
        let now = ClientLoop<ConsumerCore>.now
        let obstacle = consumer.obstacle
        let reasons = state.withLock { state -> [String] in
            state.errors = state.errors.filter { now - $0.value < Self.errorLifetime }
            state.blockedSince = obstacle == nil ? nil : state.blockedSince ?? now
            guard state.errors.isEmpty, let obstacle, let since = state.blockedSince,
                now - since >= Self.obstacleTime
            else { return state.errors.keys.sorted() }
            return [obstacle]
        }
        guard !reasons.isEmpty else { return task.reportRecovery(of: Self.subject) }
        task.reportError(reasons.prefix(Self.maxErrors).joined(separator: "; "), of: Self.subject)
    }
}

extension ClientError {
    /// Whether the same call may succeed once an outage has ended, or an operator has corrected an
    /// ACL or a credential in the cluster.
    var isTemporary: Bool {
        switch kafkaError {
        case .topicAuthorizationFailed, .groupAuthorizationFailed, .saslAuthenticationFailed: true
        default: isRetriable
        }
    }
}
