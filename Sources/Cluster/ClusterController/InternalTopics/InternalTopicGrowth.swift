import KafkaProtocol
import KafkaText
import KafkaWire

extension Controller {
    private static let minInSyncKey = "min.insync.replicas"

    /// Decides to give internal topics the replicas that they lack because the cluster had fewer
    /// brokers when they were made, up to Kafka's default of 3.
    ///
    /// Of a topic whose replication factor is configured, or whose replicas an operator has chosen,
    /// nothing is changed; nor of any while a broker is fenced or shutting down: it may be back
    /// soon. While replicas are being added, `min.insync.replicas` asks for no more than there
    /// were, so that the topic stays writable; it follows once all replicas are in sync.
    ///
    /// - Returns: the topics that get replicas.
    public func growInternalTopics(
        using generator: inout some RandomNumberGenerator
    ) -> Decision<[InternalTopic]> {
        var decision = Decision<[InternalTopic]>([], isAtomic: false)
        guard image.brokers.values.allSatisfy(\.isActive) else { return decision }
        var notes = InternalTopicNotes(image)
        for topic in InternalTopic.allCases where !isReplicationConfigured(of: topic) {
            guard let found = image.topics[topic.name] else {
                notes.remove(.growing, of: topic)
                continue
            }
            let added =
                notes.has(.manualReplicas, of: topic)
                ? [] : replicasToAdd(to: found, topic, using: &generator)
            if !added.isEmpty {
                decision.response.append(topic)
                decision.records += minimumWhileGrowing(of: topic, found, &notes) + added
            } else if notes.has(.growing, of: topic), found.hasAllInSync {
                decision.records += minimumOnceGrown(of: topic, found)
                notes.remove(.growing, of: topic)
            }
        }
        decision.records = withClearedELR(decision.records) + notes.records
        return decision
    }

    /// Reassignments that add replicas where the placement of a new partition would have them. A
    /// partition that is being reassigned has its turn afterwards.
    private func replicasToAdd(
        to found: TopicImage, _ topic: InternalTopic,
        using generator: inout some RandomNumberGenerator
    ) -> [MetadataRecord] {
        let brokers = image.usableBrokers
        let factor = replicationFactor(of: topic, brokers: brokers.count)
        let short = found.partitions.filter {
            $0.replicas.count < factor && !$0.isReassigning && $0.leader != PartitionImage.noLeader
        }
        guard !short.isEmpty else { return [] }
        var placer = ReplicaPlacer(brokers, using: &generator)
        let placed: [[Int32]]
        do throws(DecisionFailure) {
            placed = try placer.place(
                partitions: short.count, replicas: factor, using: &generator)
        } catch {
            // Every log directory is cordoned: there is no place for a replica.
            return []
        }
        let change = ElectionRules(self).changes(in: found)
        return zip(short, placed).compactMap { partition, brokers in
            var change = change(partition)
            change.reassign(to: keeping(partition.replicas, among: brokers))
            return change.record().map { .partitionChangeRecord($0) }
        }
    }

    /// `placed` with all of `replicas` in it: each takes the place of another one in its rack, so
    /// that the partition is spread over as many racks.
    private func keeping(_ replicas: [Int32], among placed: [Int32]) -> [Int32] {
        var kept = placed
        for replica in replicas where !kept.contains(replica) {
            let rack = image.brokers[replica]?.rack
            let others = kept.indices.filter { !replicas.contains(kept[$0]) }
            let index =
                others.last { rack.hasSameBytes(as: image.brokers[kept[$0]]?.rack) } ?? others.last
            if let index { kept[index] = replica }
        }
        return kept
    }
}

extension Controller {
    /// Sees to it that a topic can be written to while its new replicas are not in sync yet: they
    /// count as replicas from the beginning, and so does the minimum.
    private func minimumWhileGrowing(
        of topic: InternalTopic, _ found: TopicImage, _ notes: inout InternalTopicNotes
    ) -> [MetadataRecord] {
        let resource = ConfigResource.topic(topic.name)
        guard !notes.has(.manualMinimum, of: topic) else { return [] }
        let own = image.configs[resource][Self.minInSyncKey]
        // What coordinators make has a minimum of its own, or the brokers'; anything else is an
        // operator's.
        guard (own == nil) == (topic == .groups) || notes.has(.growing, of: topic) else {
            return []
        }
        notes.add(.growing, of: topic)
        let least = found.partitions.map(\.replicas.count).min() ?? 1
        guard topicConfigs(of: topic.name).number(Self.minInSyncKey) > least else { return [] }
        return [.configRecord(ConfigRecord(resource, Self.minInSyncKey, "\(least)"))]
    }

    /// Gives a topic the minimum that it would have, were it made now.
    private func minimumOnceGrown(
        of topic: InternalTopic, _ found: TopicImage
    ) -> [MetadataRecord] {
        let resource = ConfigResource.topic(topic.name)
        let replicas = found.partitions.map(\.replicas.count).min() ?? 1
        let value = minInSyncReplicas(of: topic, replicas: replicas).map { "\($0)" }
        guard value != image.configs[resource][Self.minInSyncKey] else { return [] }
        return [.configRecord(ConfigRecord(resource, Self.minInSyncKey, value))]
    }
}

extension TopicImage {
    /// Whether no partition is being reassigned or lacks a replica in its in-sync set.
    fileprivate var hasAllInSync: Bool {
        partitions.allSatisfy { !$0.isReassigning && $0.isr.count == $0.replicas.count }
    }
}
