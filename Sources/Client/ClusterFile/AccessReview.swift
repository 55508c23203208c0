import KafkaSecurity
import KafkaText

/// Access that a plan would take from the user who applies it, or from the nodes.
package struct Lockout: Equatable, Sendable {
    /// False if it depends on something that the cluster does not reveal.
    package let isCertain: Bool
    package let place: Place
    package let message: String
}

/// Evaluates the ACLs after each request of a plan, with the authorizer that the nodes use.
///
/// A client cannot read its principal, its address or the authorizer's settings. So the review
/// tries every combination that explains the access that the client has now.
package struct AccessReview {
    private static let openKey = "allow.everyone.if.no.acl.found"

    /// Someone who is not a super user, with a value of `allow.everyone.if.no.acl.found`.
    private struct Candidate {
        let requester: Requester
        let isOpen: Bool
    }

    /// The ACLs at one time.
    private struct Rules {
        private let open: Authorizer
        private let closed: Authorizer

        init(_ acls: Set<ACL>) {
            var settings = Authorizer.Settings()
            closed = Authorizer(settings, acls)
            settings.allowsWithoutRules = true
            open = Authorizer(settings, acls)
        }

        func allow(_ right: AccessRight, to who: Candidate) -> Bool {
            (who.isOpen ? open : closed)
                .allows(right.operation, right.resource, right.name, by: who.requester)
        }
    }

    private let plan: ClusterPlan
    private let current: ClusterSpec
    private let wanted: ClusterSpec
    private let initial: Rules
    private let batches: [[ClusterPlan.Change]]
    /// The hosts of the ACLs on the cluster and on topics, by principal.
    private var hosts = UTF8Dictionary<Set<String>>()

    package init(_ plan: ClusterPlan, from current: ClusterSpec, to wanted: ClusterSpec) {
        self.plan = plan
        self.current = current
        self.wanted = wanted
        initial = Rules(Set(current.acls.map(\.acl)))
        batches = plan.aclBatches
        for (acl, _) in current.acls + wanted.acls where [.cluster, .topic].contains(acl.resource) {
            hosts[acl.principal, default: []].insert(acl.host)
        }
    }

    /// Whether the plan changes ACLs or deletes credentials.
    package static func isNeeded(for plan: ClusterPlan) -> Bool {
        plan.changes.contains { $0.acl != nil || $0.deletedAccount != nil }
    }

    package func lockouts(_ facts: AccessFacts) -> [Lockout] {
        aclLockouts(facts) + [credentialLockout(facts)].compactMap(\.self)
    }

    // MARK: ACLs

    private func aclLockouts(_ facts: AccessFacts) -> [Lockout] {
        guard !batches.isEmpty else { return [] }
        let settings = facts.mayBeSet(Self.openKey) ? [false, true] : [false]
        let observed = facts.observed.sorted { $0.key.resource.rawValue > $1.key.resource.rawValue }
        var callers = candidates(facts.user, settings).filter { who in
            facts.isSuperUser != true && observed.allSatisfy { initial.allow($0, to: who) == $1 }
        }
        var mayBeExempt = facts.mayBeSuperUser
        if callers.isEmpty, !mayBeExempt {
            // A plug-in builds the principals or takes the decisions, or the ACLs just changed.
            callers = candidates(nil, settings).filter { initial.allow(.init(.alter), to: $0) }
            mayBeExempt = true
        }
        let nodeUser = facts.nodeUser
        let isSameUser = nodeUser != nil && nodeUser == facts.user
        let nodeSettings = mayBeExempt ? settings : Array(Set(callers.map(\.isOpen)))
        let nodes = candidates(nodeUser, nodeSettings).filter {
            initial.allow(.init(.clusterAction), to: $0) && !(isSameUser && callers.isEmpty)
        }
        let callerName = facts.user.map { " (User:\($0))" } ?? ""
        return [
            lockout(
                "the user who runs this command\(callerName)", facts.user, callers, mayBeExempt,
                needs: callerRights, untilDeletions: deletionRights),
            lockout(
                "the nodes", nodeUser, nodes,
                isSameUser ? mayBeExempt : facts.mayBeSet("super.users"),
                needs: [.init(.clusterAction)], untilDeletions: []),
        ].compactMap(\.self)
    }

    /// The rights with which the user can repair ACLs, and apply the same files again.
    private var callerRights: [AccessRight] {
        var rights = [AccessRight(.alter), AccessRight(.describe)]
        let readsConfigs = wanted.resources.contains { $0.owner.section != .topics }
        if readsConfigs || current.sections[.quotas] != nil {
            rights += [AccessRight(.describeConfigs), AccessRight(.alterConfigs)]
        }
        for case .topic(let name) in wanted.resources.map(\.owner) {
            rights += [.init(.describe, topic: name), .init(.describeConfigs, topic: name)]
        }
        return rights
    }

    /// The rights for the deletions that follow the creation of ACLs.
    private var deletionRights: [AccessRight] {
        plan.changes.filter { $0.sign == "-" }.compactMap { change in
            switch change.action {
            case .deleteTopic(let name): AccessRight(.delete, topic: name)
            case .configure(.topic(let name), _): AccessRight(.alterConfigs, topic: name)
            default: nil
            }
        }
    }

    private func lockout(
        _ party: String, _ user: String?, _ candidates: [Candidate], _ mayBeExempt: Bool,
        needs: [AccessRight], untilDeletions: [AccessRight]
    ) -> Lockout? {
        var losses: [(right: AccessRight, changes: [ClusterPlan.Change], who: Candidate)] = []
        var admitted = candidates
        var acls = Set(current.acls.map(\.acl))
        for batch in batches where !admitted.isEmpty {
            acls.formSymmetricDifference(batch.compactMap(\.acl))
            let rules = Rules(acls)
            let rights = needs + (batch[0].sign == "+" ? untilDeletions : [])
            admitted = admitted.filter { who in
                let lost = rights.first { !rules.allow($0, to: who) && initial.allow($0, to: who) }
                if let lost { losses.append((lost, batch, who)) }
                return lost == nil
            }
        }
        guard let (right, changes, who) = losses.first else { return nil }
        let related = changes.filter {
            $0.acl?.resource == right.resource && $0.acl?.covers(right.name) == true
        }
        let named = related.filter {
            [who.requester.principal.description, "User:*"].contains($0.acl?.principal)
        }
        let cause = named.first { $0.acl?.permission == .deny } ?? named.first ?? related.first
        var doubts: [String] = []
        if mayBeExempt { doubts.append("super.users") }
        if !admitted.isEmpty {
            doubts.append(user == nil ? "the principal and address" : "the address")
        }
        if !doubts.isEmpty, losses.allSatisfy(\.who.isOpen) { doubts.append(Self.openKey) }
        let principal = user.map { "User:\($0)" } ?? "that principal"
        return Lockout(
            isCertain: doubts.isEmpty, place: (cause ?? changes[0]).place,
            message: "The changes to ACLs \(doubts.isEmpty ? "would" : "may") lock out \(party), "
                + "who would lose \(right)."
                + (doubts.isEmpty
                    ? "" : " The cluster does not reveal \(doubts.joined(separator: ", or ")).")
                + " List an ACL that allows it to \(principal), and none that denies it.")
    }

    /// Returns a candidate for each principal, address and setting that the ACLs distinguish.
    private func candidates(_ user: String?, _ settings: [Bool]) -> [Candidate] {
        let named = hosts.sortedByKey().compactMap { Principal($0.key) }
        // No ACL names the empty user, or covers the empty host.
        let principals = user.map { [Principal(user: $0)] } ?? [Principal(user: "")] + named
        return principals.flatMap { principal in
            let own = (hosts[principal.description] ?? []).union(hosts["User:*"] ?? [])
            return ([""] + own.sorted().flatMap(Self.addresses)).flatMap { host in
                settings.map { Candidate(requester: Requester(principal, host: host), isOpen: $0) }
            }
        }
    }

    /// Returns an ACL's address, or the first and last address of its range.
    private static func addresses(_ host: String) -> [String] {
        guard NetworkRange(host) != nil else { return NetworkAddress(host) == nil ? [] : [host] }
        let parts = host.split(separator: "/").map(String.init)
        guard var last = NetworkAddress(parts[0])?.bytes, let bits = Int(parts[1]) else {
            return []
        }
        for bit in bits..<last.count * 8 { last[bit / 8] |= 0x80 >> (bit % 8) }
        return [parts[0], NetworkAddress(last)?.description].compactMap(\.self)
    }

    // MARK: Credentials

    /// The plan spares the credentials of a user whose name is known.
    private func credentialLockout(_ facts: AccessFacts) -> Lockout? {
        for change in plan.changes {
            guard let account = change.deletedAccount else { continue }
            let party: String
            if facts.user == nil, facts.mechanism == account.mechanism {
                party = "the user who runs this command, whose name is not in --command-config"
            } else if !facts.nodesMayUse(account.mechanism) {
                continue
            } else if facts.brokers.isEmpty {
                party = "the nodes, whose mechanism this user may not describe"
            } else {
                party = "the nodes, which use that mechanism and do not reveal their user"
            }
            return Lockout(
                isCertain: false, place: change.place,
                message: "Pruning the \(account) may lock out \(party). List that user.")
        }
        return nil
    }
}

extension ClusterPlan.Change {
    fileprivate var deletedAccount: ClusterSpec.Account? {
        if case .deleteCredential(let account) = action { account } else { nil }
    }
}
