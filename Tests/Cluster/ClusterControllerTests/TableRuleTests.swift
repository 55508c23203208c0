import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import ClusterController

/// The controller's rules for the configs of tables, and the assignment of tables to brokers.
@Suite struct TableRuleTests {
    private let mode = "martlet.table.mode"

    /// Returns a cluster with a broker without a warehouse, 0, and the given writers.
    private func cluster(writers: [Int32] = [1]) throws -> TestCluster {
        var cluster = try TestCluster(brokers: 0)
        for id in [0] + writers {
            var request = TestCluster.registration(id)
            let names = [SupportedFeatures.links] + (id > 0 ? [SupportedFeatures.tableWriter] : [])
            request.features += names.map { .init(name: $0, maxSupportedVersion: 1) }
            try cluster.register(request)
            try cluster.heartbeat(id)
        }
        return cluster
    }

    /// Sets or deletes a key of topic `a`, and returns the error message.
    private func alter(
        _ cluster: inout TestCluster, _ key: String, _ value: String?, mayRead: Bool = true
    ) throws -> String? {
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: ConfigResourceType.topic.rawValue, resourceName: "a",
                configs: [.init(name: key, configOperation: value == nil ? 1 : 0, value: value)])
        ])
        let decision = cluster.controller.incrementalAlterConfigs(request) { operation, _, _, _ in
            mayRead || operation != .read
        }
        return try cluster.apply(decision).responses[0].errorMessage
    }

    @Test func modeNeedsAWarehouseAndNodesThatKnowIt() throws {
        var bare = try cluster(writers: [])
        let refusal = try bare.create("a", configs: [mode: "append"]).errorMessage
        #expect(refusal?.contains("martlet.table.warehouse") == true)

        var cluster = try cluster()
        #expect(try cluster.create("a", configs: [mode: "append"]).errorMessage == nil)
        try cluster.register(2)
        #expect(try alter(&cluster, mode, "upsert")?.contains("broker 2 does not") == true)
        #expect(try alter(&cluster, "retention.ms", "5") == nil)
        #expect(try alter(&cluster, mode, "none") == nil)
        #expect(cluster.image.configs.tableTopics.isEmpty)
    }

    @Test func invalidTablesAreRefusedWithTheReason() throws {
        var cluster = try cluster()
        try cluster.create("a.b", configs: [mode: "append"])
        let cases = [
            ("name", "kafka.a_b", "topic a.b already writes"), ("name", "plain", "NAMESPACE.TABLE"),
            ("name", "a./b", "NAMESPACE.TABLE"), ("name", "kafka_errors.t", "for error tables"),
            ("name", "a." + String(repeating: "b", count: 250), "at most 249"),
            ("format", "raw", "must decode"), ("partition.by", "a,", "is not COLUMN"),
            ("partition.by", "bucket(a,0)", "is not COLUMN"), ("partition.by", "day(a", "is not"),
            ("partition.by", "day(a),days(a)", "twice"),
            ("partition.by", "a,b,c,d,e,f,g,h,i", "at most 8"),
        ]
        for (key, value, reason) in cases {
            let configs: [String: String?] = [mode: "cdc", "martlet.table." + key: value]
            let message = try cluster.create("t", configs: configs).errorMessage
            #expect(message?.contains(reason) == true, "\(value)")
        }
        #expect(try cluster.create(TopicName.tables, configs: [mode: "append"]).errorMessage != nil)
    }

    @Test func namesMustDifferByMoreThanCase() throws {
        var cluster = try cluster()
        try cluster.create("Orders", configs: [mode: "append"])
        func error(_ topic: String, _ name: String?) throws -> String? {
            var configs: [String: String?] = [mode: "append"]
            if let name { configs["martlet.table.name"] = name }
            return try cluster.create(topic, configs: configs).errorMessage
        }
        for name in [nil, "kafka.ORDERS", "Kafka.other", "KAFKA.eu.other", "kafka_Errors.other"] {
            #expect(try error("orders", name)?.contains("only by case") == true, "\(name ?? "")")
        }
        #expect(try error("orders", "shop.orders") == nil)
        #expect(try error("nested", "kafka.orders.lines") == nil)
    }

    @Test func anExistingPairOfNamesKeepsWorking() throws {
        var cluster = try cluster()
        try cluster.create("A", configs: [mode: "append"])
        try cluster.create("a")
        let record = ConfigRecord(.topic("a"), mode, "append")
        try cluster.apply(Decision((), records: [.configRecord(record)]))
        #expect(try alter(&cluster, "martlet.table.errors", "stop") == nil)
        #expect(try alter(&cluster, "martlet.table.name", "kafka.b") == nil)
        #expect(try alter(&cluster, "martlet.table.name", nil)?.contains("only by case") == true)
    }

    @Test func partitioningHasTheSyntaxOfApachesConnector() throws {
        let configs = [mode: "upsert", "martlet.table.partition.by": "a.b, days(t),bucket( k, 16)"]
        let terms = try #require(try TableSettings(topic: "t", configs: configs)).partitioning
        #expect(terms.map(\.column) == ["a.b", "t", "k"])
        #expect(terms.map(\.transform) == ["identity", "day", "bucket[16]"])
    }

    @Test func changingATableNeedsReadOnTheTopic() throws {
        var cluster = try cluster()
        try cluster.create("a")
        #expect(try alter(&cluster, mode, "append", mayRead: false)?.contains("READ") == true)
        #expect(try alter(&cluster, mode, "append") == nil)
        #expect(try alter(&cluster, "martlet.table.name", "x.y", mayRead: false) != nil)
        #expect(try alter(&cluster, "retention.ms", "5", mayRead: false) == nil)
    }

    @Test func eachTableHasOneWriterAndANewWriterTakesOnlyItsShare() throws {
        var two = try cluster(writers: [1, 2])
        var three = try cluster(writers: [1, 2, 3])
        let names = (0..<30).map { "t\($0)" }
        for name in names {
            try two.create(name, configs: [mode: "append"])
            try three.create(name, configs: [mode: "append"])
        }
        let shares = (0...3).map { three.image.tables(ofBroker: $0).map(\.topic) }
        #expect(shares.joined().sorted() == names.sorted())
        #expect(shares.map(\.isEmpty) == [true, false, false, false])
        #expect(Set(shares[1]).isSubset(of: two.image.tables(ofBroker: 1).map(\.topic)))
    }
}
