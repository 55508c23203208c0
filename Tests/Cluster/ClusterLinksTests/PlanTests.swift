import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterController
@testable import ClusterLinks

@Suite struct PlanTests {
    private static let id = KafkaUUID(high: 5, low: 5)

    private func link(_ values: [String: String] = [:]) throws -> LinkSettings {
        let base = ["bootstrap.servers": "old:9092", "id": "\(Self.id)", "version": "2"]
        return try LinkSettings(name: "east", values: base.merging(values) { $1 })
    }

    private func state(_ phase: LinkedTopic.Phase) -> LinkedTopic {
        LinkedTopic(
            link: "east", linkID: Self.id, phase: phase, sourceClusterID: "there",
            sourceTopicID: Self.id)
    }

    private func configs(_ values: [String: String]) -> SourceConfigs {
        SourceConfigs(values.map { .init(name: $0, value: $1) })
    }

    /// Returns the ACL steps while `orders` is in a phase and `other` is copying.
    private func steps(
        _ phase: LinkedTopic.Phase, local: [ACL] = [], source: [ACL] = []
    ) throws -> [String] {
        var image = MetadataImage.empty
        try image.replay(
            BootstrapRecords.records(at: .latestProduction)
                + local.enumerated().map {
                    let id = KafkaUUID(high: Self.id.high, low: UInt64($0))
                    return .accessControlEntryRecord(.init(id: id, $1))
                })
        let moved = MovedApplications(
            try link(), image, states: ["orders": state(phase), "other": state(.copying)],
            SourceCluster(MetadataResponse()), source: source)
        return ACLPlan(try link(), image, source: source, moved).steps().map {
            $0.acl.map { "\($0.permissionType == 2 ? "deny" : "allow") \($0.resourceName)" }
                ?? "remove"
        }
    }

    @Test func aRestrictionReachesOnlyTopicsThatFollow() throws {
        let deny = ACL(.deny, "User:a", .write, .topic, "*")
        let allow = ACL(.allow, "User:a", .write, .topic, "o", .prefixed)
        let literal = ACL(.allow, "User:a", .write, .topic, "orders")
        #expect(try steps(.copying, local: [allow], source: [deny]) == ["deny *", "remove"])
        for phase: LinkedTopic.Phase in [.draining, .stopping, .promoted] {
            let found = try steps(phase, local: [allow], source: [deny])
            #expect(found == ["deny other", "allow orders"])
            #expect(try steps(phase, local: [allow, literal]) == ["remove"])
        }
    }

    @Test func aPendingPromotionTakesAnAllowOnlyWithoutItsDeny() throws {
        let allow = ACL(.allow, "User:*", .read, .topic, "orders")
        let deny = ACL(.deny, "User:a", .read, .topic, "ord", .prefixed)
        #expect(try steps(.draining, source: [allow]) == ["allow orders"])
        #expect(try steps(.draining, source: [allow, deny]) == [])
        #expect(try steps(.promoted, source: [allow]) == [])
    }

    @Test func aGroupThatTheSourceHasForgottenKeepsItsPrincipalsACL() throws {
        let group = ACL(.allow, "User:a", .read, .group, "billing")
        let topic = ACL(.allow, "User:a", .read, .topic, "orders")
        #expect(try steps(.promoted, local: [group, topic]) == [])
        #expect(try steps(.promoted, local: [group]) == ["remove"])
    }

    @Test func restrictionsAreLimitedInNumberSizeAndAge() {
        func acl(_ name: String) -> ACL { ACL(.deny, "User:a", .write, .topic, name) }
        var list = ACLRestrictions(json: nil)
        for index in 0..<ACLRestrictions.maxEntries { list.add(acl("\(index)"), nowMs: 1) }
        list.add(acl("skipped"), nowMs: 1)
        #expect(list.entries.count == ACLRestrictions.maxEntries && list.entries[0].acl.name == "0")
        list.add(acl("last"), nowMs: 2)
        #expect(list.entries.count == ACLRestrictions.maxEntries && list.entries[0].acl.name == "1")
        #expect(list.recent(at: ACLRestrictions.windowMs + 1).map(\.acl.name) == ["last"])
        list.add(acl(String(repeating: "x", count: ACLRestrictions.maxBytes - 200)), nowMs: 3)
        #expect(list.entries.map(\.atMs) == [3])
    }

    @Test func theOldestRetiredTopicsAreDroppedBeyondTheLimit() throws {
        func value(_ length: Int) throws -> String {
            let first = String(repeating: "x", count: length)
            return RetiredTopics(try link()).adding([first, "b"].map { ($0, state(.promoted)) })
        }
        #expect(try value(RetiredTopics.maxBytes - 48).utf8.count == RetiredTopics.maxBytes)
        #expect(try value(RetiredTopics.maxBytes - 47) == "b:\(Self.id)")
    }

