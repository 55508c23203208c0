import KafkaText

/// The internal topics of Kafka Streams applications, which are named after their groups.
extension SourceCluster {
    /// The endings of changelogs and repartition topics, including those of foreign-key joins.
    private static let stateSuffixes = [
        "-changelog", "-repartition", "-subscription-registration-topic",
        "-subscription-response-topic",
    ]

    /// Returns the changelog and repartition topics that are named after a group, sorted.
    func stateTopics(ofGroup group: String) -> [String] {
        let prefix = Array((group + "-").utf8)
        return topics.keys.filter {
            $0.utf8.starts(with: prefix) && Self.isStateTopic($0, after: prefix.count)
        }.sorted()
    }

    /// Returns `stateTopics(ofGroup:)` for every group that could have any, in one pass.
    func stateTopicsByGroup() -> UTF8Dictionary<[String]> {
        var found: UTF8Dictionary<[String]> = [:]
        for name in topics.keys.filter({ Self.isStateTopic($0, after: 0) }).sorted() {
            for (index, byte) in name.utf8.enumerated()
            where byte == UInt8(ascii: "-") && Self.isStateTopic(name, after: index + 1) {
                let group = String(decoding: name.utf8.prefix(index), as: UTF8.self)
                found[group, default: []].append(name)
            }
        }
        return found
    }

    /// Returns whether a name continues after `start` bytes with a store's name and a suffix.
    private static func isStateTopic(_ name: String, after start: Int) -> Bool {
        let rest = String(decoding: name.utf8.dropFirst(start), as: UTF8.self)
        let isJoin = rest.hasSuffix("-topic") && rest.hasPrefix("KTABLE-FK-JOIN-SUBSCRIPTION-")
        return isJoin || stateSuffixes.contains { rest.hasSuffix($0) && rest != $0 }
    }
}
