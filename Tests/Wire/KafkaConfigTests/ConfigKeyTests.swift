import Foundation
import KafkaConfig
import TestSupport
import Testing

/// Tests the typed keys. `REWRITE=1` generates them from the definitions.
@Suite struct ConfigKeyTests {
    @Test func generatedKeysAreUpToDate() throws {
        let path = "Sources/Wire/KafkaConfig/Generated/ConfigKeys.swift"
        if ProcessInfo.processInfo.environment["REWRITE"] == "1" {
            try source.write(
                to: Repository.root.appendingPathComponent(path), atomically: true, encoding: .utf8)
        }
        let isCurrent = try Repository.text(path) == source
        #expect(isCurrent, "run `make generate`")
    }

    @Test func keysReadValuesOfTheirType() throws {
        let config = try BrokerConfig(file: nil, overrides: [.init(key: "log.roll.ms", value: "7")])
        #expect(config.number(.numPartitions) == 1)
        #expect(config.numberIfSet(.logRollMs) == 7)
        #expect(config.numberIfSet(.logRollJitterMs) == nil)
        #expect(config.real(.logCleanerMinCleanableRatio) == 0.5)
        #expect(config.flag(.autoCreateTopicsEnable))
        #expect(config.text(.compressionType) == "producer")
        #expect(config.list(.processRoles) == ["broker", "controller"])
        #expect(config.staticConfigs.flagIfSet(.autoCreateTopicsEnable) == nil)
        #expect(config.staticConfigs[.logRollMs] == "7")
    }

    private var source: String {
        let all = [BrokerConfigs.all, TopicConfigs.all, GroupConfigs.all, ClientMetricsConfigs.all]
        let byType = Dictionary(grouping: all.joined(), by: valueType)
        var text =
            "// Generated from Definitions/ by `make generate` (ConfigKeyTests): do not edit.\n"
        for (type, definitions) in byType.sorted(by: { $0.key < $1.key }) {
            text += "\nextension ConfigKey<\(type)> {\n"
            for name in Set(definitions.map(\.name)).sorted() {
                text += "    public static var \(identifier(name)): Self { Self(\"\(name)\") }\n"
            }
            text += "}\n"
        }
        return text
    }

    private func valueType(of definition: ConfigDefinition) -> String {
        let isRequired = BrokerConfigs.required.contains(definition.name)
        let suffix = definition.defaultValue != nil || isRequired ? "" : "?"
        return switch definition.type {
        case .boolean: "Bool" + suffix
        case .int, .short, .long: "Int64" + suffix
        case .double: "Double" + suffix
        case .list: "[String]" + suffix
        case .string, .class, .password: "String"
        }
    }

    private func identifier(_ name: String) -> String {
        let words = name.components(separatedBy: ".")
        var identifier = words[0]
        for word in words.dropFirst() {
            let acronyms = ["id": 2, "ids": 2, "io": 2, "ip": 2, "isr": 3, "url": 3]
            let capitals = acronyms[word, default: 1]
            identifier += word.prefix(capitals).uppercased() + word.dropFirst(capitals)
        }
        return identifier
    }
}
