import KafkaConfig
import KafkaSecurity
import KafkaWire
import NodeStatus

/// The parsed links of an image, and their topics.
package struct ConfiguredLinks: Sendable {
    /// The links, by name.
    package private(set) var links: [String: LinkSettings] = [:]
    /// The links that cannot run because this version rejects their configs, by name.
    package private(set) var unreadable: [String: LinkFinding] = [:]
    /// The topics of each link ID, by name.
    private var topics: [KafkaUUID: [String: LinkedTopic]] = [:]

    /// Creates the value for a cluster without links.
    package init() {}

    package init(_ image: MetadataImage) {
        update([.allBrokers], in: image)
    }

    /// Applies changes to the configs of some resources.
    package mutating func update(_ changed: Set<ConfigResource>, in image: MetadataImage) {
        var changed = changed
        if changed.contains(.allBrokers) {
            let before = Set(links.values.map(\.id))
            (links, unreadable) = Self.settings(in: image)
            if Set(links.values.map(\.id)) != before {
                topics = Dictionary(links.values.map { ($0.id, [:]) }) { $1 }
                if !links.isEmpty { changed = Set(image.configs.resources) }
            }
        }
        guard !links.isEmpty else { return }
        for resource in changed where resource.type == .topic {
            let state = image.linkState(of: resource.name)
            for link in links.values {
                topics[link.id]?[resource.name] = state?.linkID == link.id ? state : nil
            }
        }
    }

    /// Parses the configs of all links.
    static func settings(
        in image: MetadataImage
    ) -> (valid: [String: LinkSettings], invalid: [String: LinkFinding]) {
        var valid: [String: LinkSettings] = [:]
        var invalid: [String: LinkFinding] = [:]
        for (name, values) in image.linkConfigs {
            do throws(ConfigError) {
                valid[name] = try LinkSettings(name: name, values: values)
            } catch {
                invalid[name] = LinkFinding(
                    .unavailable, "",
                    "The link does not run until its settings are corrected with `martlet link "
                        + "alter`, or the broker is upgraded: \(error)")
            }
        }
        return (valid, invalid)
    }

    /// Returns a link's topics, including the promoted ones, by name.
    package func topics(of link: LinkSettings) -> [String: LinkedTopic] { topics[link.id] ?? [:] }

    /// Returns the generation of a topic that is linked and not promoted. Without links, it does
    /// no lookup.
    package func generation(ofCopy topic: String, in image: MetadataImage) -> Int32? {
        guard !links.isEmpty || !unreadable.isEmpty else { return nil }
        let state =
            unreadable.isEmpty
            ? topics.values.compactMap { $0[topic] }.first : image.linkState(of: topic)
        return state?.phase == .promoted ? nil : state?.generation
    }
}

extension MetadataImage {
    /// Whether a link exists.
    package var hasLinks: Bool {
        configs[.allBrokers].names.contains { LinkConfigs.split($0) != nil }
    }

    /// The stored configs of each link, by name. A later version may have written them.
    var linkConfigs: [String: [String: String]] {
        hasLinks ? LinkSettings.values(in: configs[.allBrokers].texts) : [:]
    }

    /// Returns the state of a topic that a link copies or has copied.
    package func linkState(of topic: String) -> LinkedTopic? {
        configs[.topic(topic)][.martletLinkState].flatMap(LinkedTopic.init(json:))
    }

    /// Returns the outcome of a topic's last promotion or alignment.
    package func linkReport(of topic: String) -> LinkReport? {
        configs[.topic(topic)][.martletLinkReport].flatMap { JSONFields($0) }.map(LinkReport.init)
    }

    /// Returns whether a link keeps a topic read-only. An unreadable state counts as that.
    package func isLinked(_ topic: String) -> Bool {
        configs[.topic(topic)][.martletLinkState] != nil && linkState(of: topic)?.phase != .promoted
    }

    /// Returns the ACLs in order of ID. A link's ACLs share the upper half of its ID.
    package func acls(ownedBy link: LinkSettings) -> [(id: KafkaUUID, acl: ACL, isOwned: Bool)] {
        security.acls.compactMap { id, record in
            record.acl.map { (id, $0, id.high == link.id.high) }
        }
    }
}
