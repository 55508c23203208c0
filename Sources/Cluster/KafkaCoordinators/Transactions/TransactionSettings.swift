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
    /// - Parameter version: The cluster's `transaction.version`.
    public init(version: Int16, _ configs: some ConfigValues) {
        self.version = version
        configs.read(.transactionMaxTimeoutMs, &maxTimeoutMs)
        configs.read(.transactionalIDExpirationMs, &idExpirationMs)
        configs.read(.transactionAbortTimedOutTransactionCleanupIntervalMs, &abortCheckMs)
        configs.read(.transactionRemoveExpiredTransactionCleanupIntervalMs, &expiryCheckMs)
        configs.read(.addPartitionsToTxnRetryBackoffMaxMs, &additionTimeoutMs)
        configs.read(.transactionPartitionVerificationEnable, &verifiesPartitions)
        configs.read(.transactionTwoPhaseCommitEnable, &allowsTwoPhaseCommit)
        configs.read(.requestTimeoutMs, &markerTimeoutMs)
    }
}
