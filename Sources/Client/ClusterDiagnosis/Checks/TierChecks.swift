import BlockingAdmin
import KafkaWire
import NodeStatus

/// Checks of tiered storage.
extension ClusterSnapshot {
    /// The upload lag in ms from which a partition is reported.
    static let maxUploadLagMs: Int64 = 300_000

    /// Returns a finding for each broker that leads partitions whose uploads are overdue.
    func laggingUploads() -> [Finding] {
        let late = tiers.values.filter { $0.lagMs >= Self.maxUploadLagMs }
            .sorted { ($1.lagMs, $0.partition) < ($0.lagMs, $1.partition) }
        let byLeader = Dictionary(grouping: late) { now.partitions[$0.partition]?.leader }
        return brokers.compactMap { broker in
            guard let statuses = byLeader[broker.id], let worst = statuses.first else { return nil }
            let bytes = statuses.reduce(Int64(0)) { $0.saturatingSum($1.lagBytes) }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "\(Formatting.bytes(bytes)) of "
                    + "\(Formatting.count(statuses.count, "partition")) are not uploaded to the "
                    + "remote store; \(worst.partition) has waited for "
                    + Formatting.duration(worst.lagMs),
                remedy: uploadQuota(of: broker).map {
                    "check the broker's log for errors of the remote store, or raise "
                        + "remote.log.manager.copy.max.bytes.per.second from \($0)"
                })
        }
    }

    /// Returns a finding for each broker that leads partitions whose tiering needs an operator.
    func unusableStores() -> [Finding] {
        let stopped = tiers.values.filter { $0.problem != nil }
            .sorted { $0.partition < $1.partition }
        let byLeader = Dictionary(grouping: stopped) { now.partitions[$0.partition]?.leader }
        return brokers.compactMap { broker in
            guard let statuses = byLeader[broker.id], let first = statuses.first,
                let problem = first.problem
            else { return nil }
            return Finding(
                subject: "broker \(broker.id)",
                cause: "tiered storage has stopped for "
                    + "\(Formatting.count(statuses.count, "partition")), such as "
                    + "\(first.partition)",
                remedy: problem)
        }
    }

    /// Returns a finding for each topic whose remote reads failed between two scrapes of a broker.
    func failingRemoteReads() -> [Finding] {
        reachableBrokers.flatMap { broker in
            broker.newRemoteReadErrors.sorted { $0.key < $1.key }.map { topic, count in
                Finding(
                    subject: "topic \(topic)",
                    cause: "\(Formatting.count(count, "read")) of broker \(broker.id) from the "
                        + "remote store failed during this check")
            }
        }
    }

    /// Returns a finding if the newest recovery point is much older than its interval.
    func overdueRecoveryPoint() -> [Finding] {
        guard let point = recoveryPoint, point.isOverdue else { return [] }
        let age = Formatting.duration(point.ageMs)
        let state =
            point.hasPoint
            ? "the newest recovery point is \(age) old"
            : "the remote store has had no recovery point for \(age)"
        let uploads =
            "the next one is waiting for \(Formatting.bytes(point.pendingBytes)) of "
            + Formatting.count(Int(point.pendingPartitions), "partition")
        let reason = point.problem ?? (point.pendingPartitions > 0 ? uploads : nil)
        return [
            Finding(
                subject: "the cluster",
                cause: "\(state), although one is due every "
                    + Formatting.duration(point.intervalMs) + (reason.map { ": \($0)" } ?? ""),
                effect: point.hasPoint
                    ? nil : "after a restore, applications could skip records")
        ]
    }

    private func uploadQuota(of broker: Broker) -> Int64? {
        broker.settings["remote.log.manager.copy.max.bytes.per.second"].flatMap { Int64($0) }
            .flatMap { $0 == .max ? nil : $0 }
    }
}
