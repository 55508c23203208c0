import BrokerMetrics
import KafkaText
import KafkaWire
import NodeStatus

/// The state and the counters of one loaded share-partition. Counters start when it is loaded.
package struct ShareReport {
    let group: String
    package let status: SharePartitionStatus
    let rangeCount: Int
    let lockTimeouts: Int64
    let invalidHeaders: Int
    let deadLetterAttempts: Int
    let deadLetterFailures: Int
    let loadMs: Int64
}

/// The metrics of the share-partitions that a node leads, and of its share sessions (KIP-1103).
extension ShareRegistry {
    /// Returns every metric with its samples. A summary keeps the blocking offsets, which exist
    /// only for the share-partitions that are held up.
    package func families(_ detail: MetricsDetail, now: ClockReading) -> [MetricFamily] {
        let reports = cells(of: nil).compactMap { $0.report(now: now) }
        let delivery = detail == .full ? deliveryFamilies(reports) : backlogFamilies(reports)
        return sessionFamilies() + delivery + [blockingOffsets(reports)]
    }

    private func sessionFamilies() -> [MetricFamily] {
        let (sessions, partitions, disconnected) = withSessions {
            ($0.count, $0.partitionCount, $0.disconnectedCount)
        }
        let cache = "ShareSessionCache"
        return [
            .gauge("server", cache, "ShareSessionsCount", "Open share sessions.", sessions),
            .gauge(
                "server", cache, "SharePartitionsCount", "Partitions in share sessions.", partitions
            ),
            .counter(
                "server", cache, "ShareSessionEvictionsPerSec",
                "Share sessions that ended because their connection closed.", disconnected),
            MetricFamily(
                MetricName("martlet_share_memory_bytes"), .gauge,
                "Memory of the share-partitions, which martlet.share.memory.max limits.",
                charge(0)),
        ]
    }

    private func labels(of report: ShareReport) -> [(name: StaticString, value: String)] {
        [
            ("group", report.group), ("topic", report.status.topic),
            ("partition", "\(report.status.partition)"),
        ]
    }

    private func deliveryFamilies(_ reports: [ShareReport]) -> [MetricFamily] {
        var rows = LabelTable()
        for report in reports { rows.add(labels(of: report)) }
        func family(
            _ name: MetricName, _ kind: MetricKind, _ help: String,
            _ value: (ShareReport) -> some BinaryInteger
        ) -> MetricFamily {
            MetricFamily(name, kind, help, rows, reports.map { Int(value($0)) })
        }
        func partition(_ name: String) -> MetricName {
            MetricName("server", "SharePartitionMetrics", name)
        }
        func group(_ name: String) -> MetricName { MetricName("server", "ShareGroupMetrics", name) }
        func own(_ name: String) -> MetricName { MetricName("martlet_share_\(name)") }
        return [
            family(partition("InFlightMessageCount"), .gauge, "Records that members hold.") {
                $0.status.inFlight
            },
            family(partition("InFlightBatchCount"), .gauge, "Ranges of unfinished records.") {
                $0.rangeCount
            },
            family(partition("AcquisitionLockTimeoutPerSec"), .counter, "Expired record locks.") {
                $0.lockTimeouts
            },
            family(group("DeadLetterQueueRecordCount"), .gauge, "Dead letters written.") {
                $0.status.deadLettered
            },
            family(
                group("DeadLetterQueueTotalProduceRequestsPerSec"), .counter,
                "Attempts to write dead letters."
            ) { $0.deadLetterAttempts },
            family(
                group("DeadLetterQueueFailedProduceRequestsPerSec"), .counter,
                "Failed attempts to write dead letters."
            ) { $0.deadLetterFailures },
            family(own("ready_records"), .gauge, "Records that can be delivered now.") {
                $0.status.ready
            },
            family(own("waiting_records"), .gauge, "Records that wait for a time or a key.") {
                $0.status.waiting
            },
            family(own("pending_dead_letters"), .gauge, "Dead letters that are not written yet.") {
                $0.status.deadLettersPending
            },
            family(own("expired_records_total"), .counter, "Records deleted while unfinished.") {
                $0.status.expired
            },
            family(own("invalid_delay_headers_total"), .counter, "Unreadable delivery times.") {
                $0.invalidHeaders
            },
            MetricFamily(
                own("oldest_record_age_seconds"), .gauge, "Age of the oldest unfinished record.",
                rows, reports.map { Double($0.status.oldestAgeMs) / 1000 }),
            MetricFamily(
                own("load_seconds"), .gauge, "Time that loading the share-partition took.", rows,
                reports.map { Double($0.loadMs) / 1000 }),
        ]
    }

    /// Returns the backlog of each group in each topic.
    private func backlogFamilies(_ reports: [ShareReport]) -> [MetricFamily] {
        var rows = LabelTable()
        var topics: [[SharePartitionStatus]] = []
        for (group, own) in UTF8Dictionary(grouping: reports, by: \.group).sortedByKey() {
            let byTopic = UTF8Dictionary(grouping: own.map(\.status), by: \.topic)
            for (topic, partitions) in byTopic.sortedByKey() {
                rows.add([("group", group), ("topic", topic)])
                topics.append(partitions)
            }
        }
        func sum(
            _ name: String, _ help: String, _ value: (SharePartitionStatus) -> some BinaryInteger
        ) -> MetricFamily {
            let sums: [Int] = topics.map { $0.reduce(0) { $0 + Int(value($1)) } }
            return MetricFamily(MetricName("martlet_share_\(name)"), .gauge, help, rows, sums)
        }
        let ages: [Double] = topics.map { Double($0.map(\.oldestAgeMs).max() ?? 0) / 1000 }
        return [
            sum("ready_records", "Records that can be delivered now.") { $0.ready },
            sum("waiting_records", "Records that wait for a time or a key.") { $0.waiting },
            sum("pending_dead_letters", "Dead letters that are not written yet.") {
                $0.deadLettersPending
            },
            MetricFamily(
                MetricName("martlet_share_oldest_record_age_seconds"), .gauge,
                "Age of the oldest unfinished record.", rows, ages),
        ]
    }

    private func blockingOffsets(_ reports: [ShareReport]) -> MetricFamily {
        var rows = LabelTable()
        var offsets: [Int] = []
        for report in reports {
            let status = report.status
            guard let offset = status.blockingOffset else { continue }
            let reason = status.oldestState?.rawValue ?? "none"
            rows.add(
                labels(of: report) + [
                    ("reason", reason), ("limit", status.limit?.rawValue ?? "none"),
                ])
            offsets.append(Int(offset))
        }
        return MetricFamily(
            MetricName("martlet_share_blocking_offset"), .gauge,
            "Offset of the unfinished record that holds up later records.", rows, offsets)
    }
}
