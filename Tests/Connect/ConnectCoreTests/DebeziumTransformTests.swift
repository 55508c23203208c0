import Testing

@testable import ConnectCore

@Suite struct DebeziumTransformTests {
    @Test func `a payload field that is first a number and then an object fails validation`() throws
    {
        let text = #"[{"a":1},{"a":{"b":1}}]"#
        let data = try #require(JSONStructure(keepsNulls: false).data(text, name: "payload"))
        #expect(throws: DataError.self) { try data.schema?.validate(data.value) }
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
