import ClusterController
import KafkaSecurity
import KafkaText
import NodeStatus

/// Finds the topics, groups and principals that have moved to this cluster, so that the source's
/// ACLs no longer apply to them.
struct MovedApplications {
    /// The progress of a topic. A group or a principal is as far as the last of its topics.
    enum Stage: Comparable {
        case following
        /// A promotion is pending.
        case moving
        case moved
    }

    typealias Resource = (name: String, stage: Stage)

    /// The link's topics, including those that it is about to create, and its retired ones.
    private(set) var topics: [String: Stage] = [:]
    /// The stage of anything that uses none of these topics.
    private let rest: Stage
    private let sorted: [Resource]
    private var groups: [Resource] = []
    /// The ALLOW ACLs for the records of topics, by principal.
    private let localGrants: UTF8Dictionary<[ACL]>
    private let sourceGrants: UTF8Dictionary<[ACL]>

    init(
        _ link: LinkSettings, _ image: MetadataImage, states: [String: LinkedTopic],
        _ cluster: SourceCluster, source: [ACL]
    ) {
        rest = link.mode == .copy ? .following : .moving
        let retired = RetiredTopics(link)
        for name in retired.names { topics[name] = .moved }
        for name in TopicPlan.names(in: cluster, link, linked: [:])
        where image.topics[name] == nil
            && !retired.contains(name, sourceID: cluster.topics[name]?.topicID ?? .zero)
        {
            topics[name] = .following
        }
        for (name, state) in states {
            let follows = state.phase == .copying || state.phase == .aligning
            topics[name] = follows ? .following : state.phase.copies ? .moving : .moved
        }
        sorted = topics.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        localGrants = Self.grants(image.acls(ownedBy: link).map(\.acl))
        sourceGrants = Self.grants(source)
    }

    /// Whether some topics have moved and others follow, so that groups may be on either side.
    var isSplit: Bool { sorted.contains { $0.stage > rest } }

    /// Records the topics in which a group has offsets.
    mutating func add(group: String, topics names: [String]) {
        if let stage = names.compactMap({ topics[$0] }).min() { groups.append((group, stage)) }
    }

    /// Returns the known topics or groups that an ACL covers.
    func covered(by acl: ACL) -> [Resource] {
        guard acl.resource == .topic else {
            return acl.resource == .group ? groups.filter { acl.covers($0.name) } : []
        }
        guard acl.isTopicPattern else {
            return topics[acl.name].map { [(acl.name, $0)] } ?? []
        }
        return sorted.filter { acl.covers($0.name) }
    }

    /// Returns the stage of an ACL that covers no known topic or group.
    ///
    /// - Parameter isRestriction: whether the change takes a permission away.
    func stage(of acl: ACL, isRestriction: Bool) -> Stage {
        guard acl.resource != .topic else { return rest }
        let used = stages(of: acl.principal, localGrants).filter { $0 != .following }.min()
        // The source forgets the offsets of a group that has moved.
        if acl.resource == .group, isRestriction { return used ?? rest }
        return stages(of: acl.principal, sourceGrants).contains(.following)
            ? .following : used ?? rest
    }

    /// Returns the stages of the topics that a principal may read or write.
    private func stages(of principal: String, _ grants: UTF8Dictionary<[ACL]>) -> Set<Stage> {
        let own =
            principal == ACL.anyUser
            ? grants.values.flatMap { $0 } : (grants[principal] ?? []) + (grants[ACL.anyUser] ?? [])
        return Set(own.flatMap { covered(by: $0).map(\.stage) })
    }

    private static func grants(_ acls: [ACL]) -> UTF8Dictionary<[ACL]> {
        var found: UTF8Dictionary<[ACL]> = [:]
        for acl in acls
        where acl.resource == .topic && acl.permission == .allow
            && [.read, .write, .all].contains(acl.operation)
        {
            found[acl.principal, default: []].append(acl)
        }
        return found
    }
}

extension ACL {
    /// The principal that matches all users.
    static let anyUser = "User:*"

    /// Whether the ACL can cover more than one topic.
    var isTopicPattern: Bool {
        resource == .topic && (pattern == .prefixed || name == Self.wildcard)
    }
}
