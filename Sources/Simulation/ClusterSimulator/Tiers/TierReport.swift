import ClusterController
import KafkaWire
import RemoteLog

extension TierChecker {
    /// The number of a partition's most recent store requests in a report.
    private static let reportedRequests = 60

    /// Describes the replicas, the catalog, the objects and the recent store requests of the
    /// partitions that a violation names, or else of all partitions.
    func report(on violation: String) -> [String] {
        let named = allPartitions.filter { partition in
            violation.split(separator: " ").contains {
                $0.hasPrefix(partition.key.description) || partition.owns(String($0))
            }
        }
        return ["at \(Trace.time(world.scheduler.now)) s:"]
            + (named.isEmpty ? partitions : named).flatMap(report)
    }

    private func report(_ partition: StoredPartition) -> [String] {
        let image = partition.image
        var lines = [
            "\(partition.key) of topic \(partition.topicID)"
                + "\(partition.isDeleted ? " (deleted)" : ""): leader \(image.leader) in epoch "
                + "\(image.leaderEpoch), in sync \(image.isr) of \(image.replicas), unclean "
                + "epochs \(partition.uncleanEpochs.sorted()), may start at "
                + "\(world.history.deletionLimit(of: partition.key))"
        ]
        for node in world.nodes where world.options.topology.brokers.contains(node.id) {
            let absence = "\(node.name) \(node.isUp ? "has no replica" : "is down")"
            let state = partition.replica(on: node)?.description ?? absence
            lines.append("  " + state + (node.isHalted ? " (halted)" : ""))
        }
        lines.append("  " + (partition.catalog?.summary ?? "no catalog"))
        let referenced = partition.catalog?.referencedKeys ?? []
        let keys = store.memory.objects.keys.filter {
            partition.owns($0) && !referenced.contains($0)
        }
        lines += keys.sorted().map { "  not in the catalog: \($0)" }
        let requests = store.journal.entries.filter { $0.keys.contains(where: partition.owns) }
        return lines
            + requests.suffix(Self.reportedRequests).map { "  \(Trace.time($0.instant)) \($0)" }
    }
}

extension Catalog {
    /// The catalog's name, offsets and segments in one line.
    var summary: String {
        func text(_ segments: [RemoteSegment]) -> String {
            segments.map { "\($0.used)\($0.used == $0.offsets ? "" : " of \($0.offsets)")" }
                .joined(separator: ", ")
        }
        return "\(layout.catalogKey(version).dropFirst(layout.catalogsPrefix.count)): start "
            + "\(logStartOffset), epochs \(epochs.summary), segments [\(text(segments))]"
            + abandoned.map { ", abandoned [\(text($0.segments))]" }.joined()
    }
}
