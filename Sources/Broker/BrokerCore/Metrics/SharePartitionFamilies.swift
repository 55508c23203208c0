import BrokerMetrics
import NodeStatus
import SharePartitions

/// The state and the counters of one loaded share-partition. Counters start when it is loaded.
struct ShareReport {
    let group: String
    let status: SharePartitionStatus
    let rangeCount: Int
    let lockTimeouts: Int64
    let invalidHeaders: Int
    let deadLetterAttempts: Int
    let deadLetterFailures: Int
    let loadMs: Int64
}

/// The metrics of the share-partitions that this node leads, and of its share sessions (KIP-1103).
extension NodeMetrics {
    func sharePartitionFamilies() -> [MetricFamily] {
        guard let registry = view.shares else { return [] }
        let reports = registry.cells(of: nil).compactMap { $0.report(now: now) }
        return shareRequestFamilies() + shareSessionFamilies(registry) + deliveryFamilies(reports)
            + [blockingOffsets(reports)]
    }

    private func shareRequestFamilies() -> [MetricFamily] {
        func total(_ value: (LoopShares.Counters) -> Int) -> Int {
            loops.reduce(0) { $0 &+ value($1.shareCounters) }
        }
        func topics(_ name: String, _ help: String, _ value: Int) -> MetricFamily {
            .counter("server", "BrokerTopicMetrics", name, help, value)
        }
        let kinds: [(Acknowledgement.Kind, String)] = [
            (.accept, "Accept"), (.release, "Release"), (.reject, "Reject"), (.renew, "Renew"),
        ]
        var types = LabelTable()
        for (_, name) in kinds { types.add([(label("ackType", "acktype"), name)]) }
        return [
            topics("TotalShareFetchRequestsPerSec", "ShareFetch requests.", total(\.fetches)),
            topics(
                "FailedShareFetchRequestsPerSec", "ShareFetch requests with a partition error.",
                total(\.failedFetches)),
            topics(
                "TotalShareAcknowledgementRequestsPerSec", "Requests with acknowledgements.",
                total(\.acknowledgeRequests)),
            topics(
                "FailedShareAcknowledgementRequestsPerSec",
                "Requests with a failed acknowledgement.", total(\.failedAcknowledgeRequests)),
            .counter(
                "server", "DelayedShareFetchMetrics", "ExpiresPerSec",
                "ShareFetch requests that waited for their whole timeout.", total(\.expiredFetches)),
            MetricFamily(
                MetricName("server", "ShareGroupMetrics", "RecordAcknowledgementsPerSec"), .counter,
                "Acknowledged records.", types,
                kinds.map { kind, _ in total { $0.records[Int(kind.rawValue)] } }),
        ]
    }

    private func shareSessionFamilies(_ registry: ShareRegistry) -> [MetricFamily] {
        let (sessions, partitions, disconnected) = registry.withSessions {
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
                registry.charge(0)),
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
