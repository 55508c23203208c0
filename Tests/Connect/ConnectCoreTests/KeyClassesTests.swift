import ConnectCore
import KafkaConfig
import Testing

@Suite struct KeyClassesTests {
    private let keys: [PluginKey] = [
        .unsupported("driver.*", instead: "Remove it"),
        .init("driver.user", .string, default: nil, olderNames: ["driver.login"], "The user."),
        .init("mask.*.chars", .list, default: nil, "The columns to mask."),
        .unsupported("mode", accepts: ["fast"], instead: "Use fast"),
        .irrelevant("threads", "Tasks share the worker's threads."),
    ]

    @Test(arguments: [
        ("driver.user", "driver.user"), ("driver.login", "driver.user"),
        ("driver.role", "driver.*"), ("mask.12.chars", "mask.*.chars"), ("mask.chars", nil),
        ("mask.12.bytes", nil), ("my.driver.role", nil), ("threads.max", nil),
    ])
    func aNameFindsItsDeclaration(name: String, expected: String?) {
        #expect(keys.key(for: name)?.definition.name == expected)
    }

    @Test func acceptedValuesAndIrrelevantKeysPass() throws {
        let config = ["mode": " FAST", "threads": "many", "driver.role": "", "driver.user": "ann"]
        #expect(try PluginConfig(config, keys).value(named: "driver.user") == .text("ann"))
    }

    @Test func aRejectionNamesTheKeyAndHidesAPossibleSecret() {
        let config = ["t.mode": "slow", "t.driver.token": "secret", "mode": "other"]
        #expect(
            keys.rejections(in: config, prefix: "t.").map(\.error.description) == [
                "t.driver.token is not supported. Remove it.",
                "t.mode is set to slow, but is only supported as fast. Use fast.",
            ])
        #expect(throws: ConfigError.self) { try PluginConfig(config, keys) }
    }
}
