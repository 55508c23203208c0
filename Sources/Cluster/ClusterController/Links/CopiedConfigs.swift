import KafkaConfig
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The topic configs that a link copies from its source.
package enum CopiedConfigs {
    /// The configs that determine which records a topic accepts and keeps.
    package static let all = retention.union([
        "compression.gzip.level", "compression.lz4.level", "compression.type",
        "compression.zstd.level", "delete.retention.ms", "errors.deadletterqueue.group.enable",
        "max.message.bytes", "message.timestamp.after.max.ms", "message.timestamp.before.max.ms",
        "message.timestamp.type", "min.cleanable.dirty.ratio", "segment.bytes", "segment.ms",
    ])

    /// Those that can free records, and so belong to the copy with `retention=own`. The check for
    /// missed tombstones needs the source's `delete.retention.ms`, which frees only tombstones.
    package static let retention = limits.union([
        "cleanup.policy", "max.compaction.lag.ms", "min.compaction.lag.ms",
    ])

    /// The limits of retention, for which a negative value means none.
    package static let limits: Set<String> = ["retention.bytes", "retention.ms"]

    /// Returns whether one value of a key in `retention` keeps every record that another keeps.
    package static func keepsAll(_ value: ConfigValue?, of other: ConfigValue?) -> Bool {
        switch (value, other) {
        case (.number(let own)?, .number(let rest)?): own < 0 || 0...own ~= rest
        case (.list(let own)?, .list(let rest)?): own.allSatisfy(rest.contains)
        default: false
        }
    }
}

extension Controller {
    /// Rejects a user's change of a topic config that the topic's link would revert.
    func checkCopiedConfigs(_ next: [String: String], of topic: String) throws(DecisionFailure) {
        guard let state = image.linkState(of: topic),
            state.phase.copies || state.phase == .aligning,
            let values = image.linkConfigs[state.link],
            let link = try? LinkSettings(name: state.link, values: values), link.id == state.linkID
        else { return }
        let old = topicConfigs(of: topic)
        let new = topicConfigs(overriddenBy: ConfigSet(next))
        let followed = CopiedConfigs.all.subtracting(state.absentConfigs)
            .subtracting(link.followsRetention ? [] : CopiedConfigs.retention)
        guard let key = followed.filter({ old.value(named: $0) != new.value(named: $0) }).min()
        else { return }
        let alternative =
            CopiedConfigs.retention.contains(key)
            ? "set retention=own with martlet link alter --name \(link.name), so that deletions "
                + "at the source no longer reach the copies"
            : "promote the topic first"
        throw .init(
            .invalidConfig,
            "\(key) of topic \(topic) follows the source of link \(link.name), which would revert "
                + "the change. Change it at the source, or \(alternative).")
    }

    /// Returns whether a link has the defaults of 0.2.0, or would have them if it were created now.
    package func hasLegacyDefaults(_ link: LinkSettings) -> Bool {
        link.values["id"] == nil ? !storesLinkVerdicts : link.isLegacy
    }

    /// Returns the replication factor of a link's new copy, given that of the source's topic.
    package func replicationFactor(of link: LinkSettings, source: Int) -> Int16 {
        if link.replicationFactor > 0 { return link.replicationFactor }
        let kept = hasLegacyDefaults(link) ? 0 : min(source, image.usableBrokers.count)
        return max(settings.defaultReplicationFactor, Int16(clamping: kept))
    }

    /// Returns the topic that a `create` step requests.
    package func newTopic(
        for step: LinkStep, of link: LinkSettings
    ) -> CreateTopicsRequest.CreatableTopic {
        .init(
            name: step.topic, numPartitions: step.partitions,
            replicationFactor: replicationFactor(of: link, source: Int(step.number ?? 0)),
            configs: step.configs.sorted { $0.key < $1.key }.map { .init(name: $0, value: $1) })
    }
}

extension LinkedTopic {
    /// Records the overrides that the link has set, which distinguishes them from a user's.
    package mutating func noteCopied(_ configs: [String: String]) {
        copiedRetention.merge(configs.filter { CopiedConfigs.retention.contains($0.key) }) { $1 }
    }
}
