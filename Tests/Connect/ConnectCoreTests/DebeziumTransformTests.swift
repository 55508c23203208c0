import Testing

@testable import ConnectCore

@Suite struct DebeziumTransformTests {
    @Test(arguments: [
        #"[{"a":1},{"a":{"b":1}}]"#, #"{"a":[1,5000000000],"b":1}"#, #"{"a":[null],"b":1}"#,
        #"{"a":18446744073709551616,"b":1}"#, #"[{"a":5000000001},{"a":0.5}]"#,
    ])
    func `a payload that no schema fits is not expanded`(text: String) {
        #expect(JSONStructure(keepsNulls: false).data(text, name: "payload") == nil)
    }

    @Test(arguments: [
        #"[{"a":1},{"a":5000000000}]"#, #"[{"a":5000000000},{"a":1}]"#,
        #"[{"a":{"b":1}},{"a":{"b":5000000000}}]"#, #"[{"a":[1]},{"a":[5000000000]}]"#,
        #"{"a":[[1],[5000000000]]}"#,
    ])
    func `an expanded payload widens its integers`(text: String) throws {
        let data = try #require(JSONStructure(keepsNulls: false).data(text, name: "payload"))
        try data.schema?.validate(data.value)
        var json = try JSONConverter(["schemas.enable": "false"])
        #expect(try json.fromConnect(topic: "t", data) == Array(text.utf8))
    }

    @Test(arguments: ["drop", "none", "rewrite"], [true, false])
    func `the keys of Debezium 2 decide about tombstones`(mode: String, drops: Bool) throws {
        var transform = try ExtractNewRecordState([
            "delete.handling.mode": mode, "drop.tombstones": "\(drops)",
        ])
        var tombstone = ConnectRecord(topic: "t", value: .null)
        #expect(try transform.apply(&tombstone) == (drops ? .drop : .keep))
    }

    @Test func `an added field that the event lacks does not affect a column of that name`() throws
    {
        let row = ConnectSchema.struct(["table": .string])
        let envelope = ConnectSchema.struct(name: "db.Envelope", ["after": row, "op": .string])
        let event = ConnectStruct(envelope, [.struct(ConnectStruct(row, ["oak"])), "c"])
        var chain = try TransformationChain([
            "transforms": "a", "transforms.a.type": "io.debezium.transforms.ExtractNewRecordState",
            "transforms.a.add.fields": "table,op", "transforms.a.add.fields.prefix": "",
        ])
        var record = ConnectRecord(topic: "t", value: SchemaAndValue(envelope, .struct(event)))
        #expect(try chain.apply(&record) == .keep)
        #expect(record.value.value.struct?.values == ["oak", "c"])
    }
}
