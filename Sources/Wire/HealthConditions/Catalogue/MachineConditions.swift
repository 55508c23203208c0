extension Condition {
    /// The conditions of the nodes' machines and configs.
    static let machines: [Condition] = [
        Condition(
            "shared-disk", .warning, "two log directories on one disk",
            effect: "they share its throughput and capacity, and fail together",
            remedy: "mount a separate disk for each, or move the replicas into one directory "
                + "(martlet reassign-partitions, log_dirs) and remove the others from log.dirs",
            manual: "operations/checklist.md#machines", .advice),
        Condition(
            "file-descriptors", .warning, "a node that is close to its file descriptor limit",
            effect: "near the limit, the broker rejects connections and keeps reopening log "
                + "files",
            remedy: "raise the limit to 100000 and restart the broker: LimitNOFILE= in its "
                + "systemd unit, or in the shell that starts it",
            manual: "operations/stalls.md#no-file-descriptors",
            .threshold(
                metric: "process_open_fds",
                alerts: [
                    Alert(
                        "KafkaFileDescriptorsLow",
                        "process_open_fds{job=\"martlet\"} / process_max_fds{job=\"martlet\"} > "
                            + "0.7",
                        for: "5m",
                        summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} "
                            + "of its file descriptors")
                ])),
        Condition(
            "clocks-apart", .warning, "nodes whose clocks differ by more than a second",
            effect: "time-based retention, LogAppendTime and time lag metrics are off by the "
                + "same amount",
            remedy: "synchronize the clocks with NTP on each machine",
            manual: "operations/damage.md#wrong-clocks",
            .threshold(
                metric: "martlet_time_seconds",
                alerts: [
                    Alert(
                        "KafkaClocksApart",
                        "max by (job) (martlet_time_seconds - timestamp(martlet_time_seconds)) "
                            + "- min by (job) (martlet_time_seconds - "
                            + "timestamp(martlet_time_seconds)) > 2",
                        for: "10m",
                        summary: "The nodes' clocks differ by {{ $value | humanizeDuration }}")
                ])),
        Condition(
            "cleaner", .warning,
            "compaction that is disabled, stalled or behind, or has marked a log uncleanable",
            effect: "compacted topics, including __consumer_offsets, grow without limit",
            remedy: "remove the cause that the broker's log names",
            manual: "operations/messages.md#disks-and-logs",
            .fault(
                events: ["compaction-failed"],
                metric: "kafka_log_logcleanermanager_uncleanable_partitions_count",
                alerts: [
                    Alert(
                        "KafkaLogsUncleanable",
                        "sum by (instance) "
                            + "(kafka_log_logcleanermanager_uncleanable_partitions_count) > 0",
                        for: "15m",
                        summary: "{{ $labels.instance }} cannot compact {{ $value }} logs")
                ])),
        Condition(
            "ignored-setting", .warning, "a key in `server.properties` that is unknown",
            effect: "the node ignores these keys",
            remedy: "correct the names, or remove the keys from its server.properties "
                + "(docs/reference/configuration.md lists the supported keys)",
            manual: "reference/configuration.md", .advice),
    ]
}
