import ConnectCore
import KafkaConfig
import KafkaText
import Testing

@testable import ConnectWorkerCore

private enum Mood: String, Codable, CaseIterable, Sendable { case calm, wild }

private struct SampleSettings: ConnectorSettings {
    var address: String
    var room: String?
    var interval: Int32
    var password: HiddenText?
    var mood: Mood
    var tables: [String]?
    var isQuick: Bool

    enum CodingKeys: String, CodingKey {
        case address, room, interval, password, mood, tables
        case isQuick = "is.quick"
    }
    static let documentation: [SettingText] = [
        .init("address", allowed: .nonEmptyString, importance: .high, "Where it is."),
        .init("interval", default: "1000", allowed: .atLeast(1), "Milliseconds."),
        .init("mood", default: "calm", "How it behaves."), .init("is.quick", default: "false", ""),
    ]
}

@Suite struct ConnectorSettingsTests {
    @Test func derivesKeysFromSettingsType() {
        let keys = SampleSettings.keys
        #expect(
            keys.map(\.definition.name) == [
                "address", "room", "interval", "password", "mood", "tables", "is.quick",
            ])
        #expect(
            keys.map(\.definition.type) == [
                .string, .string, .int, .password, .string, .list, .boolean,
            ])
        #expect(keys.filter(\.isRequired).map(\.definition.name) == ["address"])
        #expect(keys[4].definition.validValues == .oneOf(["calm", "wild"]))
        #expect(keys[0].definition.documentation == "Where it is.")
    }

    @Test func decodesSettingsWithDefaults() throws {
        let settings = try SampleSettings(config: [
            "address": " here ", "password": "pw", "mood": "wild", "tables": "a, b", "other": "x",
        ])
        #expect(settings.address == "here" && settings.room == nil && settings.interval == 1000)
        #expect(settings.password?.text == "pw" && "\(settings)".contains("pw") == false)
        #expect(settings.mood == .wild && settings.tables == ["a", "b"] && !settings.isQuick)
    }

    @Test(arguments: [
        (["address": ""], "address"), ([:], "address"),
        (["address": "a", "interval": "0"], "Value must be at least 1"),
        (["address": "a", "interval": "soon"], "Not a number of type INT"),
        (["address": "a", "mood": "odd"], "calm, wild"),
    ])
    func errorsNameTheKey(_ config: [String: String], _ text: String) {
        let error = #expect(throws: ConfigError.self) { try SampleSettings(config: config) }
        #expect(error?.description.contains(text) == true)
    }
}

@Suite struct ConfigCheckTests {
    private struct Upper: Transformation {
        mutating func apply(_ record: inout ConnectRecord) -> TransformOutcome { .keep }
    }
    private struct Never: Predicate {
        mutating func test(_ record: ConnectRecord) -> Bool { false }
    }
    private struct Plain: Converter {
        func fromConnect(topic: String, _ data: SchemaAndValue) -> [UInt8]? { nil }
        func toConnect(topic: String, _ bytes: [UInt8]?) -> SchemaAndValue { .null }
    }
    private static let catalog = RecordPlugins(
        converters: PluginTable(
            [
                Plugin(
                    "org.example.PlainConverter",
                    keys: [PluginKey("strict", .boolean, default: "false", "")]
                ) { _ in Plain() }
            ], suffix: "Converter"),
        headerConverters: PluginTable([], suffix: "HeaderConverter"),
        transformations: PluginTable(
            [
                Plugin(
                    "org.example.Upper$Value",
                    keys: [PluginKey(required: "field", .string, "")]
                ) { _ in Upper() }
            ], suffix: "Transformation"),
        predicates: PluginTable(
            [Plugin("org.example.Never") { _ in Never() }], suffix: "Predicate"))

    private static func check(
        _ config: [String: String?], resolved: [String: String]? = nil,
        _ kind: ConnectorKind = .sink
    ) -> ConfigCheck {
        let given = config.compactMapValues { $0 }
        return ConfigCheck(
            config, resolved: resolved ?? given, kind, own: SampleSettings.keys, catalog: catalog,
            worker: ["value.converter": "Plain"]
        ) { _ in [] }
    }
    private static let good: [String: String?] = [
        "name": "c", "connector.class": "X", "topics": "t", "address": "a",
    ]

    private static func errors(_ change: [String: String?]) -> [String: [String]] {
        let entries = check(good.merging(change) { $1 }).entries
        return Dictionary(
            uniqueKeysWithValues: entries.filter { !$0.errors.isEmpty }.map { ($0.name, $0.errors) }
        )
    }

    @Test func acceptsValidConfig() throws {
        let check = Self.check(Self.good)
        #expect(check.errors.isEmpty && check.unknown.isEmpty)
        let converter = try #require(check.entries.first { $0.name == "value.converter" })
        #expect(converter.value == "org.example.PlainConverter")
        #expect(check.groups.contains("Common") && check.groups.contains("Error Handling"))
    }

    @Test func reportsEachInvalidKey() {
        #expect(Self.errors(["tasks.max": "0"])["tasks.max"]?.first?.contains("at least 1") == true)
        #expect(Self.errors(["topics": nil])["topics"]?.isEmpty == false)
        #expect(Self.errors(["topics.regex": "t.*"]).keys.sorted() == ["topics", "topics.regex"])
        #expect(Self.errors(["topics.regex": "("])["topics.regex"]?.count == 2)
        #expect(Self.errors(["errors.deadletterqueue.topic.name": "t"])["topics"]?.count == 1)
        #expect(Self.errors(["value.converter": "Odd"])["value.converter"]?.count == 1)
        #expect(Self.errors(["name": "a\u{7}b"])["name"]?.first?.contains("7") == true)
        #expect(Self.errors(["address": nil]).keys.sorted() == ["address"])
    }

