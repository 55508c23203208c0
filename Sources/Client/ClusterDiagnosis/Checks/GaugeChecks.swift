import BlockingAdmin

/// A condition that a node detects itself, and reports with a gauge.
struct GaugeCheck: Sendable {
    let name: String
    let summary: String
    let metric: String
    /// The largest healthy value.
    var threshold = 0.0
    /// The label whose value `cause` receives.
    var label = ""
    /// Whether the gauge describes the cluster instead of the node that reports it.
    var isClusterWide = false
    let cause: @Sendable (_ value: Int64, _ label: String) -> String
    let effect: String
    let remedy: String
    /// The command to suggest, without connection options.
    var command: String?

    /// The check that returns a finding for each series above the threshold.
    var check: Check {
        Check(name, summary, needs: .metrics) { snapshot in
            snapshot.reachableBrokers.flatMap { broker in
                let samples = broker.metrics?.conditions ?? []
                return samples.filter { $0.name == metric && $0.value > threshold }.map { sample in
                    Finding(
                        subject: isClusterWide ? "cluster" : "broker \(broker.id)",
                        cause: cause(
                            Int64(exactly: sample.value.rounded()) ?? 1, sample.labels[label] ?? "?"
                        ),
                        effect: effect, remedy: remedy,
                        command: command.map { "\($0) \(snapshot.connection)" })
                }
            }
        }
    }
}

extension GaugeCheck {
    /// All conditions, in the order of the output.
    static let all = disks + damage + network
    /// The names of their gauges.
    static let metrics = Set(all.map(\.metric))

    private static let disks = [
        GaugeCheck(
            name: "disk-full", summary: "a log directory that rejects writes for lack of space",
            metric: "martlet_log_directory_full", label: "logDirectory",
            cause: { "the disk of \($1) has reached martlet.disk.min.free.bytes" },
            effect: "the partitions that it cannot hand over reject produce requests",
            remedy: "lower the retention, delete records or topics, or enlarge the disk, but do "
                + "not remove segment files; writes then resume without a restart",
            command: "martlet log-dirs --describe"),
        GaugeCheck(
            name: "disk-slow", summary: "a log directory whose syncs stay slow",
            metric: "martlet_log_directory_slow", label: "logDirectory",
            cause: { "most syncs in \($1) take longer than martlet.replica.slow.ms" },
            effect: "its replicas withdraw if their peers are far faster; writes to the others "
                + "wait for it",
            remedy: "check the disk's health, load and throughput limits; the replicas return "
                + "once syncs are fast"),
        GaugeCheck(
            name: "disk-stalled", summary: "a log directory whose syncs hang",
            metric: "martlet_log_directory_stalled", label: "logDirectory",
            cause: { "a sync in \($1) has exceeded martlet.disk.stall.ms" },
            effect: "writes to the partitions that it cannot hand over time out",
            remedy: "check the disk and the kernel log; the replicas return once syncs are fast"),
        GaugeCheck(
            name: "metadata-disk", summary: "a node that is blocked on its metadata disk",
            metric: "martlet_controller_thread_blocked_seconds", threshold: 10,
            cause: { seconds, _ in "its controller thread has been blocked for \(seconds) s" },
            effect: "it neither applies metadata nor votes",
            remedy: "check the disk of metadata.log.dir and the kernel log"),
        GaugeCheck(
            name: "withdrawn-replicas", summary: "replicas that their broker took out of the ISR",
            metric: "martlet_withdrawn_replicas", label: "reason",
            cause: { "the broker has withdrawn \(Formatting.count($0, "replica")): \($1)" },
            effect: "these partitions have one in-sync replica fewer",
            remedy: "fix the broker's disk, network or limit of open files, according to the "
                + "reason; the replicas then return by themselves"),
    ]

