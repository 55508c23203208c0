extension Condition {
    /// The conditions of log directories.
    static let disks: [Condition] = [
        Condition(
            "directory-failed", .critical, "a log directory that has failed",
            effect: "its replicas are offline until the broker is restarted",
            remedy: "see the reason in the broker's log. Mount or repair the disk, and restart "
                + "the broker. A new disk loses the partitions that have no other replica",
            manual: "operations/running-a-cluster.md#replacing-a-disk-or-a-node",
            .fault(
                events: ["directory-failed"],
                metric: "kafka_log_logmanager_offlinelogdirectorycount",
                alerts: [
                    Alert(
                        "KafkaLogDirectoryFailed",
                        "sum by (instance) (kafka_log_logmanager_offlinelogdirectorycount) > 0",
                        summary: "{{ $value }} log directories of {{ $labels.instance }} have "
                            + "failed")
                ])),
        Condition(
            "disk-full", .critical, "a log directory that rejects writes for lack of space",
            effect: "the partitions that it cannot hand over reject produce requests",
            remedy: "lower the retention, delete records or topics, or enlarge the disk, but do "
                + "not remove segment files; writes then resume without a restart",
            manual: "operations/full-disks.md#freeing-space",
            .fault(
                events: ["disk-full"], metric: "martlet_log_directory_full",
                alerts: [
                    Alert(
                        "KafkaDiskFull", in: .selfHealing,
                        "martlet_log_directory_full > 0",
                        summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} rejects "
                            + "produce requests")
                ])),
        Condition(
            "disk-nearly-full", .critical,
            "a log directory whose disk has less than 10% free space",
            effect: "when the disk is full, the log directory accepts no more records",
            remedy: "reduce the retention of large topics, or move replicas (martlet rebalance)",
            manual: "operations/full-disks.md#freeing-space",
            .threshold(
                metric: "martlet_log_directory_free_bytes",
                alerts: [
                    Alert(
                        "KafkaDiskNearlyFull",
                        "martlet_log_directory_free_bytes / martlet_log_directory_size_bytes < "
                            + "0.1",
                        for: "5m",
                        summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} is {{ "
                            + "$value | humanizePercentage }} free")
                ])),
        Condition(
            "disk-slow", .warning, "a log directory whose syncs stay slow",
            effect: "its replicas withdraw if their peers are far faster; writes to the others "
                + "wait for it",
            remedy: "check the disk's health, load and throughput limits; the replicas return "
                + "once syncs are fast",
            manual: "operations/stalls.md#slow-brokers",
            .fault(
                events: ["disk-slow"], metric: "martlet_log_directory_slow",
                alerts: [
                    Alert(
                        "KafkaDiskSlow", in: .selfHealing,
                        "martlet_log_directory_slow > 0 or martlet_log_sync_age_seconds >= 2",
                        for: "1m",
                        summary: "Syncs in {{ $labels.logDirectory }} of {{ $labels.instance }} "
                            + "are slow")
                ])),
        Condition(
            "disk-stalled", .critical, "a log directory whose syncs hang",
            effect: "writes to the partitions that it cannot hand over time out",
            remedy: "check the disk and the kernel log; the replicas return once syncs are fast",
            manual: "operations/stalls.md#hung-disks",
            .fault(
                events: ["disk-stalled"], metric: "martlet_log_directory_stalled",
                alerts: [
                    Alert(
                        "KafkaDiskStalled", in: .selfHealing,
                        "martlet_log_directory_stalled > 0",
                        summary: "A sync in {{ $labels.logDirectory }} of {{ $labels.instance "
                            + "}} hangs")
                ])),
        Condition(
            "metadata-disk", .critical, "a node that is blocked on its metadata disk",
            effect: "it neither applies metadata nor votes",
            remedy: "check the disk of metadata.log.dir and the kernel log",
            manual: "operations/quorum-recovery.md#a-hung-metadata-disk",
            .fault(
                events: ["metadata-disk-slow"], metric: "martlet_controller_thread_blocked_seconds",
                alerts: [
                    Alert(
                        "KafkaMetadataDiskStalled", in: .selfHealing,
                        "martlet_controller_thread_blocked_seconds > 10",
                        summary: "{{ $labels.instance }} has applied no metadata for {{ $value "
                            + "| humanizeDuration }}")
                ])),
        Condition(
            "withdrawn-replicas", .warning, "replicas that their broker took out of the ISR",
            effect: "these partitions have one in-sync replica fewer",
            remedy: "fix the broker's disk, network or limit of open files, according to the "
                + "reason; the replicas then return by themselves",
            manual: "operations/stalls.md#withdrawn-replicas",
            .fault(
                events: ["replicas-withdrawn"], metric: "martlet_withdrawn_replicas",
                alerts: [
                    Alert(
                        "KafkaReplicasWithdrawn", in: .selfHealing,
                        "martlet_withdrawn_replicas > 0",
                        for: "1m",
                        summary: "{{ $labels.instance }} has withdrawn {{ $value }} replicas: "
                            + "{{ $labels.reason }}")
                ])),
    ]
}
