import KafkaSecurity
import KafkaWire
import Testing

@testable import ClusterFile

/// A cluster with all that a client cannot read of it.
private struct World {
    var caller = "me"
    var host = "10.0.0.7"
    var node = "ANONYMOUS"
    var superUsers: [String] = []
    var isOpen: Bool?
    var knowsCaller = true
    var mechanism = "PLAIN"

    func allows(_ right: AccessRight, to user: String, _ acls: Set<ACL>) -> Bool {
        var settings = Authorizer.Settings()
        settings.superUsers = Set(superUsers.map(Principal.init(user:)))
        settings.allowsWithoutRules = isOpen ?? false
        let requester = Requester(Principal(user: user), host: host)
        return Authorizer(settings, acls).allows(
            right.operation, right.resource, right.name, by: requester)
    }

    func facts(_ acls: [ACL]) -> AccessFacts {
        var broker = BrokerLayers(id: 1)
        if !superUsers.isEmpty { broker.file["super.users"] = "" }
        if isOpen != nil { broker.file["allow.everyone.if.no.acl.found"] = "" }
        if node != "ANONYMOUS" {
            broker.file["inter.broker.listener.name"] = "nodes"
            broker.file["listener.security.protocol.map"] = "A:SSL, NODES:SASL_SSL"
            broker.file["sasl.mechanism.inter.broker.protocol"] = mechanism
        }
        var facts = AccessFacts()
        facts.user = knowsCaller ? caller : nil
        facts.brokers = [broker]
        let rights =
            ACLResource.cluster.operations.map { AccessRight($0) }
            + AccessFacts.sampleTopics(for: acls).map { AccessRight(.describe, topic: $0) }
        for right in rights { facts.observed[right] = allows(right, to: caller, Set(acls)) }
        return facts
    }

    /// Returns the plan that replaces the ACLs of a cluster with the topic `t`, and its lockouts.
    func review(
        _ before: [ACL], _ after: [ACL], isTested: Bool = false
    ) throws -> (plan: ClusterPlan, lockouts: [Lockout]) {
        var current = try spec("{topics: [{name: t}], acls: []}")
        var wanted = current
        current.acls = before.map { ($0, .cluster) }
        wanted.acls = after.map { ($0, .cluster) }
        var facts = facts(before)
        if isTested { facts.isSuperUser = superUsers.contains(caller) }
        var options = ClusterPlan.Options()
        options.pruning = [.acls]
        options.user = facts.user
        let plan = ClusterPlan(from: current, to: wanted, options)
        return (plan, AccessReview(plan, from: current, to: wanted).lockouts(facts))
    }

    /// Returns who is or may be locked out, such as `would: the nodes`.
    func verdicts(_ before: [ACL], _ after: [ACL], isTested: Bool = false) throws -> [String] {
        try review(before, after, isTested: isTested).lockouts.map {
            ($0.isCertain ? "would: " : "may: ")
                + ($0.message.contains("out the nodes") ? "nodes" : "caller")
        }
    }
}

private func cluster(
    _ user: String, _ operation: ACLOperation = .all, _ permission: ACLPermission = .allow,
    host: String = "*"
) -> ACL {
    ACL(permission, "User:" + user, operation, .cluster, ACLResource.clusterName, host: host)
}

@Suite struct AccessReviewTests {
    private let monitor = cluster("monitor", .describe)

