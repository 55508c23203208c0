import ClusterLinks
import KafkaConfig
import KafkaSecurity
import KafkaText
import MartletClient
import NodeStatus

/// A topic as one cluster describes it.
struct DescribedTopic {
    var id = KafkaUUID.zero
    var partitions: [TopicDescription.Partition] = []
    /// The effective configs.
    var configs: [String: String] = [:]
    /// The names of the configs that are set on the topic.
    var overrides: Set<String> = []

    /// The state of the link that copies or has copied the topic into that cluster.
    var linkState: LinkedTopic? {
        configs[ConfigKey.martletLinkState.name].flatMap(LinkedTopic.init(json:))
    }

    /// Returns whether `cleanup.policy` includes a policy.
    func has(policy: String) -> Bool {
        configs["cleanup.policy"]?.split { $0 == "," || $0 == " " }.contains { $0 == policy }
            == true
    }

    /// Returns a numeric config; -1 if it is missing.
    func number(_ name: String) -> Int64 { configs[name].flatMap { Int64($0) } ?? -1 }
}

/// A topic that both clusters have, and that the link copies or has copied.
struct TopicPair {
    let name: String
    let source: DescribedTopic
    let copy: DescribedTopic
    let state: LinkedTopic

    /// Whether this cluster has stopped copying the topic.
    var isPromoted: Bool { !state.phase.isCopy }

    /// Returns the differences in the number of partitions and in the configs.
    func findings(_ link: LinkSettings) -> [VerificationFinding] {
        var found: [VerificationFinding] = []
        let theirs = source.partitions.count
        let own = isPromoted ? state.sharedPartitions.map(Int.init) : nil
        if theirs > copy.partitions.count || theirs < own ?? copy.partitions.count {
            let values = Self.values("\(theirs)", "\(copy.partitions.count)", of: "partitions")
            found.append(.init(.difference, .topic, name, values.text, details: values.json))
        }
        for (key, text) in source.configs.sorted(by: { $0.key < $1.key })
        where !key.hasPrefix("martlet.") && !Self.isEqual(key, text, copy.configs[key]) {
            let isCopied = link.copies(config: key)
            guard isCopied || source.overrides.contains(key) else { continue }
            let values = Self.values(text, copy.configs[key], of: key)
            let message = values.text + (isCopied ? "" : " The link does not copy this config.")
            found.append(
                .init(isCopied ? .difference : .note, .config, name, message, details: values.json))
        }
        return found
    }

    private static func isEqual(_ key: String, _ one: String, _ two: String?) -> Bool {
        guard one != two, let two, let definition = TopicConfigs.definition(key) else {
            return one == two
        }
        // A value that this version rejects differs from every value that it accepts.
        let value = try? definition.parse(one)
        return value != nil && value == (try? definition.parse(two))
    }

    private static func values(
        _ source: String, _ copy: String?, of name: String
    ) -> (text: String, json: JSONValue) {
        (
            "\(name): \(source) at the source, \(copy ?? "none") here.",
            [
                "name": .string(name), "source": .string(source),
                "copy": copy.map { .string($0) } ?? .null,
            ]
        )
    }
}

/// A group's position in one partition of both clusters.
struct PositionComparison {
    /// The source's offset when the verification started, and after `copy` was read.
    var earlier: CommittedOffset
    var later: CommittedOffset
    var copy: CommittedOffset?
    /// The start of the copy's log, and the end of its copied records. The link clamps to them.
    var start: Int64
    var end: Int64
    /// Whether consumers may have committed here, and not only the link.
    var mayHaveMoved = false

    /// Returns `nil` if the position here is one that the group has had at the source.
    func finding(_ group: String, _ partition: TopicPartition) -> VerificationFinding? {
        let offsets = [earlier.offset.rawValue, later.offset.rawValue].sorted()
        var weight = VerificationFinding.Weight.difference
        var consequence = "Its consumers would start at auto.offset.reset."
        if let own = copy?.offset.rawValue {
            if max(own, start) < min(offsets[0], end) {
                consequence = "Its consumers would repeat records."
            } else if own > max(offsets[1], start) {
                weight = mayHaveMoved ? .note : weight
                consequence =
                    mayHaveMoved ? "The group has moved here." : "Its consumers would skip records."
            } else if earlier == later, own == offsets[1], !mayHaveMoved,
                copy?.metadata.hasSameBytes(as: later.metadata) == false
            {
                consequence = "The offsets have different metadata."
            } else {
                return nil
            }
        }
        let own = copy.map { "\($0.offset)" } ?? "none"
        return VerificationFinding(
            weight, .group, group,
            "\(partition): offset \(later.offset) at the source, \(own) here. \(consequence)",
            details: [
                "partition": .string("\(partition)"), "source": .integer(later.offset.rawValue),
                "copy": copy.map { .integer($0.offset.rawValue) } ?? .null,
            ])
    }
}

/// The ACLs of both clusters that a link selects.
struct ACLComparison {
    var source: Set<ACL>
    var copy: Set<ACL>
    /// The link's topics that no longer follow the source.
    var promoted: [String]
    /// Whether the source once had all of this cluster's ACLs, because the link is reversed.
    var isReverse = false

    /// The differences. Operators lock moved applications out of the source, so a DENY that only
    /// it has, or an ALLOW that it lacks, is expected after a promotion. This cluster's own
    /// principals are not compared.
    var findings: [VerificationFinding] {
        func hasMoved(_ acl: ACL) -> Bool {
            acl.resource == .topic ? promoted.contains(where: acl.covers) : !promoted.isEmpty
        }
        let principals = Set(source.map { UTF8Key($0.principal) })
        let missing = source.subtracting(copy).map { acl in
            Self.finding(acl, only: .source, isExpected: acl.permission == .deny && hasMoved(acl))
        }
        let extra = copy.subtracting(source).map { acl in
            let isOwn = !isReverse && !principals.contains(UTF8Key(acl.principal))
            let isRevoked = acl.permission == .allow && hasMoved(acl)
            // The link narrows a DENY that also covers moved applications.
            let isPart = acl.pattern == .literal && source.contains { $0.implies(acl) }
            return Self.finding(acl, only: .copy, isExpected: isOwn || isRevoked || isPart)
        }
        return (missing + extra).sorted { UTF8Key($0.subject) < UTF8Key($1.subject) }
    }

    private static func finding(
        _ acl: ACL, only side: LinkSide, isExpected: Bool
    ) -> VerificationFinding {
        let subject =
            "\(acl.permission.name) \(acl.principal) from \(acl.host) to \(acl.operation.name) "
            + "\(acl.resource.name) \(acl.name) (\(acl.pattern.name))"
        return VerificationFinding(
            isExpected ? .note : .difference, .acl, subject, "only \(side.location).")
    }
}

extension ACL {
    /// Returns whether this ACL has the effect of a literal one on that one's resource.
    fileprivate func implies(_ literal: ACL) -> Bool {
        covers(literal.name)
            && ACL(permission, principal, operation, resource, literal.name, host: host) == literal
    }
}
