import ClusterController
import KafkaWire
import NodeStatus

/// The statuses that the brokers of this cluster have reported for one link.
struct LinkProgress {
    private let brokers: [BrokerLinkStatus]
    private let partitions: [TopicPartition: PartitionLinkStatus]

    init(_ brokers: [BrokerLinkStatus]) {
        self.brokers = brokers
        partitions = Dictionary(brokers.flatMap(\.partitions).map { ($0.partition, $0) }) {
            $0.leaderEpoch >= $1.leaderEpoch ? $0 : $1
        }
    }

    /// Returns a partition's status if it has the topic's revision and current leader epoch.
    func status(of partition: Int32, in topic: LinkContext.Topic) -> PartitionLinkStatus? {
        let status = partitions[TopicPartition(topic: topic.image.name, partition: partition)]
        let isCurrent =
            status?.revision == topic.state.revision
            && status?.leaderEpoch == topic.image[partition]?.leaderEpoch
        return isCurrent ? status : nil
    }

    /// Returns a partition's log start offset, also from a status of an earlier revision.
    func logStartOffset(of partition: TopicPartition) -> Int64? {
        partitions[partition]?.logStartOffset
    }

    /// Returns the statuses of all partitions of a topic, or the first that is not settled.
    func settled(_ topic: LinkContext.Topic) -> Result<[PartitionLinkStatus], LinkFinding> {
        var all: [PartitionLinkStatus] = []
        for partition in topic.image.partitions {
            let status = status(of: partition.id, in: topic)
            guard let status, status.isSettled, status.problem == nil else {
                let remedy =
                    topic.state.phase == .aligning
                    ? "Start or reassign absent ones."
                    : "If too few are in sync, start their brokers or lower min.insync.replicas."
                if let problem = status?.problem, problem.kind.isRejection {
                    return .failure(problem)
                }
                let reason =
                    status.map {
                        $0.problem?.message ?? "Its replicas have not caught up. \(remedy)"
                    }
                    ?? "Its leader has not reported the phase \(topic.state.phase.rawValue)."
                return .failure(
                    LinkFinding(.waiting, "\(topic.image.name)-\(partition.id)", reason))
            }
            all.append(status)
        }
        return .success(all)
    }

    /// Returns the topics whose groups' offsets are clamped next. A promotion never waits for an
    /// alignment, which needs the source, and an alignment never waits for another.
    func clamped(among topics: [LinkContext.Topic]) -> [LinkContext.Topic] {
        let finishing = topics.filter { $0.state.phase == .finishing }
        guard finishing.isEmpty else { return finishing }
        return topics.filter { $0.state.needsClamp && (try? settled($0).get()) != nil }
    }

    /// Returns whether the coordinators of all `shards` have completed a pass for the topics.
    func covers(
        _ topics: [LinkContext.Topic], shards: Int,
        by pass: (BrokerLinkStatus) -> BrokerLinkStatus.GroupPass?
    ) -> Bool {
        let fingerprint = Self.fingerprint(topics)
        let passes = brokers.compactMap(pass).filter { $0.fingerprint == fingerprint }
        return Set(passes.flatMap(\.shards)).isSuperset(of: 0..<Int32(shards))
    }

    /// Returns the groups that the coordinators could not carry over while the given topics were
    /// `syncing`; `nil` until those of all `shards` have completed a pass.
    func omittedGroups(syncing topics: [LinkContext.Topic], shards: Int) -> [LinkFinding]? {
        guard covers(topics, shards: shards, by: \.finalCopy) else { return nil }
        let fingerprint = Self.fingerprint(topics)
        let current = brokers.filter { $0.finalCopy?.fingerprint == fingerprint }
        return shards == 0 ? [] : current.flatMap(\.omissions)
    }

    /// Returns a number that identifies some topics and their revisions.
    static func fingerprint(_ topics: [LinkContext.Topic]) -> Int64 {
        let sum = topics.reduce(UInt64(0)) { sum, topic in
            var mixer = SplitMix64(seed: topic.image.id.low &+ UInt64(topic.state.revision))
            return sum &+ mixer.next()
        }
        return Int64(sum >> 1)
    }
}