    @Test func theFirstACLClosesAResource() throws {
        let world = World(isOpen: true)
        #expect(try world.verdicts([], [monitor]) == ["would: caller", "would: nodes"])
        #expect(try world.verdicts([], [monitor, cluster("me", .alter)]) == ["would: nodes"])
        let both = [monitor, cluster("me", .alter), cluster("ANONYMOUS", .clusterAction)]
        #expect(try world.verdicts([], both) == [])
        #expect(
            try world.verdicts([], [ACL(.allow, "User:a", .read, .topic, "t")]) == ["would: caller"]
        )
        #expect(try world.verdicts([], [ACL(.allow, "User:a", .read, .topic, "other")]) == [])
        #expect(try world.verdicts([cluster("*"), monitor], []) == [])
    }

    @Test func accessLastsThroughSeveralRequests() throws {
        let others = (0...ClusterPlan.aclCreationBatch).map { cluster("u\($0)", .describe, .deny) }
        let world = World(isOpen: true)
        let created = try world.review([], others + [cluster("*")])
        #expect(created.plan.aclBatches.count == 2 && created.lockouts.isEmpty)
        let deleted = try world.review(
            [cluster("*")] + others.prefix(ClusterPlan.aclDeletionBatch), [])
        #expect(deleted.plan.aclBatches.count == 2 && deleted.lockouts.isEmpty)
    }

    @Test func denialsAndPruningCount() throws {
        let world = World(superUsers: ["ANONYMOUS"])
        let mine = cluster("me")
        #expect(
            try world.verdicts([mine], [mine, cluster("*", .alter, .deny)]) == ["would: caller"])
        #expect(try world.verdicts([cluster("*")], [mine]) == ["may: nodes"])
        let remote = cluster("me", .alter, .deny, host: "192.0.2.0/24")
        #expect(try world.verdicts([mine], [mine, remote]) == ["may: caller"])
    }

    /// As in the chart, whose hook has the nodes' credentials.
    @Test(arguments: [true, false]) func onlyASuperUserHasAccessWithoutACLs(knowsCaller: Bool)
        throws
    {
        let world = World(
            caller: "node", node: "node", superUsers: ["node"], knowsCaller: knowsCaller)
        let acls = [monitor, cluster("*", .all, .deny), ACL(.allow, "User:a", .read, .topic, "t")]
        #expect(try world.verdicts([], acls) == [])
        #expect(try world.verdicts(acls, []) == [])
    }

    @Test func aTestSettlesWhetherTheCallerIsASuperUser() throws {
        let first = [ACL(.allow, "User:a", .read, .topic, "t")]
        for (superUser, verdicts) in [("me", []), ("other", ["would: caller"])] {
            let world = World(superUsers: [superUser], isOpen: true)
            #expect(try world.verdicts([], first) == ["may: caller"])
            #expect(try world.verdicts([], first, isTested: true) == verdicts)
        }
    }

    @Test func anUnknownPrincipalMayBeAnyThatHasTheAccess() throws {
        let world = World(node: "node", knowsCaller: false)
        let needed = [cluster("me", .alter), cluster("node", .clusterAction)]
        #expect(try world.verdicts(needed + [monitor], needed) == [])
        #expect(try world.verdicts(needed, [needed[1]]) == ["would: caller"])
        #expect(
            try world.verdicts(needed + [cluster("old", .clusterAction)], needed) == ["may: nodes"])
    }

    @Test func credentialsThatMayBeInUseAreNotPruned() throws {
        let current = try spec("users: [{name: a, mechanisms: SCRAM-SHA-512}]")
        let pruning = try plan(current, "users: []") { $0.pruning = [.users] }
        let review = AccessReview(pruning, from: current, to: try spec("users: []"))
        for (mechanism, count) in [("SCRAM-SHA-512", 1), ("SCRAM-SHA-256", 0), ("PLAIN", 0)] {
            #expect(
                review.lockouts(World(node: "a", mechanism: mechanism).facts([])).count == count)
        }
        var facts = World(knowsCaller: false).facts([])
        #expect(review.lockouts(facts).isEmpty)
        facts.mechanism = .sha512
        #expect(review.lockouts(facts).map(\.isCertain) == [false])
    }

    @Test func everyLockoutIsFoundAndEveryCertainOneIsReal() throws {
        var counts = (accepted: 0, lost: 0)
        for seed in 0..<UInt64(5_000) {
            var random = SplitMix64(seed: seed)
            func pick<Value>(_ values: Value...) -> Value {
                values[Int.random(in: values.indices, using: &random)]
            }
            func acls() -> [ACL] {
                let all = (0..<pick(0, 1, 2, 4)).map { _ in
                    let (resource, name, pattern): (ACLResource, String, ACLPattern) = pick(
                        (.cluster, ACLResource.clusterName, .literal),
                        (.cluster, ACLResource.clusterName, .literal),
                        (.topic, pick("t", "*", "u"), .literal), (.topic, "t", .prefixed))
                    return ACL(
                        pick(.allow, .allow, .allow, .deny),
                        "User:" + pick("me", "node", "ANONYMOUS", "*", "other"),
                        pick(.all, .all, .alter, .describe, .clusterAction), resource, name,
                        pattern,
                        host: pick("*", "*", "*", "10.0.0.7", "10.0.0.0/8", "10.0.0.0/30"))
                }
                return Array(Set(all))
            }
            let world = World(
                caller: pick("me", "node", "ANONYMOUS"),
                host: pick("10.0.0.7", "10.0.0.1", "192.0.2.1"),
                node: pick("node", "ANONYMOUS"),
                superUsers: pick([], ["other"], ["node"], ["me", "ANONYMOUS"]),
                isOpen: pick(nil, false, true, true), knowsCaller: pick(true, false))
            let before = acls()
            var state = Set(before)
            let needs = [
                (world.caller, AccessRight(.alter)), (world.node, .init(.clusterAction)),
                (world.caller, .init(.describe)), (world.caller, .init(.describe, topic: "t")),
                (world.caller, .init(.describeConfigs, topic: "t")),
            ]
            guard needs.prefix(3).allSatisfy({ world.allows($1, to: $0, state) }) else { continue }
            let held = needs.filter { world.allows($1, to: $0, state) }
            let (plan, lockouts) = try world.review(before, acls(), isTested: pick(true, false))
            var loses = false
            for batch in plan.aclBatches {
                state.formSymmetricDifference(batch.compactMap(\.acl))
                loses = loses || !held.allSatisfy { world.allows($1, to: $0, state) }
            }
            try #require(
                loses ? !lockouts.isEmpty : !lockouts.contains(where: \.isCertain), "seed \(seed)")
            if loses { counts.lost += 1 } else if lockouts.isEmpty { counts.accepted += 1 }
        }
        #expect(counts.accepted > 300 && counts.lost > 300, "\(counts)")
    }
}
