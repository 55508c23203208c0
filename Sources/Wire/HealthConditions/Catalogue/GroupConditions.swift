extension Condition {
    /// The conditions of consumer groups, share groups and transactions.
    static let groups: [Condition] = [
        Condition(
            "never-commits", .warning, "a group that consumes but never commits offsets",
            effect: "after a restart, its consumers fall back to auto.offset.reset and either "
                + "reprocess or skip records",
            remedy: "set enable.auto.commit=true, or commit offsets explicitly after processing",
            manual: "getting-started/consumer-groups.md", .advice),
        Condition(
            "lag-grows", .warning, "a group whose lag exceeds a minute and is growing",
            effect: "it falls further behind until retention deletes records that it has not "
                + "read",
            remedy: "start or add consumers; martlet consumer-groups --describe shows the "
                + "members and the partitions that lag",
            manual: "operations/monitoring.md#lag-in-seconds",
            .threshold(
                metric: "kafka_consumergroup_max_lag_seconds",
                alerts: [
                    Alert(
                        "KafkaConsumerLagGrows",
                        "max by (consumergroup) "
                            + "(kafka_consumergroup_max_lag_seconds"
                            + "{consumergroup!=\"martlet-tables\"}) "
                            + "> 300 and on (consumergroup) sum by (consumergroup) "
                            + "(deriv(kafka_consumergroup_lag_sum[10m])) > 0",
                        for: "10m",
                        summary: "The group {{ $labels.consumergroup }} is {{ $value | "
                            + "humanizeDuration }} behind")
                ])),
        Condition(
            "losing-records", .critical,
            "a group whose unread records will soon be deleted by retention",
            effect: "the group will miss these records",
            remedy: "extend the retention until the group has caught up",
            manual: "getting-started/consumer-groups.md", .advice),
        Condition(
            "offset-out-of-range", .warning, "a committed offset outside the log's range",
            effect: "the group resumes according to auto.offset.reset",
            remedy: "stop its consumers and reset the offset",
            manual: "getting-started/consumer-groups.md", .advice),
        Condition(
            "blocked-key", .warning,
            "a record that keeps holding up its key or its partition in a share group",
            effect: "later records are not delivered until it is finished",
            remedy: "inspect the record, and fix its consumer or skip the record (martlet "
                + "share-groups --skip-record)",
            manual: "guides/queues.md#skip-or-retry-one-record",
            .threshold(
                metric: "martlet_share_blocking_offset",
                alerts: [
                    Alert(
                        "KafkaQueueBlocked",
                        "max without (reason, limit) "
                            + "(martlet_share_blocking_offset{reason=~\"acquired|backoff\"}) == "
                            + "max without (reason, limit) (martlet_share_blocking_offset "
                            + "offset 5m)",
                        summary: "Offset {{ $value }} of {{ $labels.topic }} has held up a "
                            + "share group for five minutes")
                ])),
        Condition(
            "dead-letter-topic", .warning,
            "a share group whose dead-letter topic is missing or unusable",
            effect: "rejected records stay unfinished and hold up their partitions; Apache "
                + "Kafka drops them",
            remedy: "create or correct the topic, or remove it from the group's configs",
            manual: "guides/queues.md#dead-letters",
            .fault(
                events: ["dead-letters-failed"], metric: "martlet_share_pending_dead_letters",
                alerts: [
                    Alert(
                        "KafkaDeadLettersPending",
                        "martlet_share_pending_dead_letters > 0",
                        for: "5m",
                        summary: "{{ $value }} records of {{ $labels.topic }} wait for their "
                            + "dead-letter topic")
                ])),
        Condition(
            "delay-near-retention", .warning,
            "a share group whose delays and retries can take 80% of a topic's retention",
            effect: "retention can delete records before they are delivered",
            remedy: "raise the topic's retention.ms, or shorten the delays",
            manual: "guides/queues.md#delays", .advice),
        Condition(
            "hanging-transaction", .critical,
            "an open transaction that no coordinator will complete",
            effect: "consumers with isolation.level=read_committed and compaction cannot "
                + "advance past that offset",
            remedy: "abort the transaction",
            manual: "reference/cli.md", .advice),
    ]
}
