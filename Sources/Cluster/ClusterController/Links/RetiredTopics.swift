import KafkaConfig
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The topics that a link has promoted and that were then deleted here: the value of its key
/// `retired.topics`. The link does not copy them again, because their applications have moved.
package struct RetiredTopics: Sendable {
    /// The key, without the prefix and the link's name.
    package static let key = "retired.topics"
    /// The length beyond which the oldest topics are dropped. It holds at least 100.
    static let maxBytes = 30_000

    /// `NAME:ID` for each topic, with its ID at the source, oldest first.
    private var entries: [String]
    private var index: Set<String>

    package init(_ link: LinkSettings) {
        entries = (link.values[Self.key] ?? "").split(separator: ",").map(String.init)
        index = Set(entries)
    }

    /// The topics' names.
    package var names: [String] { entries.map { String($0.prefix { $0 != ":" }) } }

    /// Returns whether a topic of the source is retired. A new one with its name is not.
    package func contains(_ name: String, sourceID: KafkaUUID) -> Bool {
        index.contains("\(name):\(sourceID)") || index.contains("\(name):\(KafkaUUID.zero)")
    }

    /// Returns the value with more topics.
    func adding(_ topics: [(name: String, state: LinkedTopic)]) -> String {
        var all = (entries + topics.map { "\($0.name):\($0.state.sourceTopicID)" })[...]
        var bytes = all.reduce(-1) { $0 + $1.utf8.count + 1 }
        while bytes > Self.maxBytes { bytes -= all.removeFirst().utf8.count + 1 }
        return all.joined(separator: ",")
    }
}

extension Controller {
    /// Returns the records that add the promoted ones among deleted topics to their links' lists.
    func recordsRetiring(_ deleted: [(name: String, state: LinkedTopic)]) -> [MetadataRecord] {
        // Martlet 0.2.0 does not run a link that has an unknown key.
        guard storesLinkVerdicts else { return [] }
        let links = ConfiguredLinks.settings(in: image).valid.sorted { $0.key < $1.key }
        return links.compactMap { name, link in
            let own = deleted.filter { $0.state.linkID == link.id && !$0.state.phase.isCopy }
            guard !own.isEmpty else { return nil }
            let key = LinkConfigs.name(of: RetiredTopics.key, in: name)
            return .configRecord(ConfigRecord(.allBrokers, key, RetiredTopics(link).adding(own)))
        }
    }
}