    @Test func includesKeysOfTransforms() {
        let transforms = ["transforms": "a", "transforms.a.type": "org.example.Upper$Value"]
        #expect(Self.errors(transforms).keys.sorted() == ["transforms.a.field"])
        let whole = transforms.merging(["transforms.a.field": "f", "transforms.a.negate": "true"]) {
            $1
        }
        #expect(Self.errors(whole).keys.sorted() == ["transforms.a.negate"])
        #expect(Self.errors(["transforms": "a"]).keys.sorted() == ["transforms.a.type"])
        #expect(
            Self.errors(["value.converter": "Plain", "value.converter.strict": "x"]).count == 1)
    }

    @Test func showsVariablesInsteadOfResolvedValues() throws {
        let given = Self.good.merging(["room": "${env:ROOM}", "interval": "${env:N}"]) { $1 }
        let resolved = given.compactMapValues { $0 }
            .merging(["room": "secret", "interval": "secret"]) { $1 }
        let check = Self.check(given, resolved: resolved)
        #expect(!"\(check)".contains("secret"))
        #expect(check.errors.count == 1)
        #expect(check.entries.first { $0.name == "room" }?.value == "${env:ROOM}")
    }

    @Test func hidesPasswordsAndReportsUnknownKeys() {
        let check = Self.check(Self.good.merging(["password": "pw", "tpics": "t"]) { $1 })
        #expect(check.entries.first { $0.name == "password" }?.value == "[hidden]")
        #expect(check.unknown == ["tpics"])
    }
}

@Suite struct SecretsTests {
    @Test func redactsSecretsInMessages() {
        let given = ["url": "http://${env:USER}@host", "db.password": "hunter2", "a": "b"]
        let resolved = ["url": "http://mallory@host", "db.password": "hunter2", "a": "b"]
        let secrets = Secrets(given, resolved: resolved)
        #expect(secrets.hide("no mallory, no hunter2") == "no ${env:USER}, no [hidden]")
        #expect(secrets.hide("GET http://mallory@host b") == "GET http://${env:USER}@host b")
    }

    @Test func acceptsRedactedConfigAsUpdate() {
        let config = ["db.password": "hunter2", "other.password": "${env:PW}", "topic": "t"]
        let shown = Secrets.shown(config)
        #expect(shown["db.password"] == "[hidden]" && shown["other.password"] == "${env:PW}")
        #expect(Secrets.restored(shown, from: config) == config)
    }
}

@Suite struct TopicRulesTests {
    @Test func usesFirstMatchingTopicCreationGroup() throws {
        let rules = try #require(
            try TopicRules([
                "topic.creation.default.replication.factor": "3",
                "topic.creation.default.partitions": "5", "topic.creation.groups": "small, log",
                "topic.creation.small.include": "s.*, x", "topic.creation.small.exclude": "sale",
                "topic.creation.small.partitions": "1",
                "topic.creation.log.include": ".*log",
                "topic.creation.log.cleanup.policy": "compact",
                "topic.creation.log.replication.factor": "-1",
            ]))
        #expect(rules.rule(for: "sum") == .init(partitions: 1, replicationFactor: 3))
        #expect(rules.rule(for: "sale") == .init(partitions: 5, replicationFactor: 3))
        let log = TopicRules.Rule(
            partitions: 5, replicationFactor: nil, configs: ["cleanup.policy": "compact"])
        #expect(rules.rule(for: "a-log") == log)
    }

    @Test func leavesTopicCreationToBrokersWithoutRules() throws {
        #expect(try TopicRules(["topic": "t"]) == nil)
        #expect(throws: ConfigError.self) {
            try TopicRules(["topic.creation.default.partitions": "1"])
        }
    }
}

@Suite struct WorkerSettingsTests {
    private static let needed = [
        "bootstrap.servers": "a:1,b:2", "key.converter": "J", "value.converter": "J",
        "offset.storage.file.filename": "/tmp/o",
    ]

    @Test func usesKafkaDefaults() throws {
        let settings = try WorkerSettings(
            Self.needed.merging(["plugin.path": "x", "lisners": "y"]) { $1 })
        #expect(settings.flushInterval == .seconds(60) && settings.tracksTopics)
        #expect(settings.unused == ["lisners"])
        #expect(try settings.listeners().map(\.port) == [8083])
        #expect(try settings.advertised(settings.listeners()).url == "http://localhost:8083")
    }

    @Test(arguments: Array(needed.keys))
    func reportsMissingKeys(_ key: String) {
        var properties = Self.needed
        properties[key] = nil
        let error = #expect(throws: ConfigError.self) { try WorkerSettings(properties) }
        #expect(error == .missing(name: key))
    }

    @Test(arguments: [
        ("http://:8083", "", 8083), ("HTTP://myhost:1", "myhost", 1), ("[::1]:80", "::1", 80),
        ("http://localhost:0", "localhost", 0), ("https://a:1", "a", 1),
    ])
    func parsesListenerAddresses(_ text: String, _ host: String, _ port: Int) throws {
        let address = try HTTPListenerAddress(text, of: "listeners")
        #expect(address.host == host && address.port == port)
    }

    @Test(arguments: ["ftp://a:1", "http://a", "http://a:70000", "a", "http://a:1/x"])
    func rejectsInvalidListenerAddresses(_ text: String) {
        #expect(throws: ConfigError.self) { try HTTPListenerAddress(text, of: "listeners") }
    }
}
