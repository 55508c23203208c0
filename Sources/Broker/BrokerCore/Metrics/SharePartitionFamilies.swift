import BrokerMetrics
import NodeStatus
import SharePartitions

/// The metrics of share requests, sessions and share-partitions (KIP-1103).
extension NodeMetrics {
    func sharePartitionFamilies() -> [MetricFamily] {
        guard let registry = view.shares else { return [] }
        return shareRequestFamilies() + registry.families(detail, now: now)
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

}
