import ConnectCore
import KafkaConfig
import Testing

/// Tests Confluent's transforms, which cannot run here, against their documented behaviour.
@Suite struct ConfluentTransformTests {
    private static let schema = ConnectSchema.struct(["to": .optionalString, "n": .int32])
    private static let record = ConnectRecord(
        topic: "t", key: SchemaAndValue(.string, "by-key"),
        value: SchemaAndValue(schema, .struct(ConnectStruct(schema, ["by-field", .int32(1)]))),
        headers: ["first", "by-header"].map { ConnectHeader("h", SchemaAndValue(.string, $0)) })

    /// Returns the transformed record, or nil if it is dropped.
    private func apply(
        _ name: String, _ config: [String: String] = [:], to record: ConnectRecord = record
    ) throws -> ConnectRecord? {
        let plugin = ConnectPlugins.transformations["io.confluent.connect.transforms." + name]
        var transform = try #require(plugin).make(config)
        var record = record
        return try transform.apply(&record) == .keep ? record : nil
    }

    @Test func extractsTopics() throws {
        #expect(try apply("ExtractTopic$Key")?.topic == "by-key")
        #expect(try apply("ExtractTopic$Value", ["field": "to"])?.topic == "by-field")
        #expect(try apply("ExtractTopic$Header", ["field": "h"])?.topic == "by-header")
        let plain = ConnectRecord(topic: "t", value: SchemaAndValue(nil, .map(["to": "by-map"])))
        #expect(try apply("ExtractTopic$Value", ["field": "to"], to: plain)?.topic == "by-map")
        let skipping = ["field": "x", "skip.missing.or.null": "true"]
        #expect(try apply("ExtractTopic$Value", skipping)?.topic == "t")
        for field in ["x", "n"] {
            #expect(throws: DataError.self) { try apply("ExtractTopic$Value", ["field": field]) }
        }
    }

    @Test func dropsKeysAndValues() throws {
        #expect(try apply("Drop$Value")?.isTombstone == true)
        for (behavior, schema) in [
            ("retain", ConnectSchema.string), ("force_optional", .optionalString),
        ] {
            let key = try apply("Drop$Key", ["schema.behavior": behavior])?.key
            #expect(key == SchemaAndValue(schema, .null))
        }
        #expect(throws: DataError.self) { try apply("Drop$Key", ["schema.behavior": "validate"]) }
    }

    @Test func handlesTombstones() throws {
        let tombstone = ConnectRecord(topic: "t", value: .null)
        #expect(try apply("TombstoneHandler") == Self.record)
        #expect(try apply("TombstoneHandler", to: tombstone) == nil)
        #expect(throws: DataError.self) {
            try apply("TombstoneHandler", ["behavior": "fail"], to: tombstone)
        }
    }
}
