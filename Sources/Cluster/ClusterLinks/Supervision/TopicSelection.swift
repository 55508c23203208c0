import ClusterController
import KafkaProtocol
import KafkaText
import NodeStatus

/// Compares the alternatives of a link's `topics`, such as the names in `--topics`, with the
/// source's topics.
struct TopicSelection {
    private let link: LinkSettings
    private let cluster: SourceCluster
    private let pattern: String
    /// The topics that match `topics` but are not copied, in order of name.
    private let excluded: [String]

    /// The number of alternatives that are examined.
    static let maxAlternatives = 1000

    init(_ link: LinkSettings, _ cluster: SourceCluster) {
        self.link = link
        self.cluster = cluster
        pattern = link.values["topics"]?.javaTrimmed ?? ".*"
        excluded = cluster.topics.keys.filter { name in
            name != TopicName.schemas && !cluster.isReserved(name) && link.excludes(topic: name)
        }.sorted()
    }

    /// The topics that `topics` names and only the default of `topics.exclude` omits, with items.
    var overruled: [LinkFinding] {
        guard link.values["topics.exclude"] == nil else { return [] }
        return named.map { exclusion(of: $0).about(.topic($0)) }
    }

    /// The other excluded topics that an operator may expect, and the alternatives without a match.
    var notes: [LinkFinding] {
        let named = named
        let isDefault = link.values["topics.exclude"] == nil
        let expected = isDefault ? Set(excluded).subtracting(named).sorted() : named
        return expected.map(exclusion) + Self.alternatives(of: pattern).compactMap(mismatch)
            + listedExclusions
    }

    /// The alternatives that are names of topics, but not of one that the source has listed.
    var unlisted: [String] {
        Self.alternatives(of: pattern).filter {
            TopicName.flaw(of: $0) == nil && link.selects(topic: $0) && !cluster.isReserved($0)
                && !isMatched($0)
        }
    }

    /// The excluded topics of the alternatives that select nothing else.
    private var named: [String] {
        guard !excluded.isEmpty, link.values["topics"] != nil else { return [] }
        let names = Self.alternatives(of: pattern).flatMap { alternative -> [String] in
            let matches = Self.matcher(alternative)
            let own = excluded.filter(matches)
            guard !own.isEmpty else { return [] }
            return cluster.topics.keys.contains { matches($0) && link.selects(topic: $0) }
                ? [] : own
        }
        return Set(names).sorted()
    }

    private func exclusion(of name: String) -> LinkFinding {
        let cause = link.values["topics.exclude"] == nil ? "the default of " : ""
        return LinkFinding(
            .omitted, name,
            "It matches topics, but \(cause)topics.exclude omits it. To copy it, set "
                + "topics.exclude to a pattern that does not match it.")
    }

    private func mismatch(_ alternative: String) -> LinkFinding? {
        if cluster.isReserved(alternative) {
            return LinkFinding(.omitted, alternative, "Internal topics are never copied.")
        }
        if isMatched(alternative) { return nil }
        return LinkFinding(
            .omitted, alternative,
            "'\(alternative)' in topics matches no topic of the source. Correct it, or grant the "
                + "link's principal DESCRIBE on the topic." + Self.hint(for: alternative))
    }

    private func isMatched(_ alternative: String) -> Bool {
        cluster.topics[alternative] != nil
            || cluster.topics.keys.contains(where: Self.matcher(alternative))
    }

    /// The alternatives of `topics.exclude` that are lists, and so exclude nothing.
    private var listedExclusions: [LinkFinding] {
        Self.alternatives(of: link.values["topics.exclude"] ?? "")
            .filter { $0.contains(",") && !isMatched($0) }.map {
                let message = "'\($0)' in topics.exclude matches no topic of the source."
                return LinkFinding(.omitted, $0, message + Self.hint(for: $0))
            }
    }

    /// Returns a sentence for an alternative that looks like a list, or nothing.
    static func hint(for alternative: String) -> String {
        alternative.contains(",") ? " It is a regular expression, so separate names with |." : ""
    }

    static func matcher(_ alternative: String) -> (String) -> Bool {
        let pattern = try? JavaBacktrackingPattern(alternative)
        return { pattern?.matches($0) == true }
    }

    /// Splits a regular expression at the `|` outside its groups and classes. One with flags or
    /// quoted text, which reach across them, stays whole.
    static func alternatives(of pattern: String) -> [String] {
        if pattern.contains("(?") || pattern.contains("\\Q") { return [pattern] }
        var found = [""]
        var groups = 0
        var classes = 0
        var isEscaped = false
        for character in pattern {
            switch character {
            case _ where isEscaped: isEscaped = false
            case "\\": isEscaped = true
            case "[": classes += 1
            case "]": classes = max(0, classes - 1)
            case "(" where classes == 0: groups += 1
            case ")" where classes == 0: groups -= 1
            case "|" where classes == 0 && groups == 0:
                found.append("")
                continue
            default: break
            }
            found[found.count - 1].append(character)
        }
        return Array(found.filter { !$0.isEmpty }.prefix(maxAlternatives))
    }
}

extension SourceCluster {
    /// Returns whether a topic belongs to the cluster itself, and is never copied.
    func isReserved(_ name: String) -> Bool {
        // Two catalogs must not own the same files.
        topics[name]?.isInternal == true || TopicName.isInternal(name) || name == TopicName.tables
    }
}
