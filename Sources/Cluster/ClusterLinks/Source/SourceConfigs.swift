import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The effective configs of a topic at the source.
struct SourceConfigs {
    /// The overrides to set on a copy, and findings for the configs that do not carry over.
    typealias Changes = (configs: [String: String], findings: [LinkFinding])

    private let entries: [DescribeConfigsResponse.DescribeConfigsResourceResult]

    init(_ entries: [DescribeConfigsResponse.DescribeConfigsResourceResult]) {
        self.entries = entries.sorted { $0.name < $1.name }
    }

    /// Returns the value of a key.
    subscript(name: String) -> String? { entries.first { $0.name == name }?.value }

    /// The topic's own link, if the source is Martlet.
    var linkState: LinkedTopic? {
        self[ConfigKey.martletLinkState.name].flatMap(LinkedTopic.init(json:))
    }

    /// The keys that a link would copy, but that the source does not have.
    var absentKeys: [String] { CopiedConfigs.all.filter { self[$0] == nil }.sorted() }

    /// Whether the topic's `cleanup.policy` includes `compact`.
    var isCompacted: Bool { value(of: "cleanup.policy")?.list?.contains("compact") == true }

    /// The topic's `delete.retention.ms`; `nil` unless it is compacted.
    var tombstoneLifetimeMs: Int64? { isCompacted ? value(of: "delete.retention.ms")?.number : nil }

    private func value(of name: String) -> ConfigValue? {
        self[name].flatMap { try? TopicConfigs.definition(name)?.parse($0) }
    }

    /// Returns the changes that give a local topic the source's values. Without
    /// `followsRetention`, they omit the keys that can free records.
    func changes(of topic: String, in controller: Controller, followsRetention: Bool) -> Changes {
        let local = controller.topicConfigs(of: topic)
        let own = controller.image.configs[.topic(topic)]
        var configs: [String: String] = [:]
        var omitted: [String] = []
        for entry in entries where !entry.name.hasPrefix("martlet.") {
            let isOwn = !followsRetention && CopiedConfigs.retention.contains(entry.name)
            guard let text = entry.value, !isOwn else { continue }
            let isOverride = entry.configSource == 1
            let value = try? TopicConfigs.definition(entry.name)?.parse(text)
            let isEqual = value != nil && local.value(named: entry.name) == value
            guard value != nil, CopiedConfigs.all.contains(entry.name) else {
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

/// The keys that can free records, for a link with `retention=own`.
extension SourceConfigs {
    /// Returns the overrides with which a topic starts to follow. A new topic takes the source's
    /// values, except for a longer default retention. An existing one takes those that keep more.
    func initialRetention(of topic: String, in controller: Controller) -> [String: String] {
        let local = controller.topicConfigs(of: topic)
        let isNew = controller.image.topics[topic] == nil
        var configs: [String: String] = [:]
        for (key, value) in retention(of: topic) where value != local.value(named: key) {
            let isTaken = isNew && !CopiedConfigs.limits.contains(key)
            if isTaken || CopiedConfigs.keepsAll(value, of: local.value(named: key)) {
                configs[key] = value.description
            }
        }
        return configs
    }

    /// Returns the source's values that keep more records, unless a user has set the key here, and
    /// a finding for the differences that remain.
    func laterRetention(
        of topic: String, _ state: LinkedTopic, _ link: LinkSettings, in controller: Controller
    ) -> Changes {
        let local = controller.topicConfigs(of: topic)
        let own = controller.image.configs[.topic(topic)]
        var configs: [String: String] = [:]
        var differences: [String] = []
        var losesRecords = false
        var obstacles: [LinkFinding] = []
        for (key, value) in retention(of: topic) {
            guard let current = local.value(named: key), current != value else { continue }
            let keepsAll = CopiedConfigs.keepsAll(current, of: value)
            let isLinks =
                own[key] == state.copiedRetention[key]
                && !(link.isLegacy && CopiedConfigs.limits.contains(key))
            // The registry's topic may have been created here with any policy.
            let isRequired = topic == TopicName.schemas && value == .list(["compact"])
            if isRequired || isLinks && !keepsAll && CopiedConfigs.keepsAll(value, of: current) {
                configs[key] = value.description
            } else if isLinks, !isCompacted, current.list?.contains("compact") == true {
                obstacles.append(Self.compaction(of: topic, source: value))
            } else if !keepsAll || own[key] != nil || isOverride(key) {
                differences.append("\(key)=\(current.description) (source: \(value.description))")
                losesRecords = losesRecords || !keepsAll
            }
        }
        guard !differences.isEmpty else { return (configs, obstacles) }
        let message =
            "With retention=own, the copy keeps \(differences.joined(separator: ", ")). "
            + (losesRecords ? "It may delete records that the source keeps. " : "")
            + "If the source's value is intended, set it here with martlet configs."
        return (configs, obstacles + [LinkFinding(.omitted, topic, message)])
    }

    private static func compaction(of topic: String, source: ConfigValue) -> LinkFinding {
        let message =
            "The copy is still compacted, but the source keeps all records of a key. If "
            + "cleanup.policy=\(source.description) is intended, set it here with martlet configs, "
            + "and then run martlet link recopy --force --topics \(topic)."
        return LinkFinding(.omitted, topic, message).about(.topic(topic), in: [topic])
    }

    private func isOverride(_ key: String) -> Bool {
        entries.contains { $0.name == key && $0.configSource == 1 }
    }

    /// Kafka Streams purges its repartition topics instead of limiting them. The purges do not
    /// follow, so such a copy keeps this cluster's limits.
    private func retention(of topic: String) -> [(key: String, value: ConfigValue)] {
        let isPurged =
            topic.hasSuffix("-repartition")
            && CopiedConfigs.limits.allSatisfy { value(of: $0)?.number ?? -1 < 0 }
        let keys = CopiedConfigs.retention.subtracting(isPurged ? CopiedConfigs.limits : [])
        return keys.sorted().compactMap { key in value(of: key).map { (key, $0) } }
    }
}
