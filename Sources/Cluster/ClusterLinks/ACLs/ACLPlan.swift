import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus

/// The steps that give this cluster the source's ACLs. They delete only ACLs that the link created.
///
/// No restriction, which is a removed ALLOW or an added DENY, reaches an application that is moving
/// or has moved. One that also covers other topics or groups is split into literal ACLs.
struct ACLPlan {
    private typealias Removal = (id: KafkaUUID, acl: ACL)

    /// The source's ACLs that the link does not select.
    let omitted: [ACL]
    /// The selected topics that an ALLOW names, and that the link does not know.
    let unknownTopics: [String]
    /// The selected ACLs that this cluster lacks, and the link's that the source lacks.
    private let missing: [ACL]
    private let surplus: [Removal]
    private let existing: Set<ACL>
    /// In a reversed link, this cluster's own selected ACLs that the source lacks.
    private let unmatched: [ACL]
    /// The source's selected ACLs, and this cluster's own that are not among them.
    private let wanted: [ACL]
    private let foreign: [ACL]
    /// The progress of the applications. It needs the groups that `groupACLs` cover.
    var moved: MovedApplications

    init(_ link: LinkSettings, _ image: MetadataImage, source: [ACL], _ moved: MovedApplications) {
        let names = moved.topics.keys.sorted()
        func isSelected(_ acl: ACL) -> Bool {
            link.copies(acl, topics: names) { moved.topics[$0] != nil }
        }
        let wanted = source.filter(isSelected)
        let local = image.acls(ownedBy: link)
        let existing = Set(local.map(\.acl))
        let kept = Set(wanted)
        omitted = source.filter { !kept.contains($0) }
        let named = wanted.filter { $0.resource == .topic && $0.pattern == .literal }
            .filter { $0.permission == .allow }.map(\.name)
        unknownTopics = Set(named).filter {
            TopicName.flaw(of: $0) == nil && link.copies(topic: $0) && moved.topics[$0] == nil
        }.sorted()
        missing = wanted.filter { !existing.contains($0) }
        surplus = local.filter { $0.isOwned && !kept.contains($0.acl) }.map { ($0.id, $0.acl) }
        foreign = local.filter { !$0.isOwned && !kept.contains($0.acl) }.map(\.acl)
        unmatched = link.isReverse ? foreign.filter(isSelected) : []
        self.wanted = wanted
        self.existing = existing
        self.moved = moved
    }

    /// The differing ACLs of groups.
    var groupACLs: [ACL] { (missing + surplus.map(\.acl)).filter { $0.resource == .group } }

    /// The ACLs that may have been revoked at the source while this cluster did not follow it. They
    /// may also have been created here since, so only an operator can remove them.
    var leftovers: [ACL] {
        unmatched.filter { acl in
            (acl.resource != .topic || !moved.covered(by: acl).isEmpty)
                && stage(of: acl, isRestriction: false) != .moved
        }
    }

    /// This cluster's own DENY ACLs for the link's topics, which the source lacks.
    var foreignDenials: [ACL] {
        foreign.filter {
            $0.resource == .topic && $0.permission == .deny && !moved.covered(by: $0).isEmpty
        }
    }

    /// Returns the selected ACLs that also cover topics of this cluster that are not the link's.
    func overreaching(_ link: LinkSettings, _ image: MetadataImage) -> [ACL] {
        let others = image.topics.names.filter {
            moved.topics[$0] == nil && !TopicName.isInternal($0) && !link.copies(topic: $0)
        }
        return wanted.filter { $0.isTopicPattern && others.contains(where: $0.covers) }
    }

    /// Returns the steps. No state in between allows more than the old or the new ACLs.
    func steps() -> [LinkStep] {
        let (restrictions, relaxations) = changes()
        return restrictions + relaxations
    }

    /// Whether the source has taken away a permission that this cluster is about to lose too.
    var hasRestrictions: Bool { !changes().restrictions.isEmpty }

    private func changes() -> (restrictions: [LinkStep], relaxations: [LinkStep]) {
        var denials: [ACL] = []
        var withheld: [ACL] = []
        for acl in missing where acl.permission == .deny {
            let parts = followingParts(of: acl)
            denials += parts
            if parts != [acl] { withheld.append(acl) }
        }
        let needed = Set(denials)
        let unwanted = surplus.filter { !needed.contains($0.acl) }
        let grants = missing.filter { $0.permission == .allow && mayGrant($0, despite: withheld) }
        let lifted = unwanted.filter {
            $0.acl.permission == .deny && stage(of: $0.acl, isRestriction: false) == .following
        }
        let revocations = unwanted.filter { $0.acl.permission == .allow }.flatMap(revoke)
        return (additions(denials) + revocations, additions(grants) + lifted.map(Self.removal))
    }

    /// Returns the stage of the least advanced application that an ACL applies to.
    private func stage(of acl: ACL, isRestriction: Bool) -> MovedApplications.Stage {
        moved.covered(by: acl).map(\.stage).min()
            ?? moved.stage(of: acl, isRestriction: isRestriction)
    }

    /// Returns the ACLs that apply a DENY to the applications that still follow, and to no other.
    private func followingParts(of acl: ACL) -> [ACL] {
        guard stage(of: acl, isRestriction: true) == .following else { return [] }
        let covered = moved.covered(by: acl)
        let following = covered.filter { $0.stage == .following }
        return following.count == covered.count ? [acl] : acl.narrowed(to: following)
    }

    /// A pending promotion still takes new permissions, unless a DENY that it omits may limit them.
    private func mayGrant(_ acl: ACL, despite withheld: [ACL]) -> Bool {
        let stage = stage(of: acl, isRestriction: false)
        guard stage == .moving else { return stage == .following }
        return !withheld.contains { denial in
            let principals = [denial.principal, acl.principal]
            return denial.resource == acl.resource
                && (denial.covers(acl.name) || acl.covers(denial.name))
                && (principals[0] == principals[1] || principals.contains(ACL.anyUser))
        }
    }

    /// An ALLOW is removed only after literal ones have replaced it for the moved applications.
    private func revoke(_ entry: Removal) -> [LinkStep] {
        guard stage(of: entry.acl, isRestriction: true) == .following else { return [] }
        let kept = moved.covered(by: entry.acl).filter { $0.stage != .following }
        let replacements = additions(entry.acl.narrowed(to: kept))
        return replacements.isEmpty ? [Self.removal(entry)] : replacements
    }

    private func additions(_ acls: [ACL]) -> [LinkStep] {
        acls.filter { !existing.contains($0) }.map(Self.addition)
    }

    private static func removal(_ entry: Removal) -> LinkStep {
        var step = LinkStep(.removeACL)
        step.text = "\(entry.id)"
        return step
    }

    private static func addition(_ acl: ACL) -> LinkStep {
        var step = LinkStep(.addACL)
        step.acl = .init(
            resourceType: acl.resource.rawValue, resourceName: acl.name,
            resourcePatternType: acl.pattern.rawValue, principal: acl.principal, host: acl.host,
            operation: acl.operation.rawValue, permissionType: acl.permission.rawValue)
        return step
    }
}

extension ACL {
    /// Returns a literal ACL for each resource. A group named `*` cannot have one.
    fileprivate func narrowed(to resources: [MovedApplications.Resource]) -> [ACL] {
        resources.filter { $0.name != ACL.wildcard }.map {
            ACL(permission, principal, operation, resource, $0.name, host: host)
        }
    }
}
