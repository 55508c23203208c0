import KafkaWire
import MartletClient
import NodeStatus

extension Admin {
    /// The status of tiered partitions, and the errors of the brokers that could not be queried.
    package typealias TierStatuses = (
        statuses: [TopicPartition: PartitionTierStatus], errors: [BrokerID: ClientError]
    )

    /// Returns the status of the tiered partitions that `brokers` lead, without the topics that the
    /// user may not describe.
    package func tierStatus(of brokers: [BrokerID]) async -> TierStatuses {
        let (statuses, errors) = await status(.tiers, of: brokers)
        let all = statuses.values.joined().map { ($0.partition, $0) }
        return (Dictionary(all, uniquingKeysWith: { $1 }), errors)
    }

    /// Returns the bytes that a new replica would copy, for the tiered partitions that `brokers`
    /// lead. Other partitions, and those of a broker that cannot be queried, count as copied whole.
    package func tailBytes(of brokers: [BrokerID]) async -> [TopicPartition: Int64] {
        await tierStatus(of: brokers).statuses.mapValues(\.copyBytes)
    }

    /// Returns the state of the cluster's recovery points, or `nil` if none of `brokers` reports
    /// it, and the errors of the brokers that could not be queried.
    package func recoveryPoint(
        of brokers: [BrokerID]
    ) async -> (status: RecoveryPointStatus?, errors: [BrokerID: ClientError]) {
        let (statuses, errors) = await status(.recoveryPoint, of: brokers)
        // Two brokers may report it while one takes over from the other.
        return (statuses.values.min { $0.ageMs < $1.ageMs }, errors)
    }

    /// Returns the scrubbers and repairs of `brokers`. The findings of topics that the user may not
    /// describe are only counted.
    package func scrubStatus(of brokers: [BrokerID]) async -> BrokerStatuses<ScrubStatus> {
        await status(.scrub, of: brokers)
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
