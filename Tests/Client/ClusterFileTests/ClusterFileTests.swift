import KafkaConfig
import Testing

@testable import ClusterFile

/// Reads files, in which every reference has the same value.
func spec(_ files: String...) throws(ClusterFileError) -> ClusterSpec {
    try ClusterSpec(files: files.enumerated().map { ("file\($0 + 1)", $1) }) { _ in "hunter2" }
}

func plan(
    _ current: ClusterSpec, _ wanted: String,
    _ configure: (inout ClusterPlan.Options) -> Void = { _ in }
) throws -> ClusterPlan {
    var options = ClusterPlan.Options()
    configure(&options)
    return ClusterPlan(from: current, to: try spec(wanted), options)
}

func lines(_ plan: ClusterPlan) -> [String] {
    plan.changes.map { (["\($0.sign) \($0.subject)"] + $0.details).joined(separator: "; ") }
}

private func fault(_ yaml: String) -> String {
    do { _ = try spec(yaml) } catch { return "\(error.place.line): \(error.message)" }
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
        ("on", "on"), ("off", "off"), ("advise", "advise"), ("true", "on"), ("false", "off"),
    ])
    func theBalancersModeReadsBack(written: String, mode: String) throws {
        let read = try spec("brokers: [{id: default, configs: {martlet.balance: \(written)}}]")
        #expect(read.resources[0].configs["martlet.balance"]?.value == mode)
        #expect(read.yaml.contains(mode == "advise" ? ": advise\n" : ": \"\(mode)\"\n"))
        #expect(try spec(read.yaml).resources[0].configs["martlet.balance"]?.value == mode)
    }

    @Test func aPauseAndMarksCanBeSetButAreNotExported() throws {
        let configs = "martlet.balance.paused: true, martlet.balance.remove.brokers: [3, 4]"
        let read = try spec("brokers: [{id: default, configs: {\(configs)}}]")
        #expect(read.resources[0].configs["martlet.balance.remove.brokers"]?.value == "3,4")
        #expect(!read.yaml.contains("martlet.balance"))
        #expect(
            fault("brokers: [{id: default, configs: {martlet.balance.state: a}}]")
                .contains("Martlet manages"))
    }

    @Test(arguments: [
        ("", "1: The file is empty"), ("topics: []\ntopic: []", "2: The file has the unknown key"),
        ("users: []\ntopics:", "2: 'topics' must be a list"),
        ("topics: []\n---\nacls: []", "3: A second YAML document"),
        ("topics:\n\t- name: a", "2: Invalid YAML"), ("\n\u{1}", "2: The character"),
        ("\n\"\\U0010FFFD\"", "2: The character"), ("\ntopics: !x []", "2: YAML tags"),
        ("topics:\n- name: a\n  configs:\n    name: c\n  name: b", "5: The key 'name' occurs"),
        ("topics: []\r\nacls: []\r\n'topics' : []", "3: The key 'topics' occurs"),
        ("topics:\n- {name: a, name: b}\n- {name: c}", "2: The key 'name' occurs"),
        ("x-a: 1", "1: The file is empty"), ("---\n---", "1: The file is empty"),
        ("users:\n- {name: a, verbatim: 1}", "2: 'verbatim' must be true or false"),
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

    @Test(arguments: [
        "---\ntopics: [{name: a, partitions: 1}]\n---",
        "---\n# b\n---\ntopics: [{name: a, partitions: 1}]\n...\n",
        "x-small: &small {partitions: 1}\ntopics: [{<<: *small, name: a}]",
    ])
    func emptyDocumentsAndPlacesForAnchorsAreSkipped(yaml: String) throws {
        #expect(try spec(yaml).yaml == "topics:\n  - name: a\n    partitions: 1\n")
    }

    @Test func filesAreJoined() throws {
        let joined = try spec("topics: [{name: a}]", "acls: []\ntopics: [{name: b}]")
        #expect(
            joined.resources.map { "\($0.owner) \($0.place)" } == [
                "topic a file1, line 1", "topic b file2, line 2",
            ])
        #expect(joined.sections[.acls]?.file == "file2")
        let first = "clusterId: x\ntopics: [{name: a}]"
        for (second, message) in [
            ("topics: [{name: a}]", "already listed in file1, line 2"), ("", "The file is empty"),
            ("clusterId: y\nacls: []", "but x in file1, line 1"),
        ] {
            let error = try #require(throws: ClusterFileError.self) { try spec(first, second) }
            #expect(error.place.file == "file2" && error.message.contains(message), "\(error)")
        }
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
        #expect(pruned.warnings.count == 7)
    }

    @Test func pruningStaysWithinItsPrefixes() throws {
        let current = try spec(
            """
            topics: [{name: a.1}, {name: a.2, configs: {segment.ms: 1}}, {name: b.1},
              {name: b.2, configs: {segment.ms: 1}}, {name: c.1}]
            brokers: [{id: 1, configs: {log.roll.ms: 1}}]
            users: [{name: a.1, mechanisms: SCRAM-SHA-256}, {name: b.1}]
            acls: [{principal: "User:b", resource: group, name: a., pattern: prefixed,
                operations: read},
              {principal: "User:a.1", resource: topic, name: a, pattern: prefixed,
                operations: read},
              {principal: "User:a.1", resource: topic, name: "*", operations: read},
              {principal: "User:a.1", resource: cluster, operations: describe}]
            quotas: [{user: a.1, configs: {a: 1}}, {user: b.1, clientId: a.1, configs: {a: 1}},
              {clientId: a.1, configs: {a: 1}}, {user: <default>, clientId: a.1, configs: {a: 1}}]
            """)
        let wanted =
            "{topics: [{name: a.2}, {name: b.2}], brokers: [{id: 1}], "
            + "users: [], acls: [], quotas: []}"
        let pruned = try plan(current, wanted) {
            $0.pruning = Set(ClusterPlan.Pruning.allCases)
            $0.prefixes = ["a.", "c.", "kafka"]
        }
        #expect(
            pruned.changes.map(\.subject) == [
                "configs of topic a.2", "topic a.1", "topic c.1", "configs of quota user=a.1",
                "configs of quota clientId=a.1", "user a.1 SCRAM-SHA-256",
                "acl allow User:b read on group prefix a.",
            ])
    }

    @Test func anExportNeedsItsSecretsOnlyToSetThem() throws {
        func unresolved(_ yaml: String) throws(ClusterFileError) -> ClusterSpec {
            try ClusterSpec(files: [("file", yaml)]) { reference throws(ConfigError) in
                throw .conflict("\(reference) has no value.")
            }
        }
        var current = try spec(
            """
            brokers: [{id: 1, configs: {ssl.key.password: a}}]
            users: [{name: a-b, iterations: 4096}, {name: a.b, iterations: 4096}]
            """)
        current.resources[0].configs["ssl.key.password"]?.value = nil
        let export = try unresolved(current.yaml)
        let unchanged = ClusterPlan(from: current, to: export, .init())
        #expect(unchanged.changes.isEmpty && unchanged.problems.isEmpty)
        var forcing = ClusterPlan.Options()
        forcing.updatesSecrets = true
        for (from, options) in [(current, forcing), (ClusterSpec(), .init())] {
            let refused = ClusterPlan(from: from, to: export, options)
            #expect(refused.changes.isEmpty)
            #expect(refused.problems.count { $0.message.hasSuffix("has no value.") } == 3)
        }
        #expect(throws: ClusterFileError.self) {
            try unresolved("users: [{name: a-b, password: '${env:TYPO}'}]")
        }
    }

    @Test func aUserWithoutPasswordKeepsItsMechanisms() throws {
        let current = try spec("users: [{name: a, mechanisms: SCRAM-SHA-512, iterations: 4096}]")
        let kept = try plan(current, "users: [{name: a}]") { $0.pruning = [.users] }
        #expect(kept.changes.isEmpty && kept.problems.isEmpty)
        for users in ["{name: b}", "{name: a, mechanisms: SCRAM-SHA-256}"] {
            let problem = try plan(current, "users: [\(users)]").problems.first
            #expect(problem?.message.contains("cannot be created without 'password'") == true)
        }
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
