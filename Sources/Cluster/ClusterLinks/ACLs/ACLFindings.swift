import ClusterController
import KafkaSecurity
import KafkaText
import NodeStatus

extension LinkContext {
    /// Returns the restrictions that the link has copied in the last hour and that are still in
    /// effect, each with the command that undoes it.
    func recentRestrictions() -> [LinkFinding] {
        let stored = ACLRestrictions(json: settings.values[ACLRestrictions.key])
        let recent = stored.recent(at: host.now.wallMs).map(\.acl)
        guard !recent.isEmpty else { return [] }
        let existing = Set(image.acls(ownedBy: settings).map(\.acl))
        var messages = recent.filter { existing.contains($0) == ($0.permission == .deny) }.map {
            "In the last hour, the link has \($0.permission == .deny ? "added" : "removed") "
                + "\($0.summary) for \($0.principal), as at the source. If that was meant for the "
                + "source alone, undo it here after the promotion: \($0.undoCommand)"
        }
        if recent.count == ACLRestrictions.maxEntries {
            messages.append(
                "The link lists only \(recent.count) of the restrictions that it has copied in "
                    + "the last hour. Check the others with martlet acls --list.")
        }
        return messages.map { LinkFinding(.omitted, "ACLs", $0) }
    }
}

extension ACLPlan {
    /// Returns the findings of a dry run.
    func preview(_ link: LinkSettings, _ image: MetadataImage) -> [LinkFinding] {
        var findings = LinkFinding.omitting(omitted)
        let overreaching = overreaching(link, image)
        let foreignDenials = foreignDenials
        if !overreaching.isEmpty {
            let message =
                "These ACLs of the source, and their later removal, also apply to topics here that "
                + "the link does not copy: \(LinkFinding.list(overreaching)). To prevent that, "
                + "narrow them at the source, or set acls=none."
            findings.append(LinkFinding(.conflict, "ACLs", message))
        }
        if !foreignDenials.isEmpty {
            let message =
                "This cluster has ACLs for the link's topics that the source lacks: "
                + "\(LinkFinding.list(foreignDenials)). Remove those that would lock an "
                + "application out."
            findings.append(LinkFinding(.conflict, "ACLs", message))
        }
        if link.isDiscovered, hasRestrictions {
            let message =
                "The source has taken away permissions that still apply here. The link copies that "
                + "within sync.interval.ms."
            findings.append(LinkFinding(.waiting, "ACLs", message).about(.acls))
        }
        return findings
    }
}

extension LinkFinding {
    /// The number of one principal's ACLs that a finding names.
    private static let maxNamedACLs = 10

    /// Returns the finding for the ACLs that only a reversed link's own cluster has, if any.
    static func keeping(_ acls: [ACL]) -> [LinkFinding] {
        guard !acls.isEmpty else { return [] }
        let message =
            "This cluster has ACLs that the source lacks: \(list(acls)). Remove those that were "
            + "revoked there, and add the others at the source."
        return [LinkFinding(.omitted, "ACLs", message).about(.acls)]
    }

    fileprivate static func list(_ acls: [ACL]) -> String {
        list(names: acls.map { "\($0.summary) for \($0.principal)" }.sorted())
    }

    private static func list(names: [String]) -> String {
        let more = names.count - maxNamedACLs
        return names.prefix(maxNamedACLs).joined(separator: ", ")
            + (more > 0 ? ", and \(more) more" : "")
    }

    /// Returns a finding for each principal that has ACLs which `acls=selected` omits.
    static func omitting(_ acls: [ACL]) -> [LinkFinding] {
        let principals = Dictionary(grouping: acls) { UTF8Key($0.principal) }
        return principals.sorted { $0.key < $1.key }.map { principal, own in
            // The ACLs of other topics and groups are the least likely to be missed.
            let names = own.map { ($0.resource == .cluster ? 0 : 1, $0.summary) }.sorted(by: <)
            return LinkFinding(
                .omitted, principal.string,
                "acls=selected omits these ACLs of \(principal): \(list(names: names.map(\.1))). "
                    + "Create those that are needed here, or set acls=all.")
        }
    }
}

extension ACL {
    /// The ACL without its principal, such as `ALLOW READ on TOPIC orders*`.
    fileprivate var summary: String {
        "\(permission.name) \(operation.name) on \(resource.name) \(name)"
            + (pattern == .prefixed ? "*" : "") + (host == Self.wildcard ? "" : " from \(host)")
    }

    /// The command that removes this DENY, or adds this ALLOW.
    fileprivate var undoCommand: String {
        let option =
            switch resource {
            case .topic: "--topic"
            case .group: "--group"
            case .cluster: "--cluster"
            case .transactionalID: "--transactional-id"
            case .delegationToken: "--delegation-token"
            case .user: "--user-principal"
            }
        let target = resource == .user ? "User:\(name)" : name
        let kind = permission == .deny ? "--deny" : "--allow"
        var words = ["martlet acls --bootstrap-server $NEW"]
        words.append(permission == .deny ? "--remove --force" : "--add")
        words += ["\(kind)-principal", principal.shellQuoted]
        if host != Self.wildcard { words += ["\(kind)-host", host.shellQuoted] }
        words += ["--operation", operation.name.filter { $0 != "_" }, option]
        if resource != .cluster { words.append(target.shellQuoted) }
        if pattern == .prefixed { words.append("--resource-pattern-type prefixed") }
        return words.joined(separator: " ")
    }
}

extension String {
    fileprivate var shellQuoted: String {
        let parts = unicodeScalars.split(separator: "'", omittingEmptySubsequences: false)
        return "'" + parts.map { String($0) }.joined(separator: "'\\''") + "'"
    }
}
