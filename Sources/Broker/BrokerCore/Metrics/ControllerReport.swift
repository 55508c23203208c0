import BrokerMetrics
import ClusterController
import KafkaWire
import MetadataQuorum

/// The report of a node's controller thread: the metadata quorum's state and the thread's counters.
public struct ControllerReport: Sendable {
    var isActive: Bool
    /// Whether this node is the active controller or has recently fetched from it.
    public let hasController: Bool
    var quorum: QuorumMetrics
    var counts: ControllerCounts
    /// The time that the report describes (monotonic, ms).
    public var createdMs: Int64

    /// Returns the growth of the metadata log, in records per second, over a series of reports.
    static func rate(of reports: [ControllerReport]) -> Double {
        guard let first = reports.first, let last = reports.last, last.createdMs > first.createdMs
        else {
            return 0
        }
        let records = last.quorum.logEndOffset - first.quorum.logEndOffset
        return 1000 * Double(records) / Double(last.createdMs - first.createdMs)
    }

    /// Returns the average time in ms that metadata batches waited for a majority, over a series of
    /// reports.
    static func commitLatency(of reports: [ControllerReport]) -> Double {
        guard let first = reports.first?.quorum.commits, let last = reports.last?.quorum.commits,
            last.count > first.count
        else { return 0 }
        return Double(last.waitedMs - first.waitedMs) / Double(last.count - first.count)
    }
}

/// The counters of the controller thread.
struct ControllerCounts: Sendable {
    /// ISR changes of the partitions that this broker leads (`replicamanager`).
    var isrShrinks = 0
    var isrExpansions = 0
    var failedISRUpdates = 0
    /// The cluster-wide number of elected leaders that were not known to have all committed
    /// records.
    var uncleanElections = 0
    var network = NetworkFaults()
    /// The leaderless partitions that wait for replicas, and for an operator; 0 unless this node is
    /// the active controller.
    var waitingElections = (replicas: 0, unproven: 0)

    /// Updates the ISR counters from the partitions of `node` that a metadata change modified.
    /// Returns the events for the ISR changes of those that it leads, in partition order.
    mutating func countISRChanges(
        _ local: [(topic: TopicImage, partitions: [Int32])], before: MetadataImage,
        after: MetadataImage, node: Int32
    ) -> [ReplicationEvent] {
        var changes: [(name: TopicPartition, was: PartitionImage, now: PartitionImage)] = []
        for (topic, partitions) in local {
            guard let old = before.topics[topic.id] else { continue }
            for number in partitions {
                guard let was = old[number], let now = topic[number], now.leader == node,
                    now.isr != was.isr
                else { continue }
                changes.append((TopicPartition(topic: topic.name, partition: number), was, now))
            }
        }
        return changes.sorted { $0.name < $1.name }.flatMap {
            countISRChange(of: $0.name, from: $0.was, to: $0.now, in: after)
        }
    }

    private mutating func countISRChange(
        of name: TopicPartition, from was: PartitionImage, to now: PartitionImage,
        in image: MetadataImage
    ) -> [ReplicationEvent] {
        var events: [ReplicationEvent] = []
        let removed = was.isr.filter { !now.isr.contains($0) }
        if !removed.isEmpty {
            isrShrinks += 1
            let isLagging = removed.contains { id in
                guard now.replicas.contains(id), let broker = image.brokers[id] else {
                    return false
                }
                return broker.isActive
            }
            events.append(.isrShrank(name, from: was.isr, to: now.isr, isLagging: isLagging))
        }
        if now.isr.contains(where: { !was.isr.contains($0) }) {
            isrExpansions += 1
            // An empty ISR is refilled by an election, for every partition of a restarted cluster.
            if !was.isr.isEmpty { events.append(.isrExpanded(name, from: was.isr, to: now.isr)) }
        }
        return events
    }
}
