import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus

/// The entries of a topic's report for the offsets that a leader sets aside or skips.
extension LinkContext {
    /// Returns the step that must report a cut first, because no later leader could reconstruct it.
    func announcement(
        of cut: LogCut, in local: Range<Offset>, by leader: LocalLeader, _ state: LinkedTopic
    ) -> LinkStep? {
        let name = leader.partition
        guard let start = cut.setAsideStart(in: local) else { return nil }
        let range = LinkReport.Offsets(
            partition: name.partition, start: start.rawValue, end: local.upperBound.rawValue,
            broker: nodeID)
        let known = image.linkReport(of: name.topic)?.setAside ?? []
        let isKnown = known.contains {
            ($0.partition, $0.broker) == (range.partition, range.broker)
                && $0.start <= range.start && $0.end >= range.end
        }
        guard state.phase == .aligning, range.start < range.end, !isKnown,
            known.count < LinkReport.maxEntries, let topic = image.topics[leader.topicID]
        else { return nil }
        var step = LinkStep(.setAside, topic, state)
        // A reversal ends this cluster's own transactions, whose coordinators may still commit.
        let producers = host.read(leader) { $0.log.producersInTransaction() } ?? []
        let open = producers.compactMap { $0.openTransaction(in: name.partition) }
        step.report = LinkReport(setAside: [range], open: state.sharedPartitions == nil ? [] : open)
        return step
    }

    /// One finding for each copy that has skipped offsets, because the source had deleted them.
    var expiredOffsets: [LinkFinding] {
        topics(where: \.copies).compactMap { topic, _ in
            let ranges = image.linkReport(of: topic.name)?.expired ?? []
            guard !ranges.isEmpty else { return nil }
            let listed = ranges.prefix(10).map {
                "\($0.start) to \($0.end - 1) of partition \($0.partition)"
            }
            let more =
                ranges.count > listed.count ? ", and others that the brokers have logged" : ""
            return LinkFinding(
                .omitted, topic.name,
                "The source deleted records before the first copy reached them, and the copy "
                    + "continues after them, because retention=source. It skipped offsets "
                    + "\(listed.joined(separator: ", "))\(more).")
        }
    }

    /// Returns the step that stores skipped offsets; `nil` if it would not change the report.
    func step(
        expiring range: Range<Offset>, of leader: LocalLeader, _ state: LinkedTopic
    ) -> LinkStep? {
        let known = image.linkReport(of: leader.partition.topic) ?? LinkReport(setAside: [])
        let added = [
            LinkReport.Offsets(
                partition: leader.partition.partition, start: range.lowerBound.rawValue,
                end: range.upperBound.rawValue, broker: nodeID)
        ]
        guard known.adding(expired: added) != known, let topic = image.topics[leader.topicID]
        else { return nil }
        var step = LinkStep(.expired, topic, state)
        step.report = LinkReport(setAside: []).adding(expired: added)
        return step
    }
}
