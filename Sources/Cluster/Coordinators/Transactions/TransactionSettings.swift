import KafkaConfig

/// The settings of the transaction coordinator.
public struct TransactionSettings: Equatable, Sendable {
    /// `transaction.version` of the cluster: 0, 1 (flexible records) or 2 (KIP-890).
    public var version: Int16 = 2
    /// `transaction.max.timeout.ms`
    public var maxTimeoutMs: Int32 = 900_000
    /// `transactional.id.expiration.ms`
    public var idExpirationMs: Int64 = 604_800_000
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`
    public var abortCheckMs: Int64 = 10_000
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`
    public var expiryCheckMs: Int64 = 3_600_000
    /// `add.partitions.to.txn.retry.backoff.max.ms`: the maximum time that a produce request waits
    /// for the previous transaction to complete.
    public var additionTimeoutMs: Int64 = 100
    /// `transaction.partition.verification.enable`
    public var verifiesPartitions = true
    /// `transaction.two.phase.commit.enable`
    public var allowsTwoPhaseCommit = false
    /// `request.timeout.ms`: the maximum time to wait for a marker to be replicated.
    public var markerTimeoutMs: Int64 = 30_000
    /// The backoff before retrying failed markers, such as those for a partition without a leader.
    public static let markerRetryMs: Int64 = 100
    /// The maximum number of tombstones in one batch.
    static let tombstonesPerBatch = 1000

    /// Creates settings with Kafka's defaults.
    public init() {}

    /// Reads the settings from the broker's configs.
    ///
    /// - Parameters:
    ///   - version: The cluster's `transaction.version`.
    ///   - config: Returns the value of a broker config key.
    public init(version: Int16, _ config: (String) -> ConfigValue?) {
        self.version = version
        func read<Value: FixedWidthInteger>(_ key: String, _ value: inout Value) {
            if let given = config(key)?.number { value = Value(clamping: given) }
        }
        func read(_ key: String, _ value: inout Bool) {
            if case .boolean(let given) = config(key) { value = given }
        }
        read("transaction.max.timeout.ms", &maxTimeoutMs)
        read("transactional.id.expiration.ms", &idExpirationMs)
        read("transaction.abort.timed.out.transaction.cleanup.interval.ms", &abortCheckMs)
        read("transaction.remove.expired.transaction.cleanup.interval.ms", &expiryCheckMs)
        read("add.partitions.to.txn.retry.backoff.max.ms", &additionTimeoutMs)
        read("transaction.partition.verification.enable", &verifiesPartitions)
        read("transaction.two.phase.commit.enable", &allowsTwoPhaseCommit)
        read("request.timeout.ms", &markerTimeoutMs)
    }
}
