import ClientCore
import KafkaConfig
import Testing

/// Tests that every key of Apache Kafka has one definition, and so one class, and that each class
/// behaves as documented.
@Suite struct KeyClassTests {
    private static let tables = [
        "broker": BrokerConfigs.all, "topic": TopicConfigs.all, "group": GroupConfigs.all,
        "client-metrics": ClientMetricsConfigs.all, "producer": ClientKeys.producer,
        "consumer": ClientKeys.consumer, "admin": ClientKeys.admin,
    ]
    /// The keys whose default is spelled differently or differs on purpose.
    private static let otherDefaults = [
        "bootstrap.servers", "listener.security.protocol.map", "num.network.threads",
        "partition.assignment.strategy",
    ]

    @Test(arguments: tables.keys.sorted())
    func everyKeyOfKafkaHasOneClass(kind: String) throws {
        let definitions = try #require(Self.tables[kind]).filter { !$0.name.hasPrefix("martlet.") }
        let rows = try KafkaVerdicts.rows("keys.tsv", of: kind)
        #expect(definitions.map(\.name).sorted().difference(from: rows.map { $0[0] }).isEmpty)
        for row in rows {
            let definition = try #require(definitions.first { $0.name == row[0] }, "\(row[0])")
            #expect(definition.type.name == row[1], "\(row[0])")
            guard !Self.otherDefaults.contains(row[0]) else { continue }
            #expect(definition.defaultValue ?? "null" == row[2], "\(row[0])")
        }
    }

    private func node(_ lines: String) throws -> BrokerConfig {
        try BrokerConfig(file: nil, overrides: PropertiesFile.parse(lines))
    }

    @Test func nodeRejectsUnsupportedValuesWithTheAlternative() throws {
        for definition in BrokerConfigs.all where !definition.name.hasPrefix("ssl.") {
            guard case .unsupported(let instead, _) = definition.keyClass else { continue }
            let name = definition.name
            try node("\(name)=\(definition.defaultValue ?? "")").checkSupported()
            for key in [name, "listener.name.plaintext.\(name)"] {
                let config = try node("\(key)=com.example.Own")
                let error = #expect(throws: ConfigError.self) { try config.checkSupported() }
                let text = error?.description ?? ""
                #expect(
                    text.hasPrefix("\(key) is set to com.example.Own") && text.contains(instead))
            }
        }
    }

    /// Most of these keys are in the files that Apache Kafka, Strimzi, Bitnami and cp-ansible ship.
    @Test func nodeAcceptsIrrelevantKeysWithoutWarning() throws {
        let config = try node(
            """
            controlled.shutdown.enable=true
            log.flush.interval.messages=10000
            log.flush.interval.ms=1000
            metric.reporters=io.confluent.metrics.reporter.ConfluentMetricsReporter
            num.recovery.threads.per.data.dir=2
            remote.log.metadata.manager.listener.name=PLAINTEXT
            share.coordinator.threads=1
            """)
        try config.checkSupported()
        #expect(config.warnings.isEmpty && config.irrelevantKeys.count == 7)
    }

    @Test(arguments: ["log.flush.interval.messages", "log.flush.interval.ms"])
    func nodeThatDoesNotSyncRejectsFlushKeys(key: String) throws {
        let replicated = "martlet.durability=replicated\n"
        try node(replicated + "\(key)=\(Int64.max)").checkSupported()
        let config = try node(replicated + "\(key)=1")
        #expect(throws: ConfigError.self) { try config.checkSupported() }
    }

    @Test func storedFlushKeyBlocksNoOtherChange() throws {
        let broker = try node("martlet.durability=replicated")
        let stored: ConfigSet = ["flush.messages": "1"]
        try FlushConfigs.check(
            changeFrom: stored, to: ["flush.messages": "1", "retention.ms": "5"], broker: broker)
        #expect(throws: ConfigError.self) {
            try FlushConfigs.check(changeFrom: [:], to: stored, broker: broker)
        }
    }

    @Test(arguments: [
        ["partitioner.class": "org.apache.kafka.clients.producer.RoundRobinPartitioner"],
        ["interceptor.classes": "com.example.Encrypt"], ["security.providers": "com.example.Fips"],
        ["transaction.two.phase.commit.enable": "true"],
        ["config.providers": "env", "transactional.id": "${env:ID}"],
    ])
    func clientsOfToolsRejectUnsupportedValues(properties: [String: String]) {
        var settings = ProducerSettings(network: NetworkSettings(bootstrap: []))
        let error = #expect(throws: ClientError.self) { try settings.apply(properties) }
        #expect("\(error as Any)".contains("does not support this value"))
    }

    @Test func clientsAcceptPublishedProperties() throws {
        let monitoring = "io.confluent.monitoring.clients.interceptor.MonitoringConsumerInterceptor"
        let settings = try ConsumerSettings(properties: [
            "bootstrap.servers": "b:9092", "group.id": "g", "interceptor.classes": monitoring,
            "config.providers": "strimzienv", "metric.reporters": "com.example.Reporter",
            "exclude.internal.topics": "false",
        ])
        #expect(settings.group?.excludesInternalTopics == false)
    }
}