    @Test func storedValuesAreRead() throws {
        let retired = RetiredTopics(try link(["retired.topics": "orders:AAAAAAAAAAUAAAAAAAAABQ"]))
        #expect(retired.contains("orders", sourceID: Self.id))
        #expect(!retired.contains("orders", sourceID: KafkaUUID(high: 6, low: 6)))
        let restrictions = ACLRestrictions(
            json: """
                {"entries":[{"atMs":7,"type":2,"name":"o","pattern":4,"principal":"User:a",
                "host":"*","operation":4,"isDeny":true}]}
                """)
        let acl = ACL(.deny, "User:a", .write, .topic, "o", .prefixed)
        #expect(restrictions.entries == [.init(acl: acl, atMs: 7)])
        let topic = LinkedTopic(
            json: """
                {"link":"east","linkID":"AAAAAAAAAAUAAAAAAAAABQ","phase":"copying",
                "sourceClusterID":"there","sourceTopicID":"AAAAAAAAAAUAAAAAAAAABQ",
                "copiedRetention":{"retention.ms":"-1"},"absentConfigs":["compression.lz4.level"]}
                """)
        #expect(topic?.copiedRetention == ["retention.ms": "-1"])
        #expect(topic?.absentConfigs == ["compression.lz4.level"])
    }

    @Test func alternativesAreSplitOutsideGroupsAndClasses() {
        #expect(TopicSelection.alternatives(of: #"a|(b|c)d|[|(]|e\|f"#).count == 4)
        #expect(TopicSelection.alternatives(of: "(?i)a|b") == ["(?i)a|b"])
        for count in [TopicSelection.maxAlternatives, TopicSelection.maxAlternatives + 1] {
            let pattern = String(repeating: "a|", count: count)
            #expect(
                TopicSelection.alternatives(of: pattern).count == TopicSelection.maxAlternatives)
        }
    }

    @Test func ownRetentionStartsWithTheLongerLimit() throws {
        let controller = try LinkedBroker().controller
        let short = configs([
            "retention.ms": "5", "retention.bytes": "5", "cleanup.policy": "compact",
        ])
        #expect(short.initialRetention(of: "a", in: controller) == ["cleanup.policy": "compact"])
        let long = configs(["retention.ms": "-1", "retention.bytes": "-1"])
        #expect(long.initialRetention(of: "a", in: controller) == ["retention.ms": "-1"])
        #expect(long.initialRetention(of: "a-repartition", in: controller) == [:])
    }

    @Test func aLinkFromBeforeVerdictsKeepsItsDefaults() throws {
        let broker = try LinkedBroker()
        let legacy = try #require(broker.configured.links["east"])
        var second = RegisterBrokerRecord()
        second.brokerID = 2
        try broker.controller.image.replay([.registerBrokerRecord(second)])
        let controller = broker.controller
        #expect(controller.replicationFactor(of: legacy, source: 3) == 1)
        #expect(controller.replicationFactor(of: try link(), source: 3) == 2)
        let source = configs(["retention.ms": "-1"])
        let old = source.laterRetention(of: "a", state(.copying), legacy, in: controller)
        #expect(old.configs.isEmpty && old.findings.count == 1)
        let new = source.laterRetention(of: "a", state(.copying), try link(), in: controller)
        #expect(new.configs == ["retention.ms": "-1"] && new.findings.isEmpty)
    }

    @Test func thePreviewNamesALateCompactedCopyAndMissingEpochs() throws {
        let broker = try LinkedBroker(["start": "latest", "retention": "own"])
        try broker.source.append(5)
        broker.run(ms: 3000)
        let context = LinkContext(try #require(broker.configured.links["east"]), host: broker)
        let response = MetadataResponse(topics: [.init(name: "orders", topicID: Self.id)])
        let source = configs(["cleanup.policy": "compact", "message.format.version": "0.10.2-IV0"])
        let preview = TopicPreview(
            context, SourceCluster(response), configs: ["orders": .success(source)], steps: [])
        #expect(preview.findings.map(\.kind) == [.omitted, .unsupported])
    }

    @Test(arguments: [TopicPlan.maxNotes, TopicPlan.maxNotes + 2])
    func aStatusListsOnlyTheFirstNotes(count: Int) throws {
        let names = (0..<count).map { "t\($0)" }
        let response = MetadataResponse(
            topics: names.map { .init(name: $0, partitions: [.init(replicaNodes: [1, 2])]) })
        let plan = TopicPlan(
            try link(), try LinkedBroker().controller, SourceCluster(response),
            configs: Dictionary(names.map { ($0, .success(configs([:]))) }) { $1 })
        #expect(plan.notes.count == count)
        #expect(plan.findings.count == min(count, TopicPlan.maxNotes + 1))
    }
}