    private static let damage = [
        GaugeCheck(
            name: "damaged-replica", summary: "a replica whose damage is not repaired yet",
            metric: "martlet_damaged_replicas",
            cause: { count, _ in "damage in \(Formatting.count(count, "replica"))" },
            effect: "the damaged records have one copy fewer until they are repaired",
            remedy: "keep the other replicas running, check the disk, and watch the repair",
            command: "martlet scrub status"),
        GaugeCheck(
            name: "repair-blocked", summary: "damaged records without a reachable intact copy",
            metric: "martlet_blocked_repairs",
            cause: { count, _ in "\(Formatting.count(count, "segment")) cannot be repaired" },
            effect: "consumers cannot read past the damaged records",
            remedy: "remove the cause that martlet scrub status names, such as a stopped broker or "
                + "an omitted log directory; only if no intact copy exists, restore the files from "
                + "a backup or accept the loss",
            command: "martlet scrub status"),
        GaugeCheck(
            name: "stray-replicas", summary: "replicas that a broker keeps, but no longer serves",
            metric: "martlet_log_directory_stray_bytes", label: "logDirectory",
            cause: { "the *-stray directories in \($1) hold \(Formatting.bytes($0))" },
            effect: "no retention frees this space",
            remedy: "the broker's log-set-aside events give the reasons. A stray may have records "
                + "that the partition lacks or that differ, so compare it with a replica (martlet "
                + "dump-log) before you delete it"),
        GaugeCheck(
            name: "set-aside", summary: "records that were set aside, and take disk space",
            metric: "martlet_log_directory_set_aside_bytes", label: "logDirectory",
            cause: { "the set-aside directories in \($1) hold \(Formatting.bytes($0))" },
            effect: "consumers do not see these records, and no retention frees their space",
            remedy:
                "inspect and remove them with martlet set-aside on the broker's machine; delete "
                + "those in __cluster_metadata-0 once the quorum is healthy"),
        GaugeCheck(
            name: "replicas-differ", summary: "replicas that have different records",
            metric: "martlet_scrub_differing_partitions",
            cause: { count, _ in "the replicas of \(Formatting.count(count, "partition")) differ" },
            effect: "the records that consumers get depend on the replica that they read",
            remedy: "wait for the repair, or take the step that the status names for the partition",
            command: "martlet scrub status"),
        GaugeCheck(
            name: "scrub-overdue", summary: "a scrub that takes longer than its interval",
            metric: "martlet_scrub_overdue",
            cause: { _, _ in "the running scrub has exceeded martlet.scrub.interval.ms" },
            effect: "damage to old records stays undetected for longer",
            remedy: "raise martlet.scrub.bytes.per.second or the interval",
            command: "martlet scrub status"),
        GaugeCheck(
            name: "metadata-damaged", summary: "a node that has found damage in its metadata files",
            metric: "martlet_metadata_damage_total",
            cause: { count, _ in
                "it has found damaged metadata \(Formatting.count(count, "time")) since it started"
            },
            effect: "the node replaces such files, but its disk may damage more",
            remedy: "check the disk of metadata.log.dir and the kernel log; a restart then clears "
                + "this finding"),
        GaugeCheck(
            name: "metadata-incomplete", summary: "a node that has lost part of its metadata log",
            metric: "martlet_metadata_incomplete",
            cause: { _, _ in "its metadata log is incomplete after damage or a replaced disk" },
            effect: "it does not vote until it has copied the metadata from the active controller",
            remedy: "start the other controllers, and check the disk"),
    ]

    private static let network = [
        GaugeCheck(
            name: "fencing-deferred",
            summary: "a controller that has lost contact with most brokers",
            metric: "martlet_fencing_deferred_brokers", isClusterWide: true,
            cause: { count, _ in
                "the controller has lost contact with most brokers, and delays the fencing of "
                    + Formatting.count(count, "broker")
            },
            effect: "if these brokers are down, their partitions get new leaders late",
            remedy: "check the network and the load of the active controller"),
        GaugeCheck(
            name: "metadata-stalled", summary: "a broker that is fenced for outdated metadata",
            metric: "martlet_metadata_stalled_brokers", isClusterWide: true,
            cause: { count, _ in
                "the metadata of \(Formatting.count(count, "broker")) does not advance, although "
                    + "heartbeats arrive"
            },
            effect: "these brokers stay fenced until they catch up",
            remedy: "check their metadata disks, and the MTU of the path to the controller"),
        GaugeCheck(
            name: "slow-senders", summary: "requests that wait for memory that slow clients hold",
            metric: "martlet_memory_blocked_connections",
            cause: { count, _ in
                "slow senders block \(Formatting.count(count, "connection")) at martlet.memory.max"
            },
            effect: "large requests are delayed",
            remedy: "find the clients in the broker's log, or raise martlet.memory.max"),
    ]
}
