import ClusterController
import KafkaConfig
import KafkaProtocol
import NodeStatus

/// The effective configs of a topic at the source.
struct SourceConfigs {
    private let entries: [DescribeConfigsResponse.DescribeConfigsResourceResult]

    /// The configs that determine which records a topic accepts and keeps.
    static let copied: Set<String> = [
        "cleanup.policy", "compression.gzip.level", "compression.lz4.level", "compression.type",
        "compression.zstd.level", "delete.retention.ms", "errors.deadletterqueue.group.enable",
        "max.compaction.lag.ms", "max.message.bytes", "message.timestamp.after.max.ms",
        "message.timestamp.before.max.ms", "message.timestamp.type", "min.cleanable.dirty.ratio",
        "min.compaction.lag.ms", "segment.bytes", "segment.ms",
    ]
    /// The configs that `retention=own` leaves to this cluster.
    static let retention: Set<String> = ["retention.bytes", "retention.ms"]

    init(_ entries: [DescribeConfigsResponse.DescribeConfigsResourceResult]) {
        self.entries = entries.sorted { $0.name < $1.name }
    }

    /// The topic's own link, if the source is Martlet.
    var linkState: LinkedTopic? {
        entries.first { $0.name == ConfigKey.martletLinkState.name }?.value
            .flatMap(LinkedTopic.init(json:))
    }

    /// Returns the overrides that give a local topic the source's values, and findings for the
    /// configs that do not carry over.
    func changes(
        of topic: String, in controller: Controller, followsRetention: Bool
    ) -> (configs: [String: String], findings: [LinkFinding]) {
        let local = controller.topicConfigs(of: topic)
        let own = controller.image.configs[.topic(topic)]
        var configs: [String: String] = [:]
        var omitted: [String] = []
        for entry in entries where !entry.name.hasPrefix("martlet.") {
            let isRetention = Self.retention.contains(entry.name)
            guard let text = entry.value, followsRetention || !isRetention else { continue }
            let isOverride = entry.configSource == 1
            let value = try? TopicConfigs.definition(entry.name)?.parse(text)
            let isEqual = value != nil && local.value(named: entry.name) == value
            guard value != nil, isRetention || Self.copied.contains(entry.name) else {
                if isOverride, !isEqual { omitted.append("\(entry.name)=\(text)") }
                continue
            }
            if !isEqual || isOverride && own[entry.name] == nil { configs[entry.name] = text }
        }
        guard !omitted.isEmpty else { return (configs, []) }
        let message = "These configs are not copied: \(omitted.joined(separator: ", "))."
        return (configs, [LinkFinding(.unsupported, topic, message)])
    }
}
