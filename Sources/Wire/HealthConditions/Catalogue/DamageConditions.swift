extension Condition {
    /// The conditions of damaged, differing and set-aside data.
    static let damage: [Condition] = [
        Condition(
            "damaged-replica", .warning, "a replica whose damage is not repaired yet",
            effect: "the damaged records have one copy fewer until they are repaired",
            remedy: "keep the other replicas running, check the disk, and watch the repair",
            manual: "operations/damage.md#repair",
            .fault(
                events: ["log-damaged"], metric: "martlet_damaged_replicas",
                alerts: [
                    Alert(
                        "KafkaReplicaDamaged",
                        "martlet_log_damage_errors_total > 0 unless "
                            + "martlet_log_damage_errors_total == "
                            + "martlet_log_damage_errors_total offset 1h",
                        severity: .critical,
                        summary: "{{ $labels.instance }} has found damaged or missing records "
                            + "within the last hour"),
                    Alert(
                        "KafkaRepairSlow", in: .selfHealing,
                        "martlet_damaged_replicas > 0",
                        for: "15m",
                        summary: "{{ $value }} replicas of {{ $labels.instance }} are still "
                            + "damaged"),
                ])),
        Condition(
            "repair-blocked", .critical, "damaged records without a reachable intact copy",
            effect: "consumers cannot read past the damaged records",
            remedy: "remove the cause that martlet scrub status names, such as a stopped broker "
                + "or an omitted log directory; only if no intact copy exists, restore the "
                + "files from a backup or accept the loss",
            manual: "operations/damage.md#accepting-a-loss",
            .fault(
                events: ["repair-blocked"], metric: "martlet_blocked_repairs",
                alerts: [
                    Alert(
                        "KafkaRepairBlocked", in: .selfHealing,
                        "martlet_blocked_repairs > 0",
                        for: "5m",
                        summary: "{{ $labels.instance }} cannot repair {{ $value }} segments")
                ])),
        Condition(
            "journal-damaged", .critical, "a journal that has lost acknowledged records",
            effect: "replicas copy the records from their leaders, but a sole replica has lost "
                + "them",
            remedy: "check the disk. Records after the damage are in martlet set-aside list; "
                + "produce any others that are missing again. Once the replicas are in sync, "
                + "delete martlet.journal.damaged-N from the log directory",
            manual: "operations/journal.md#a-missing-or-damaged-journal",
            .fault(
                events: ["journal-damaged"], metric: "martlet_log_directory_damaged_journals",
                alerts: [
                    Alert(
                        "KafkaJournalDamaged",
                        "martlet_log_directory_damaged_journals > 0",
                        summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} may lack "
                            + "acknowledged records")
                ])),
        Condition(
            "stray-replicas", .warning, "replicas that a broker keeps, but no longer serves",
            effect: "no retention frees this space",
            remedy: "the broker's log-set-aside events give the reasons. A stray may have "
                + "records that the partition lacks or that differ, so compare it with a "
                + "replica (martlet dump-log) before you delete it",
            manual: "operations/damage.md#strays",
            .fault(
                events: ["log-set-aside"], metric: "martlet_log_directory_stray_bytes",
                alerts: [
                    Alert(
                        "KafkaStrayReplicas",
                        "martlet_log_directory_stray_bytes > 0",
                        for: "1h",
                        summary: "{{ $labels.logDirectory }} of {{ $labels.instance }} keeps "
                            + "stray replicas")
                ])),
        Condition(
            "set-aside", .warning, "records that were set aside, and take disk space",
            effect: "consumers do not see these records, and no retention frees their space",
            remedy: "inspect and remove them with martlet set-aside on the broker's machine; "
                + "delete those in __cluster_metadata-0 once the quorum is healthy",
            manual: "operations/damage.md#records-that-were-set-aside",
            .fault(
                events: ["records-set-aside"], metric: "martlet_log_directory_set_aside_bytes",
                alerts: [
                    Alert(
                        "KafkaRecordsSetAside",
                        "martlet_set_aside_bytes_total > 0 unless martlet_set_aside_bytes_total "
                            + "== martlet_set_aside_bytes_total offset 1h",
                        summary: "{{ $labels.instance }} has set aside records within the last "
                            + "hour")
                ])),
        Condition(
            "replicas-differ", .critical, "replicas that have different records",
            effect: "the records that consumers get depend on the replica that they read",
            remedy: "wait for the repair, or take the step that the status names for the "
                + "partition",
            manual: "operations/scrubbing.md#differences",
            .fault(
                events: ["replicas-differ"], metric: "martlet_scrub_differing_partitions",
                alerts: [
                    Alert(
                        "KafkaReplicasDiffer", in: .selfHealing,
                        "martlet_scrub_differing_partitions > 0",
                        for: "5m",
                        summary: "{{ $value }} partitions of {{ $labels.instance }} have "
                            + "replicas with different records")
                ])),
        Condition(
            "scrub-overdue", .warning, "a scrub that takes longer than its interval",
            effect: "damage to old records stays undetected for longer",
            remedy: "raise martlet.scrub.bytes.per.second or the interval",
            manual: "operations/scrubbing.md#an-overdue-pass",
            .fault(
                events: ["scrub-overdue"], metric: "martlet_scrub_overdue",
                alerts: [
                    Alert(
                        "KafkaScrubOverdue", in: .selfHealing,
                        "martlet_scrub_overdue > 0",
                        for: "1h",
                        summary: "{{ $labels.instance }} cannot verify its logs within "
                            + "martlet.scrub.interval.ms")
                ])),
        Condition(
            "metadata-damaged", .warning, "a node that has found damage in its metadata files",
            effect: "the node replaces such files, but its disk may damage more",
            remedy: "check the disk of metadata.log.dir and the kernel log; a restart then "
                + "clears this finding",
            manual: "operations/quorum-recovery.md#damaged-metadata",
            .fault(
                events: ["metadata-damaged"], metric: "martlet_metadata_damage_total",
                alerts: [
                    Alert(
                        "KafkaMetadataDamaged", in: .selfHealing,
                        "martlet_metadata_damage_total > 0 unless martlet_metadata_damage_total "
                            + "== martlet_metadata_damage_total offset 1h",
                        summary: "{{ $labels.instance }} has found damaged metadata within the "
                            + "last hour")
                ])),
        Condition(
            "metadata-incomplete", .critical, "a node that has lost part of its metadata log",
            effect: "it does not vote until it has copied the metadata from the active "
                + "controller",
            remedy: "start the other controllers, and check the disk",
            manual: "operations/quorum-recovery.md#damaged-metadata",
            .fault(
                events: ["voter-abstains"], metric: "martlet_metadata_incomplete",
                alerts: [
                    Alert(
                        "KafkaMetadataIncomplete", in: .selfHealing,
                        "martlet_metadata_incomplete > 0",
                        for: "5m",
                        summary: "{{ $labels.instance }} lacks part of the metadata log, and "
                            + "does not vote")
                ])),
    ]
}
