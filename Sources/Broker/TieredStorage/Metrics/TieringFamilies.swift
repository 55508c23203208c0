import BrokerMetrics
import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import PartitionCells

/// The metrics of tiered storage (KIP-405, KIP-963). Only a node with a remote store has them.
package struct TieringFamilies {
    private let values: TieringMetrics.Values
    private let image: MetadataImage
    private let cells: (_ topic: String) -> TopicCells?
    private let now: ClockReading

    /// - Parameter cells: returns this node's replicas of a topic.
    package init(
        _ metrics: TieringMetrics, image: MetadataImage, now: ClockReading,
        cells: @escaping (_ topic: String) -> TopicCells?
    ) {
        values = metrics.snapshot
        self.image = image
        self.cells = cells
        self.now = now
    }

    /// A tiered partition that this node leads.
    private struct TieredRow {
        let name: TopicPartition
        let state: TieringMetrics.Partition
        /// The sizes as percentages of `retention.bytes` and `local.retention.bytes`.
        let totalPercent: Int
        let localPercent: Int
    }

    /// The window of the averages, maxima and quantiles, in ms.
    private static let tieringWindowMs: Int64 = 60_000

    /// Returns every metric with its samples.
    package func all(_ detail: MetricsDetail) -> [MetricFamily] {
        let rows = values.partitions.sorted { $0.key < $1.key }.compactMap { row($0.key, $0.value) }
        let stopped = MetricFamily(
            MetricName("martlet_remote_stopped_partitions"), .gauge,
            "Partitions that this node leads, and whose tiering has stopped with an error.",
            rows.count { $0.state.problem != nil })
        let sizes = detail == .full ? tieredSizeFamilies(rows) : []
        return tieredTopicFamilies(rows) + sizes + taskFamilies()
            + throttleFamilies() + recoveryPointFamilies() + [stopped]
    }

    private func recoveryPointFamilies() -> [MetricFamily] {
        guard let status = values.recoveryPoint?.at(now.monotonicMs) else { return [] }
        return [
            MetricFamily(
                MetricName("martlet_remote_recovery_point_age_seconds"), .gauge,
                "Seconds since the last moment to which the cluster can be restored.",
                Double(status.ageMs) / 1000),
            MetricFamily(
                MetricName("martlet_remote_recovery_point_interval_seconds"), .gauge,
                "Seconds between recovery points; 0 if they are taken only on request.",
                Double(status.intervalMs) / 1000),
        ]
    }

    private func row(_ name: TopicPartition, _ state: TieringMetrics.Partition) -> TieredRow? {
        func percent(_ size: Int, of limit: Int) -> Int { limit > 0 ? size * 100 / limit : 0 }
        guard let cell = cells(name.topic)?[name.partition] else { return nil }
        return cell.locked { replica -> TieredRow? in
            let log = replica.log
            guard replica.leaderEpoch != nil, let tiering = log.config.tiering else { return nil }
            let total = state.remoteBytes + log.sizeInBytes(endingAbove: log.uploadedEnd ?? .zero)
            return TieredRow(
                name: name, state: state,
                totalPercent: percent(total, of: log.config.retentionBytes),
                localPercent: percent(log.sizeInBytes, of: tiering.localRetentionBytes))
        }
    }

    /// Returns the metrics by topic. Each starts with the unlabelled total.
    private func tieredTopicFamilies(_ rows: [TieredRow]) -> [MetricFamily] {
        let byTopic = Dictionary(grouping: rows, by: \.name.topic)
        let counted = values.topics.keys.filter { image.topics.id(of: $0) != nil }
        let topics = Set(byTopic.keys).union(counted).sorted()
        var labels = LabelTable()
        labels.add([])
        for topic in topics { labels.add([("topic", topic)]) }
        let groups: [[TieredRow]] = [rows] + topics.map { byTopic[$0] ?? [] }
        func name(_ name: String) -> MetricName { MetricName("server", "BrokerTopicMetrics", name) }
        func sum(
            _ text: String, _ help: String, _ value: KeyPath<TieringMetrics.Partition, Int>
        ) -> MetricFamily {
            let sums: [Int] = groups.map { $0.reduce(0) { $0 + $1.state[keyPath: value] } }
            return MetricFamily(name(text), .gauge, help, labels, sums)
        }
        let counters = TieringMetrics.Counter.allCases.map { counter -> MetricFamily in
            let counts: [Int] = topics.map { values.topics[$0]?[counter] ?? 0 }
            let total: Int = values.totals[counter] ?? 0
            return MetricFamily(
                name(counter.rawValue), .counter, counter.help, labels, [total] + counts)
        }
        let lags = groups.map { group -> Double in
            guard let since = group.compactMap(\.state.copyDueSinceMs).min() else { return 0 }
            return Double(max(0, now.wallMs.saturatingDifference(since))) / 1000
        }
        return counters + [
            sum(
                "RemoteCopyLagBytes", "Bytes in closed segments that are not uploaded.",
                \.copyLagBytes),
            sum(
                "RemoteCopyLagSegments", "Closed segments that are not uploaded.", \.copyLagSegments
            ),
            sum(
                "RemoteDeleteLagBytes",
                "Bytes in expired segments that are still in the remote store.", \.deleteLagBytes),
            sum(
                "RemoteDeleteLagSegments", "Expired segments that are still in the remote store.",
                \.deleteLagSegments),
            sum("RemoteLogSizeBytes", "Bytes in remote segments.", \.remoteBytes),
            sum("RemoteLogMetadataCount", "Number of remote segments.", \.remoteSegments),
            MetricFamily(
                MetricName("martlet_remote_copy_lag_seconds"), .gauge,
                "Seconds for which the oldest pending upload has been due.", labels, lags),
        ]
    }

    private func tieredSizeFamilies(_ rows: [TieredRow]) -> [MetricFamily] {
        var labels = LabelTable()
        for row in rows {
            labels.add([("topic", row.name.topic), ("partition", "\(row.name.partition)")])
        }
        return [
            MetricFamily(
                MetricName("log_remote", "RemoteLogManager", "RetentionSizeInPercent"), .gauge,
                "The partition's size in both tiers as a percentage of retention.bytes.", labels,
                rows.map(\.totalPercent)),
            MetricFamily(
                MetricName("log_remote", "RemoteLogManager", "LocalRetentionSizeInPercent"), .gauge,
                "The partition's local size as a percentage of local.retention.bytes.", labels,
                rows.map(\.localPercent)),
        ]
    }

    private func taskFamilies() -> [MetricFamily] {
        let times = values.times[.download] ?? TieringMetrics.Times()
        let recent = recentMs(times).sorted()
        let quantiles = MetricFamily.Summary.quantiles.map { quantile -> Double in
            recent.isEmpty ? 0 : recent[Int(quantile * Double(recent.count))]
        }
        let summary = MetricFamily.Summary(
            recent: quantiles, count: times.count, sum: Double(times.totalMs))
        let tasks = "RemoteLogManager"
        let readers = "RemoteStorageThreadPool"
        return [
            MetricFamily(
                MetricName("log_remote", tasks, "RemoteLogManagerTasksAvgIdlePercent"), .gauge,
                "Fraction of upload slots that are free, 0 to 1.", values.uploads.idleRatio),
            MetricFamily(
                MetricName("log_remote", readers, "RemoteLogReaderAvgIdlePercent"), .gauge,
                "Fraction of download slots that are free, 0 to 1.", values.downloads.idleRatio),
            .gauge(
                "log_remote", readers, "RemoteLogReaderTaskQueueSize",
                "Downloads that are waiting for a slot.", values.downloads.queued),
            MetricFamily(
                MetricName("log_remote", tasks, "RemoteLogReaderFetchRateAndTimeMs"),
                "Download time in ms; quantiles of the last minute.", .one, [summary]),
            .counter(
                "server", "DelayedRemoteFetchMetrics", "ExpiresPerSec",
                "Fetch requests that timed out while waiting for a download.",
                values.expired[.fetch] ?? 0),
            .counter(
                "server", "DelayedRemoteListOffsetsMetrics", "ExpiresPerSec",
                "ListOffsets requests that timed out while waiting for the remote store.",
                values.expired[.listOffsets] ?? 0),
        ]
    }

    private func throttleFamilies() -> [MetricFamily] {
        func families(_ kind: String, _ timer: TieringMetrics.Timer) -> [MetricFamily] {
            let recent = recentMs(values.times[timer] ?? TieringMetrics.Times())
            let average: Double = recent.reduce(0, +) / Double(max(1, recent.count))
            let largest: Double = recent.max() ?? 0
            let stem = "kafka_server_remotelogmanager_remote_\(kind)_throttle_time_"
            let help = "wait for the remote \(kind) quota in the last minute, in milliseconds."
            return [
                MetricFamily(MetricName(stem + "avg"), .gauge, "Average " + help, average),
                MetricFamily(MetricName(stem + "max"), .gauge, "Longest " + help, largest),
            ]
        }
        return families("copy", .copyThrottle) + families("fetch", .fetchThrottle)
    }

    private func recentMs(_ times: TieringMetrics.Times) -> [Double] {
        times.recent.filter { now.wallMs - $0.atMs <= Self.tieringWindowMs }.map { Double($0.ms) }
    }
}

extension TieringMetrics.Slots {
    fileprivate var idleRatio: Double { max(0, 1 - Double(running) / Double(max(1, limit))) }
}

extension TieringMetrics.Counter {
    fileprivate var help: String {
        switch self {
        case .copyBytes: "Bytes of segments uploaded to the remote store."
        case .copyRequests: "Attempts to upload a segment."
        case .copyErrors: "Failed attempts to upload a segment."
        case .fetchBytes: "Bytes read from the remote store."
        case .fetchRequests: "Reads from the remote store."
        case .fetchErrors: "Failed reads from the remote store."
        case .deleteRequests: "Attempts to delete a remote segment."
        case .deleteErrors: "Failed attempts to delete a remote segment."
        case .buildAuxStateRequests: "Attempts to start a follower after the uploaded segments."
        case .buildAuxStateErrors:
            "Failed attempts to start a follower after the uploaded segments."
        }
    }
}
