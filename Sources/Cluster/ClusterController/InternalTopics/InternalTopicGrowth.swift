import KafkaConfig
import KafkaProtocol
import KafkaText
import KafkaWire

extension Controller {
    private static let minInSyncKey = ConfigKey.minInsyncReplicas

    /// Adds replicas to internal topics that were created when the cluster had fewer brokers, up to
    /// Kafka's default of 3.
    ///
    /// A topic is left unchanged if its replication factor is configured or an operator has chosen
    /// its replicas. No topic changes while a broker is fenced or shutting down, because it may
    /// return soon. While replicas are being added, `min.insync.replicas` is capped at the previous
    /// replica count so that the topic stays writable. It is raised once all replicas are in sync.
    ///
    /// - Returns: The decision, whose response lists the topics that gain replicas.
    public func growInternalTopics(
        using generator: inout some RandomNumberGenerator
    ) -> Decision<[InternalTopic]> {
        var decision = Decision<[InternalTopic]>([], isAtomic: false)
        guard image.brokers.activeCount == image.brokers.count else { return decision }
        var notes = InternalTopicMarkers(image)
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

    /// Returns reassignments that add replicas where a new partition would be placed. A partition
    /// that is already being reassigned is handled in a later pass.
    private func replicasToAdd(
        to found: TopicImage, _ topic: InternalTopic,
        using generator: inout some RandomNumberGenerator
    ) -> [MetadataRecord] {
        // This runs after every change of the metadata, so the usual case must visit no broker.
        let maximum = replicationFactor(of: topic, brokers: image.brokers.count)
        guard found.partitions.contains(where: { $0.lists.replicas.count < maximum }) else {
            return []
        }
        let brokers = image.stayingBrokers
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
            // Every log directory is cordoned, so no replica can be placed.
            return []
        }
        let change = ElectionRules(self).changes(in: found)
        return zip(short, placed).compactMap { partition, brokers in
            var change = change(partition)
            change.reassign(to: keeping(partition.replicas, among: brokers))
            return change.record().map { .partitionChangeRecord($0) }
        }
    }

    /// Returns the new placement `placed`, modified to include all existing `replicas`. Each of
    /// them preferably replaces a broker in its own rack, which preserves the rack spread.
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
    /// Returns the records that lower an internal topic's `min.insync.replicas` to its current
    /// replica count, so that it stays writable until the added replicas are in sync. They count as
    /// replicas immediately, which would otherwise raise the effective minimum ISR.
    private func minimumWhileGrowing(
        of topic: InternalTopic, _ found: TopicImage, _ notes: inout InternalTopicMarkers
    ) -> [MetadataRecord] {
        let resource = ConfigResource.topic(topic.name)
        guard !notes.has(.manualMinimum, of: topic) else { return [] }
        let own = image.configs[resource][Self.minInSyncKey]
        // Leave a `min.insync.replicas` that an operator has set or removed. As created, every
        // internal topic has an override of it except `__consumer_offsets`.
        guard (own == nil) == (topic == .groups) || notes.has(.growing, of: topic) else {
            return []
        }
        notes.add(.growing, of: topic)
        let minimum = found.partitions.map(\.replicas.count).min() ?? 1
        guard topicConfigs(of: topic.name).number(Self.minInSyncKey) > minimum else { return [] }
        return [.configRecord(ConfigRecord(resource, Self.minInSyncKey.name, "\(minimum)"))]
    }

    /// Returns the records that give a topic the `min.insync.replicas` it would get if created now.
    private func minimumOnceGrown(
        of topic: InternalTopic, _ found: TopicImage
    ) -> [MetadataRecord] {
        let resource = ConfigResource.topic(topic.name)
        let replicas = found.partitions.map(\.replicas.count).min() ?? 1
        let value = minInSyncReplicas(of: topic, replicas: replicas).map { "\($0)" }
        guard value != image.configs[resource][Self.minInSyncKey] else { return [] }
        return [.configRecord(ConfigRecord(resource, Self.minInSyncKey.name, value))]
    }
}

extension TopicImage {
    /// Whether every replica is in sync and no partition is being reassigned.
    fileprivate var hasAllInSync: Bool {
        partitions.allSatisfy { !$0.isReassigning && $0.isr.count == $0.replicas.count }
    }
}
