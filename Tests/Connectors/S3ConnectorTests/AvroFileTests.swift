import MartletConnect
import SchemaLanguages
import Testing

@testable import S3Connector

@Suite struct AvroFileTests {
    private static let order = ConnectSchema.struct(
        name: "shop.Order",
        [
            "id": .int64, "note": .optionalString, "price": .decimal(scale: 2),
            "tags": .map(.string, .int16),
        ])
    private static let values: [ConnectValue] = [
        .int64(-65), .null, .decimal(ConnectDecimal(150, scale: 2)), .map(["a": .int16(1)]),
    ]
    private static let encoded: [UInt8] = [0x81, 1, 0, 4, 0, 0x96, 2, 2, 0x61, 2, 0]

    /// Returns the header of the sink's file for a value, and the value's encoding.
    private func write(
        _ value: ConnectValue, _ schema: ConnectSchema
    ) throws -> (header: String, bytes: [UInt8]) {
        var format = try FileFormat(
            try S3Settings(config: [
                "s3.bucket.name": "b", "flush.size": "1", "format.class": "AvroFormat",
            ]))
        let record = ConnectRecord(topic: "t", value: .init(schema, value))
        guard case .bytes(let bytes) = try format.content(record) else { return ("", []) }
        return (String(decoding: try format.start(record, key: "k").header, as: UTF8.self), bytes)
    }

    private func union(_ branches: KeyValuePairs<String, ConnectSchema>) -> ConnectSchema {
        .optional(.struct(name: "io.confluent.connect.avro.Union", branches))
    }

    @Test func writesTheSchemaAndEncodingOfTheAvroConverter() throws {
        let (header, bytes) = try write(.struct(ConnectStruct(Self.order, Self.values)), Self.order)
        #expect(header.contains(#"{"type":"record","name":"Order","namespace":"shop","fields":["#))
        #expect(header.contains(#"{"name":"note","type":["null","string"],"default":null}"#))
        #expect(header.contains(#""values":{"type":"int","connect.type":"int16"}"#))
        #expect(bytes == Self.encoded)
    }

    @Test func rejectsInvalidNamesAndMismatchedValues() {
        let invalid = ConnectSchema.struct(["no-name": .int64])
        #expect(throws: DataError.self) {
            try write(.struct(ConnectStruct(invalid, [.int64(1)])), invalid)
        }
        #expect(throws: DataError.self) { try write("x", .int64) }
        #expect(throws: DataError.self) { try write(.array([]), .int64) }
        #expect(throws: DataError.self) { try write(.int64(1), .array(.int64)) }
    }

    @Test func scrubsInvalidNamesIfConfigured() throws {
        var format = try FileFormat(
            try S3Settings(config: [
                "s3.bucket.name": "b", "flush.size": "1", "format.class": "AvroFormat",
                "scrub.invalid.names": "true",
            ]))
        let schema = ConnectSchema.struct(["no-name": .int64])
        let value = ConnectValue.struct(ConnectStruct(schema, [.int64(1)]))
        let record = ConnectRecord(topic: "t", value: .init(schema, value))
        let header = String(decoding: try format.start(record, key: "k").header, as: UTF8.self)
        #expect(header.contains(#""name":"no_name""#))
    }

    @Test func preservesUnionsAndDefaults() throws {
        let reference = union(["int": .optional(.int32), "string": .optionalString])
        var count = SchemaBuilder(SchemaType.int32)
        count.defaultValue = .int32(7)
        let schema = ConnectSchema.struct(["ref": reference, "count": try count.build()])
        let value = ConnectStruct(
            schema, [.struct(ConnectStruct(reference, [.null, "a"])), .null])
        let (header, bytes) = try write(.struct(value), schema)
        #expect(header.contains(#"{"name":"ref","type":["null","int","string"],"default":null}"#))
        #expect(header.contains(#""connect.default":7},"default":7}"#))
        #expect(bytes == [4, 2, 0x61, 14])
    }

    @Test func writesUnionWithDuplicateBranchTypesAsRecord() throws {
        let schema = union(["string": .optionalString, "State": .optionalString])
        let (header, bytes) = try write(.struct(ConnectStruct(schema, ["a", .null])), schema)
        #expect(header.contains(#"{"name":"State","type":["null","string"],"default":null}"#))
        #expect(bytes == [2, 2, 2, 0x61, 0])
    }

    /// Release 0.1.0 wrote full record names, no `connect.name`, and numbered map entries.
    @Test func readsFilesOfTheFirstRelease() throws {
        let schema =
            #"{"type":"record","name":"shop.Order","fields":[{"name":"id","type":"long"},"#
            + #"{"name":"note","type":["null","string"],"default":null},"#
            + #"{"name":"price","type":{"type":"bytes","scale":2,"precision":64,"#
            + #""logicalType":"decimal"}},{"name":"tags","type":{"type":"map","#
            + #""values":{"type":"int","connect.type":"int16"}}},"#
            + #"{"name":"sizes","type":{"type":"array","items":{"type":"record","#
            + #""name":"MapEntry1","namespace":"io.confluent.connect.avro","fields":["#
            + #"{"name":"key","type":"int"},{"name":"value","type":"int"}]},"#
            + #""connect.type":"map"}}]}"#
        let marker = [UInt8](repeating: 7, count: 16)
        let file =
            AvroFile.header(schema: schema, codec: .null, marker: marker)
            + AvroFile.block(Self.encoded + [2, 2, 4, 0], count: 1, marker: marker)
        var parser = AvroParser()
        let records = try parser.records(in: file, isLast: true)
        let values = try #require(records.first?.value.struct?.values)
        #expect(records.count == 1 && records.first?.schema?.name == "shop.Order")
        #expect(Array(values.prefix(4)) == Self.values)
        #expect(values.last?.map?[ConnectValue.int32(1)] == .int32(2))
    }
}
