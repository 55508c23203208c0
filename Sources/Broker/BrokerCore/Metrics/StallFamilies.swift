import BrokerMetrics
import ClusterController
import KafkaWire

extension NodeMetrics {
    /// The metrics of syncs and withdrawals.
    func stallFamilies() -> [MetricFamily] {
        let paths = view.directoryIDs.keys.sorted()
        var directories = LabelTable()
        var reasons = LabelTable()
        for path in paths { directories.add([(label("logDirectory", "logdirectory"), path)]) }
        for reason in WithdrawalReason.allCases { reasons.add([("reason", reason.name)]) }
        let stalled = view.stalledDirectories(now: now.monotonicNs)
        let slow = view.syncs.persistentlySlow
        let withdrawn = view.replicas(with: view.withdrawals.reasons).filter {
            view.isWithdrawn($0.0)
        }
        return [
            MetricFamily(
                MetricName("log", "LogFlushStats", "LogFlushRateAndTimeMs"),
                "Time in ms to sync the journal or a log; quantiles of the last 1,024 syncs.", .one,
                [view.syncs.summary]),
            MetricFamily(
                MetricName("martlet_log_sync_age_seconds"), .gauge,
                "Age of the log directory's oldest running sync; 0 if there is none.", directories,
                paths.map { Double(view.syncs.ageMs(in: $0, now: now.monotonicNs)) / 1000 }),
            MetricFamily(
                MetricName("martlet_log_directory_slow"), .gauge,
                "1 while most syncs have taken at least martlet.replica.slow.ms for 5 seconds.",
                directories, paths.map { slow.contains($0) ? 1 : 0 }),
            MetricFamily(
                MetricName("martlet_log_directory_stalled"), .gauge,
                "1 from a sync that exceeds martlet.disk.stall.ms until syncs are fast again.",
                directories, paths.map { stalled.contains($0) ? 1 : 0 }),
            MetricFamily(
                MetricName("martlet_withdrawn_replicas"), .gauge,
                "Replicas that this broker has withdrawn from leadership and the ISR.", reasons,
                WithdrawalReason.allCases.map { reason in withdrawn.count { $0.1 == reason } }),
        ]
    }
}
