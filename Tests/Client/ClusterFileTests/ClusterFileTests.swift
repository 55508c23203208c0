import Testing

@testable import ClusterFile

private func spec(_ yaml: String) throws(ClusterFileError) -> ClusterSpec {
    try ClusterSpec(yaml: yaml) { _ in "hunter2" }
}

private func fault(_ yaml: String) -> String {
    do { _ = try spec(yaml) } catch { return "\(error.line): \(error.message)" }
    return "accepted"
}

@Suite struct ReadingTests {
    @Test func scalarsStayAsWrittenAndAliasesExpand() throws {
        let text = """
            topics:\r
              - &first {name: no, configs: {a: 010, b: 1e3, c: [x, y], d: "$${e}", f: a*b}}\r
              - <<: *first\r
                name: '*'\r
            """
        let read = try spec(text + "\n")
        #expect(read.resources.map(\.owner) == [.topic("no"), .topic("*")])
        let values = read.resources[1].configs.compactMapValues(\.value)
        #expect(values == ["a": "010", "b": "1e3", "c": "x,y", "d": "${e}", "f": "a*b"])
        #expect(try spec(read.yaml).resources[0].configs.compactMapValues(\.value) == values)
    }

    @Test(arguments: [
        ("", "1: The file is empty"), ("topics: []\ntopic: []", "2: The file has the unknown key"),
        ("users: []\ntopics:", "2: 'topics' must be a list"),
        ("topics: []\n---\nacls: []", "2: A second YAML document"),
        ("topics:\n\t- name: a", "2: Invalid YAML"), ("\n\u{1}", "2: The character"),
        ("\n\"\\U0010FFFD\"", "2: The character"), ("\ntopics: !x []", "2: YAML tags"),
        ("topics:\n- name: a\n  name: b", "2: The key 'name' occurs"),
        ("topics:\n- name: a\n- name: a", "3: The topic a is already listed in line 2"),
        ("topics:\n- name: a\n  partitions: 010", "3: 'partitions' must be an integer"),
        ("topics:\n- name: a\n  configs:\n    b:", "4: 'b' has no value"),
        ("topics:\n- name: a\n  configs: {martlet.link.a: b}", "3: Martlet manages"),
        ("users:\n- name: a\n  password: hunter2", "3: A password must be a reference"),
        ("users:\n- password: \"hunter2", "2: Invalid YAML"),
        ("acls:\n- principal: a", "2: The principal 'a' has no type"),
        ("acls:\n- host: *", "2: The alias has no anchor"),
        ("quotas:\n- {ip: a, user: b}", "2: A quota needs"),
        ("quotas:\n- {ip: a, configs: {b: 1MB}}", "2: 'b' must be a positive number"),
    ])
    func errorsNameTheLine(yaml: String, start: String) {
        let message = fault(yaml)
        #expect(message.hasPrefix(start) && !message.contains("hunter2"), "\(message)")
    }

    @Test func limitsHold() {
        func nested(_ depth: Int) -> String {
            String(repeating: "[", count: depth) + String(repeating: "]", count: depth)
        }
        #expect(fault(nested(32)).contains("must be a mapping"))
        #expect(fault(nested(33)).contains("32 levels"))
        #expect(fault("[&a \(nested(31)), [*a]]").contains("32 levels"))
        let levels = (1...25).map { "- &a\($0) [*a\($0 - 1), *a\($0 - 1), *a\($0 - 1)]\n" }
        #expect(fault("- &a0 x\n\(levels.joined())- {*a25 : x}").contains("1000000 values"))
        // The outer list, 1,001 lists of 998 scalars, and one more scalar.
        let row = "&a [" + String(repeating: "x,", count: 998) + "]"
        let full = "[" + row + String(repeating: ", *a", count: 1_000)
        #expect(fault(full + "]").contains("must be a mapping"))
        #expect(fault(full + ", x]").contains("1000000 values"))
        #expect(fault(String(repeating: " ", count: (16 << 20) + 1)).contains("larger than"))
    }
}

@Suite struct PlanTests {
    private func plan(
        _ current: ClusterSpec, _ wanted: String, _ configure: (inout ClusterPlan.Options) -> Void
    ) throws -> ClusterPlan {
        var options = ClusterPlan.Options()
        configure(&options)
        return ClusterPlan(from: current, to: try spec(wanted), options)
    }

    private func lines(_ plan: ClusterPlan) -> [String] {
        plan.changes.map { (["\($0.sign) \($0.subject)"] + $0.details).joined(separator: "; ") }
    }

    @Test func pruningSparesTheGracePeriodOfDeletedTopics() throws {
        let current = try spec(
            "brokers: [{id: default, configs: {martlet.remote.deleted.topic.retention.ms: 1}}]")
        let pruned = try plan(current, "brokers: [{id: default}]") { $0.pruning = [.configs] }
        #expect(pruned.changes.isEmpty && pruned.warnings.count == 1)
    }

    @Test func pruningSparesInternalStateAndTheUser() throws {
        var current = try spec(
            """
            topics: [{name: a, configs: {segment.ms: 1, leader.replication.throttled.replicas: a,
              martlet.read.only: true}},
              {name: b}, {name: _schemas}, {name: connect-offsets}, {name: app-store-changelog}]
            brokers: [{id: default, configs: {min.insync.replicas: 1, log.retention.ms: -1}}]
            users: [{name: me, mechanisms: SCRAM-SHA-256}, {name: you, mechanisms: SCRAM-SHA-256}]
            acls: [{principal: "User:me", resource: cluster, operations: all},
              {principal: "User:*", resource: group, name: g, operations: read}]
            """)
        current.resources[0].configs["martlet.link.name"] = .init("x")
        current.resources[5].configs["martlet.links.deleted.topics"] = .init("x")
        current.resources.append(.init(.topic("copy"), configs: ["martlet.link.name": .init("x")]))
        #expect(!current.yaml.contains("martlet.") && !current.yaml.contains("throttled"))
        let wanted = "{topics: [{name: a}], brokers: [{id: default}], users: [], acls: []}"
        #expect(try plan(current, wanted) { _ in }.changes.isEmpty)
        let pruned = try plan(current, wanted) {
            $0.pruning = Set(ClusterPlan.Pruning.allCases)
            $0.user = "me"
        }
        #expect(
            lines(pruned) == [
                "- configs of topic a; segment.ms", "- topic b; with all its records",
                "- user you SCRAM-SHA-256", "- acl allow \"User:*\" read on group g",
            ])
        #expect(pruned.warnings.count == 8)
        #expect(pruned.changes.compactMap(\.endangeredTopic) == ["b"])
    }

    @Test func secretsChangeOnlyIfTheyDifferOrOnRequest() throws {
        let wanted = """
            brokers: [{id: 1, configs: {ssl.key.password: "${env:A}"}}]
            users: [{name: a, password: "${env:A}", mechanisms: SCRAM-SHA-512}]
            """
        var current = try spec(wanted)
        current.resources[0].configs["ssl.key.password"]?.value = nil
        current.credentials[0].iterations = 4096
        let user = "~ user a SCRAM-SHA-512; password: (hidden)"
        let unchanged = try plan(current, wanted) { _ in }
        #expect(unchanged.changes.isEmpty && unchanged.warnings.count == 1)
        let differing = try plan(current, wanted) {
            $0.passwordMatches[.init("a", .sha512)] = false
        }
        #expect(lines(differing) == [user])
        let forced = try plan(current, wanted) { $0.updatesSecrets = true }
        #expect(lines(forced) == ["~ broker 1; ssl.key.password: (hidden)", user])
    }
}
