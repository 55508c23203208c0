import BlockingAdmin
import HealthConditions
import KafkaWire
import NodeStatus

/// A condition that a node detects itself, and reports with a gauge.
struct GaugeCheck: Sendable {
    /// The ID of the condition, which names the gauge.
    let id: String
    /// The largest healthy value.
    var threshold = 0.0
    /// The label whose value `cause` receives.
    var label = ""
    /// Whether the gauge describes the cluster instead of the node that reports it.
    var isClusterWide = false
    let cause: @Sendable (_ value: Int64, _ label: String) -> String
    /// The command to suggest, without connection options.
    var command: String?
    /// Returns the partition of each item that the gauge counts.
    var partitions: @Sendable (ScrubStatus) -> [TopicPartition] = { _ in [] }
    /// Returns the label of each series that is above the threshold.
    var labels: @Sendable (ScrubStatus) -> [String] = { _ in [] }
    /// Adapts a finding to the broker's partitions that have no other replica, if there are any.
    var withSoleReplicas: (@Sendable (inout Finding, [TopicPartition], ScrubStatus?) -> Void)?

    /// The name of the gauge.
    var metric: String { Condition.named(id).metric ?? "" }

    /// The check that returns a finding for each series above the threshold.
    var check: Check {
        Check(id, needs: .metrics) { snapshot in
            snapshot.reachableBrokers.flatMap { broker in
                causes(on: broker).map { cause -> Finding in
                    var finding = Finding(
                        subject: isClusterWide ? "cluster" : "broker \(broker.id)", cause: cause,
                        command: command.map { "\($0) \(snapshot.connection)" })
                    guard let withSoleReplicas else { return finding }
                    let sole = snapshot.now.partitions.filter { $0.value.replicas == [broker.id] }
                    if !sole.isEmpty {
                        withSoleReplicas(&finding, sole.keys.sorted(), broker.scrub)
                    }
                    return finding
                }
            }
        }
    }

    /// The scrubber's status names the partitions, and replaces a gauge that could not be read.
    private func causes(on broker: ClusterSnapshot.Broker) -> [String] {
        let affected = broker.scrub.map(partitions) ?? []
        let names = affected.isEmpty ? "" : ": " + Formatting.list(Set(affected).sorted())
        guard let samples = broker.metrics?.conditions else {
            guard affected.isEmpty else { return [cause(Int64(affected.count), "") + names] }
            return (broker.scrub.map(labels) ?? []).map { cause(1, $0) }
        }
        let metric = metric
        return samples.filter { $0.name == metric && $0.value > threshold }.map {
            cause(Int64(exactly: $0.value.rounded()) ?? 1, $0.labels[label] ?? "?") + names
        }
    }
}

extension GaugeCheck {
    /// All checks of gauges.
    static let all = disks + damage + network
    /// The names of their gauges.
    static let metrics = Set(all.map(\.metric))

    private static let disks = [
        GaugeCheck(
            id: "disk-full", label: "logDirectory",
            cause: { "the disk of \($1) has reached martlet.disk.min.free.bytes" },
            command: "martlet log-dirs --describe"),
        GaugeCheck(
            id: "disk-slow", label: "logDirectory",
            cause: { "most syncs in \($1) take longer than martlet.replica.slow.ms" }),
        GaugeCheck(
            id: "disk-stalled", label: "logDirectory",
            cause: { "a sync in \($1) has exceeded martlet.disk.stall.ms" }),
        GaugeCheck(
            id: "metadata-disk", threshold: 10,
            cause: { seconds, _ in "its controller thread has been blocked for \(seconds) s" }),
        GaugeCheck(
            id: "withdrawn-replicas", label: "reason",
            cause: { "the broker has withdrawn \(Formatting.count($0, "replica")): \($1)" }),
    ]

    private static let damage = [
        GaugeCheck(
            id: "damaged-replica",
            cause: { count, _ in "damage in \(Formatting.count(count, "replica"))" },
            command: "martlet scrub status",
            partitions: { Array(Set($0.damage.map(\.partition))) },
            withSoleReplicas: { finding, sole, status in
                guard let damaged = status?.damage.map(\.partition), !damaged.isEmpty,
                    Set(damaged).isSubset(of: sole)
                else { return }
                finding.effect = "no other replica has the damaged records"
                finding.remedy =
                    "check the disk, and watch the repair. Only the remote store or a backup can "
                    + "supply damaged batches"
            }),
        GaugeCheck(
            id: "repair-blocked",
            cause: { count, _ in "\(Formatting.count(count, "segment")) cannot be repaired" },
            command: "martlet scrub status",
            partitions: { $0.damage.filter(\.isBlocked).map(\.partition) }),
        GaugeCheck(
            id: "journal-damaged", label: "logDirectory",
            cause: { "the journal of \($1) was damaged or lost when the broker recovered" },
            labels: { $0.damagedJournals },
            withSoleReplicas: { finding, sole, _ in
                finding.effect =
                    "the partitions without another replica may have lost acknowledged records "
                    + "for good, if they are in that directory: \(Formatting.list(sole))"
            }),
        GaugeCheck(
            id: "stray-replicas", label: "logDirectory",
            cause: { "the *-stray directories in \($1) hold \(Formatting.bytes($0))" }),
        GaugeCheck(
            id: "set-aside", label: "logDirectory",
            cause: { "the set-aside directories in \($1) hold \(Formatting.bytes($0))" }),
        GaugeCheck(
            id: "replicas-differ",
            cause: { count, _ in "the replicas of \(Formatting.count(count, "partition")) differ" },
            command: "martlet scrub status",
            partitions: { $0.verdicts.filter { !$0.differences.isEmpty }.map(\.partition.name) }),
        GaugeCheck(
            id: "scrub-overdue",
            cause: { _, _ in "the running scrub has exceeded martlet.scrub.interval.ms" },
            command: "martlet scrub status"),
        GaugeCheck(
            id: "metadata-damaged",
            cause: { count, _ in
                "it has found damaged metadata \(Formatting.count(count, "time")) since it started"
            }),
        GaugeCheck(
            id: "metadata-incomplete",
            cause: { _, _ in "its metadata log is incomplete after damage or a replaced disk" }),
    ]

    private static let network = [
        GaugeCheck(
            id: "fencing-deferred", isClusterWide: true,
            cause: { count, _ in
                "the controller has lost contact with most brokers, and delays the fencing of "
                    + Formatting.count(count, "broker")
            }),
        GaugeCheck(
            id: "metadata-stalled", isClusterWide: true,
            cause: { count, _ in
                "the metadata of \(Formatting.count(count, "broker")) does not advance, although "
                    + "heartbeats arrive"
            }),
        GaugeCheck(
            id: "slow-senders",
            cause: { count, _ in
                "slow senders block \(Formatting.count(count, "connection")) at martlet.memory.max"
            }),
    ]
}
