import ConnectCore
import KafkaConfig
import Testing

@Suite struct TypedKeyTests {
    private enum Mode: String, CaseIterable { case fast, safe }

    private let limit = TypedKey("limit", .int, default: 10, allowed: .atLeast(1), "")
    private let fields = TypedKey("fields", .list, default: ["a", "b"], "")
    private let isStrict = TypedKey("strict", .boolean, default: true, "")
    private let mode = TypedKey("mode", .choice(Mode.self), default: .safe, "")
    private let exact = TypedKey(optional: "exact", .exactChoice(Mode.self), "")
    private let header = TypedKey(optional: "header", .string, "")
    private let topic = TypedKey(required: "topic", .string, olderNames: ["subject"], "")

    private var keys: [PluginKey] {
        [
            limit.untyped, fields.untyped, isStrict.untyped, mode.untyped, exact.untyped,
            header.untyped, topic.untyped,
        ]
    }

    @Test func defaultsAreDeclaredInConfigSyntax() throws {
        #expect(
            keys.map(\.definition.defaultValue) == ["10", "a,b", "true", "safe", nil, nil, nil])
        #expect(keys.filter(\.isRequired).map(\.definition.name) == ["topic"])
        let config = try PluginConfig(["subject": "t"], keys)
        #expect(config[limit] == 10 && config[fields] == ["a", "b"] && config[isStrict])
        #expect(config[mode] == .safe && config[exact] == nil && config[header] == nil)
        #expect(config[topic] == "t")
    }

    @Test func givenValuesHaveTheirTypes() throws {
        let given = [
            "limit": " 1", "fields": "", "strict": "FALSE", "mode": "Fast", "exact": "safe",
            "header": " ", "topic": "new", "subject": "old",
        ]
        let config = try PluginConfig(given, keys)
        #expect(config[limit] == 1 && config[fields] == [] && !config[isStrict])
        #expect(config[mode] == .fast && config[exact] == .safe && config[topic] == "new")
        #expect(config[header] == "" && config.nonEmpty(header) == nil)
        #expect(limit.verbatim(in: given) == " 1" && limit.verbatim(in: [:]) == "10")
    }

    @Test(arguments: [("limit", "0"), ("mode", "slow"), ("exact", "FAST")])
    func anInvalidValueIsRejected(name: String, value: String) {
        let given = ["topic": "t", name: value]
        #expect(throws: ConfigError.self) { try PluginConfig(given, keys) }
        #expect(PluginConfig(collectingErrors: given, keys).errors.map(\.key) == [name])
    }

    @Test func invalidValuesReadAsDefaultsWhileErrorsAreCollected() {
        var config = PluginConfig(collectingErrors: ["limit": "0", "mode": "slow"], keys)
        #expect(config[limit] == 10 && config[mode] == .safe && config[topic] == "")
        config.reject(header, "not here")
        #expect(config.errors.map(\.key) == ["limit", "mode", "topic", "header"])
        #expect(config.errors.last?.error == "header: not here")
    }

    @Test func aKeyThatIsNotOfferedHasNoValue() throws {
        let config = try PluginConfig(["limit": "5"], [.irrelevant("limit", ""), mode.untyped])
        #expect(config.ifOffered(limit) == nil)
        #expect(config.ifOffered(mode) == .safe)
    }
}
