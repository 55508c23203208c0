import KafkaWire
import MartletClient
import NodeStatus

extension Admin {
    /// Returns the state of the cluster's recovery points, or `nil` if none of `brokers` reports
    /// it. It requires DESCRIBE_CONFIGS on the cluster.
    package func recoveryPoint(of brokers: [BrokerID]) async -> RecoveryPointStatus? {
        // Two brokers may report it while one takes over from the other.
        await statusEntries(RecoveryPointStatus.configKey, of: brokers).entries.values.joined()
            .compactMap(RecoveryPointStatus.init).min { $0.ageMs < $1.ageMs }
    }
}

extension RecoveryPointStatus {
    /// The time in ms that a point's uploads may take.
    private static let uploadAllowanceMs: Int64 = 300_000

    /// Whether the age exceeds two intervals and five minutes, as in the alert
    /// `KafkaRecoveryPointOld`. Points that are taken only on request are never overdue.
    package var isOverdue: Bool {
        intervalMs > 0 && ageMs > 2 * intervalMs + Self.uploadAllowanceMs
    }
}
