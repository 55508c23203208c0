import MartletConnect
import Testing

@testable import MartletParquet
@testable import S3Connector

@Suite struct ParquetTests {
    private static let order = ConnectSchema.struct([
        "id": .int64,
        "tags": .optional(.array(.optionalString)),
        "prices": .map(.string, .struct(["net": .float64])),
        "sizes": .map(.int32, .int32),
    ])

    @Test func laysOutColumnsOfNestedSchemas() throws {
        let layout = try ParquetLayout(Self.order)
        let columns = layout.columns.map { column in
            let path = column.path.joined(separator: ".")
            return "\(path) \(column.definition) \(column.repetition)"
        }
        #expect(
            columns == [
                "id 0 0", "tags.list.element 3 1", "prices.key_value.key 1 1",
                "prices.key_value.value.net 1 1", "sizes.list.element.key 1 1",
                "sizes.list.element.value 1 1",
            ])
    }

    @Test func numbersUnionBranchesAndKeepsOptionalKeysOnRequest() throws {
        let union = ConnectSchema.struct(
            name: "io.confluent.connect.avro.Union",
            ["int": .optionalInt32, "string": .optionalString])
        let schema = ConnectSchema.struct(["ref": union, "m": .map(.optionalString, .int32)])
        let layout = try ParquetLayout(schema, allowsOptionalMapKeys: true)
        #expect(
            layout.columns.map { $0.path.joined(separator: ".") } == [
                "ref.member0", "ref.member1", "m.key_value.key", "m.key_value.value",
            ])
    }

    @Test(
        arguments: [(-1, nil), (0, 38), (37, 38), (38, 64), (64, 64), (127, nil)] as [(Int32, Int?)]
    )
    func decimalsOfAnyScaleHaveAColumn(scale: Int32, precision: Int?) throws {
        let schema = ConnectSchema.struct(["a": .decimal(scale: scale)])
        let layout = try ParquetLayout(schema)
        let expected = precision.map { ParquetType.decimal(precision: $0, scale: Int(scale)) }
        #expect(layout.elements.last?.type == expected ?? .bytes)
        let value = ConnectStruct(schema, [.decimal(ConnectDecimal(7, scale: scale))])
        #expect(try ParquetRow(value, schema, layout).value(of: layout.fields[0]) == .bytes([7]))
    }

    @Test func rejectsDataThatParquetCannotRepresent() throws {
        let empty = ConnectSchema.struct(["a": .struct([:])])
        for schema in [ConnectSchema.string, empty] {
            #expect(throws: DataError.self) { try ParquetLayout(schema) }
        }
        let schema = ConnectSchema.struct(["price": .decimal(scale: 0)])
        func row(_ digits: Int) throws {
            let text = String(repeating: "9", count: digits)
            let number = ConnectDecimal(text) ?? ConnectDecimal(0)
            #expect(number.description == text)
            _ = try ParquetRow(
                ConnectStruct(schema, [.decimal(number)]), schema, ParquetLayout(schema))
        }
        try row(38)
        #expect(throws: DataError.self) { try row(39) }
        let missing = ConnectStruct(schema, [.null])
        #expect(throws: DataError.self) { try ParquetRow(missing, schema, ParquetLayout(schema)) }
    }
}
