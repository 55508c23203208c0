extension BrokerConfigs {
    /// Keys of transactions and idempotent producers.
    static let transactions: [ConfigDefinition] = [
        implemented(
            "transaction.state.log.min.isr", .int, "2", .atLeast(1), .high, .readOnly,
            "Minimum number of in-sync replicas for a write to `__transaction_state`."),
        irrelevant(
            "transaction.state.log.load.buffer.size", .int, "5242880", .atLeast(1), .high,
            .readOnly,
            "Size in bytes of each read from `__transaction_state` when transactions are loaded."),
        implemented(
            "transaction.state.log.replication.factor", .short, "3", .atLeast(1), .high, .readOnly,
            "Replication factor of `__transaction_state`."),
        implemented(
            "transaction.state.log.num.partitions", .int, "50", .atLeast(1), .high, .readOnly,
            "Number of partitions of `__transaction_state`. Do not change it after deployment."),
        implemented(
            "transaction.state.log.segment.bytes", .int, "104857600", .atLeast(1), .high, .readOnly,
            "Segment size of `__transaction_state`, in bytes."),
        implemented(
            "transaction.partition.verification.enable", .boolean, "true", .any, .low, .clusterWide,
            "Verifies that a partition was added to the transaction before accepting "
                + "transactional records for it."),
        implemented(
            "producer.id.expiration.ms", .int, "86400000", .atLeast(1), .low, .clusterWide,
            "Milliseconds of inactivity after which a producer ID expires."),
        implemented(
            "producer.id.expiration.check.interval.ms", .int, "600000", .atLeast(1), .low,
            .readOnly,
            "Milliseconds between checks for expired producer IDs. Each retention check is one too."
        ).hidden,
        implemented(
            "transactional.id.expiration.ms", .int, "604800000", .atLeast(1), .high, .readOnly,
            "Milliseconds of inactivity after which a transactional ID expires."),
        implemented(
            "transaction.max.timeout.ms", .int, "900000", .atLeast(1), .high, .readOnly,
            "Maximum transaction timeout that a client may request, in milliseconds."),
        implemented(
            "transaction.abort.timed.out.transaction.cleanup.interval.ms", .int, "10000",
            .atLeast(1), .low, .readOnly,
            "Milliseconds between checks for timed-out transactions to abort."),
        implemented(
            "transaction.remove.expired.transaction.cleanup.interval.ms", .int, "3600000",
            .atLeast(1), .low, .readOnly,
            "Milliseconds between checks for expired transactional IDs."),
        implemented(
            "transaction.two.phase.commit.enable", .boolean, "false", .any, .low, .readOnly,
            "Allows two-phase commit with an external transaction coordinator (KIP-939)."),
        implemented(
            "add.partitions.to.txn.retry.backoff.max.ms", .int, "100", .atLeast(0), .high,
            .readOnly,
            "Maximum milliseconds that the broker retries adding a partition to a transaction."
        ),
        irrelevant(
            "add.partitions.to.txn.retry.backoff.ms", .int, "20", .atLeast(1), .high, .readOnly,
            "Milliseconds between the broker's attempts to add a partition to a transaction."),
    ]
}
