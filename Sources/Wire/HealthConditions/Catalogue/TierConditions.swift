extension Condition {
    /// The conditions of tiered storage.
    static let tiers: [Condition] = [
        Condition(
            "upload-lag", .critical,
            "a tiered partition whose uploads are overdue by five minutes or more",
            effect: "local retention cannot delete these records, so the disks fill up, and a "
                + "restore would not include them",
            remedy: "check the broker's log for errors of the remote store, and the topics for "
                + "open transactions",
            manual: "operations/tiered-storage.md#uploads-and-retention",
            .threshold(
                metric: "martlet_remote_copy_lag_seconds",
                alerts: [
                    Alert(
                        "KafkaRemoteCopyLags",
                        "martlet_remote_copy_lag_seconds{topic=\"\"} > 900",
                        summary: "Uploads from {{ $labels.instance }} are {{ $value | "
                            + "humanizeDuration }} behind")
                ])),
        Condition(
            "recovery-point", .critical,
            "a recovery point that is older than two intervals and five minutes",
            effect: "a consistent restore would lose the work that was done since then",
            remedy: "bring all partitions online and resolve any finding of upload-lag or "
                + "remote-store, then run martlet remote-storage backup",
            manual: "operations/tiered-storage.md#recovery-points",
            .fault(
                events: ["recovery-point-failed"],
                metric: "martlet_remote_recovery_point_age_seconds",
                alerts: [
                    Alert(
                        "KafkaRecoveryPointOld",
                        "martlet_remote_recovery_point_age_seconds > 2 * "
                            + "(martlet_remote_recovery_point_interval_seconds > 0) + 300",
                        for: "1m",
                        summary: "The cluster has taken no recovery point for {{ $value | "
                            + "humanizeDuration }}")
                ])),
        Condition(
            "remote-store", .critical,
            "a leader whose remote store lacks objects or cannot be used",
            effect: "consumers may be unable to read older records, and the disks fill up",
            remedy: "correct the cause that martlet doctor and the broker's log name, such as a "
                + "missing mount, denied access or a store that another cluster has claimed",
            manual: "operations/restore.md#the-stores-owner",
            .fault(
                events: ["remote-store-not-owned", "tiering-failed"],
                metric: "martlet_remote_stopped_partitions",
                alerts: [
                    Alert(
                        "KafkaRemoteStoreUnusable",
                        "martlet_remote_stopped_partitions > 0",
                        for: "2m",
                        summary: "Tiered storage has stopped for {{ $value }} partitions of {{ "
                            + "$labels.instance }}"),
                    Alert(
                        "KafkaRemoteCopyFails",
                        "increase(kafka_server_brokertopicmetrics_remotecopyerrors_total"
                            + "{topic=\"\"}[5m]) "
                            + "> 0",
                        for: "10m", severity: .warning,
                        summary: "{{ $labels.instance }} cannot upload segments to the remote "
                            + "store"),
                ])),
        Condition(
            "remote-read", .critical, "remote records that consumers keep failing to read",
            effect: "consumers cannot read these older records",
            remedy: "check the store, and the object that the broker's log names; martlet "
                + "remote-storage verify checks all objects",
            manual: "operations/tiered-storage.md#reads",
            .fault(
                events: ["remote-read-failed"],
                metric: "kafka_server_brokertopicmetrics_remotefetcherrors_total",
                alerts: [
                    Alert(
                        "KafkaRemoteFetchFails",
                        "increase(kafka_server_brokertopicmetrics_remotefetcherrors_total"
                            + "{topic!=\"\"}[5m]) "
                            + "> 0",
                        for: "10m", severity: .warning,
                        summary: "{{ $labels.instance }} cannot read {{ $labels.topic }} from "
                            + "the remote store")
                ])),
    ]
}
