import Testing

@testable import KafkaConfig

private let node = """
    process.roles=broker,controller
    node.id=7
    controller.quorum.voters=7@localhost:9093
    listeners=PLAINTEXT://:9092,CONTROLLER://:9093
    controller.listener.names=CONTROLLER
    log.dirs=/d/a,/d/b

    """

/// Tests values as users and tools write them: with surrounding spaces or tabs, and booleans in any
/// case.
@Suite struct ConfigSetTests {
    struct Spelling: Sendable {
        let name: String
        let text: String
        let value: ConfigValue
    }

    static let spellings = [
        Spelling(name: "log.retention.ms", text: "31536000000 ", value: .number(31_536_000_000)),
        Spelling(name: "log.retention.ms", text: "\t-1\t", value: .number(-1)),
        Spelling(name: "auto.create.topics.enable", text: "False", value: .boolean(false)),
        Spelling(name: "delete.topic.enable", text: " FALSE ", value: .boolean(false)),
        Spelling(name: "unclean.leader.election.enable", text: "tRuE\t", value: .boolean(true)),
        Spelling(name: "min.insync.replicas", text: " 2", value: .number(2)),
        Spelling(name: "log.cleaner.min.cleanable.ratio", text: " 0.25 ", value: .real(0.25)),
        Spelling(name: "compression.type", text: " lz4 ", value: .text("lz4")),
        Spelling(
            name: "log.cleanup.policy", text: " compact , delete ",
            value: .list(["compact", "delete"])),
        Spelling(
            name: "group.consumer.migration.policy", text: "Upgrade ", value: .text("Upgrade")),
    ]

    @Test(arguments: spellings)
    func everyConfigSourceParsesValuesAlike(spelling: Spelling) throws {
        let name = spelling.name
        let text = spelling.text
        let variable = "MARTLET_" + name.uppercased().replacing(".", with: "_")
        let file = try PropertiesFile.parse(node)
        let entry = PropertiesFile.Entry(key: name, value: text)
        for config in [
            try BrokerConfig(file: file + [entry]),
            try BrokerConfig(file: file, overrides: [entry]),
            try BrokerConfig(file: file, environment: [variable: text]),
        ] {
            #expect(config.value(named: name) == spelling.value)
            #expect(config.staticConfigs[name] == text, "the original text is kept")
        }
        #expect(ConfigSet([name: text]).value(named: name) == spelling.value)
    }

    @Test func invalidStoredValueHasNoParsedValue() {
        var configs: ConfigSet = ["retention.ms": "soon", "segment.bytes": "1", "own.key": " a "]
        #expect(configs.value(named: "retention.ms") == nil && configs["retention.ms"] == "soon")
        #expect(configs.value(named: "segment.bytes") == nil)
        #expect(configs.value(named: "own.key") == .text("a"))
        configs["retention.ms"] = "5"
        #expect(configs.numberIfSet(.retentionMs) == 5)
        configs["retention.ms"] = nil
        #expect(configs.texts == ["segment.bytes": "1", "own.key": " a "])
    }

    @Test func listenerProtocolsAreCaseInsensitive() throws {
        let config = try BrokerConfig(
            file: PropertiesFile.parse(
                node + "listener.security.protocol.map=plaintext:Plaintext , CONTROLLER:plaintext"))
        #expect(config.listeners.map(\.securityProtocol) == [.plaintext, .plaintext])
    }

    @Test func brokerIDIsSynonymOfNodeID() throws {
        let config = try BrokerConfig(file: PropertiesFile.parse(node))
        #expect(config.number(.brokerID) == 7 && config.number(.nodeID) == 7)
        #expect(config.warnings.allSatisfy { !$0.contains("broker.id") })
    }

    @Test func keysOfTheAuthorizerAreKnown() throws {
        let config = try BrokerConfig(
            file: PropertiesFile.parse(
                node + "super.users=User:a\nallow.everyone.if.no.acl.found=true\nmistake=1"))
        #expect(config.warnings == ["These config keys are not known and are ignored: mistake"])
    }
}
