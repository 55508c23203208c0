extension BrokerConfigs {
    /// Keys of transactions and idempotent producers.
    static let transactions: [ConfigDefinition] = [
        define(
            "transaction.state.log.min.isr", .int, "2", .atLeast(1), .high, .readOnly,
            "Minimum number of in-sync replicas for a write to `__transaction_state`."),
        define(
            "transaction.state.log.load.buffer.size", .int, "5242880", .atLeast(1), .high,
            .readOnly,
            "Size in bytes of each read from `__transaction_state` when transactions are loaded."),
        define(
            "transaction.state.log.replication.factor", .short, "3", .atLeast(1), .high, .readOnly,
            "Replication factor of `__transaction_state`."),
        define(
            "transaction.state.log.num.partitions", .int, "50", .atLeast(1), .high, .readOnly,
            "Number of partitions of `__transaction_state`. Do not change it after deployment."),
        define(
            "transaction.state.log.segment.bytes", .int, "104857600", .atLeast(1), .high, .readOnly,
            "Segment size of `__transaction_state`, in bytes."),
        define(
            "transaction.partition.verification.enable", .boolean, "true", .any, .low, .clusterWide,
            "Verifies that a partition was added to the transaction before accepting "
                + "transactional records for it."),
        define(
            "producer.id.expiration.ms", .int, "86400000", .atLeast(1), .low, .clusterWide,
            "Milliseconds of inactivity after which a producer ID expires."),
        hidden(
            "producer.id.expiration.check.interval.ms", .int, "600000", .atLeast(1), .low,
            .readOnly,
            "Milliseconds between checks for expired producer IDs."),
        define(
            "transactional.id.expiration.ms", .int, "604800000", .atLeast(1), .high, .readOnly,
            "Milliseconds of inactivity after which a transactional ID expires."),
        define(
            "transaction.max.timeout.ms", .int, "900000", .atLeast(1), .high, .readOnly,
            "Maximum transaction timeout that a client may request, in milliseconds."),
        define(
            "transaction.abort.timed.out.transaction.cleanup.interval.ms", .int, "10000",
            .atLeast(1), .low, .readOnly,
            "Milliseconds between checks for timed-out transactions to abort."),
        define(
            "transaction.remove.expired.transaction.cleanup.interval.ms", .int, "3600000",
            .atLeast(1), .low, .readOnly,
            "Milliseconds between checks for expired transactional IDs."),
        define(
            "transaction.two.phase.commit.enable", .boolean, "false", .any, .low, .readOnly,
            "Allows two-phase commit with an external transaction coordinator (KIP-939)."),
        define(
            "add.partitions.to.txn.retry.backoff.max.ms", .int, "100", .atLeast(0), .high,
            .readOnly,
            "Maximum milliseconds that the broker retries adding a partition to a transaction."
        ),
        define(
            "add.partitions.to.txn.retry.backoff.ms", .int, "20", .atLeast(1), .high, .readOnly,
            "Milliseconds between the broker's attempts to add a partition to a transaction."),
    ]
}
