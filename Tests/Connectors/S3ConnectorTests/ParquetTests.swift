import MartletConnect
import Testing

@testable import S3Connector

@Suite struct ParquetTests {
    /// The example of the format's specification: 0 to 7 in three bits each.
    @Test func smallNumbers() {
        #expect(SmallNumbers.encode(Array(0..<8), width: 3) == [0x03, 0x88, 0xc6, 0xfa])
        #expect(SmallNumbers.encode(Array(repeating: 4, count: 100), width: 3) == [0xc8, 0x01, 4])
        // Values from the run fill up the preceding bit-packed group.
        #expect(
            SmallNumbers.encode([1, 0] + Array(repeating: 1, count: 20), width: 1)
                == [0x03, 0b1111_1101, 28, 1])
        #expect(SmallNumbers.encode([1, 0, 1], width: 1) == [0x03, 0b101])
        #expect(SmallNumbers.encode([300], width: 9) == [0x03, 0x2c, 1, 0, 0, 0, 0, 0, 0, 0])
        #expect(SmallNumbers.encode([Int](), width: 1) == [])
        #expect([0, 1, 2, 3, 4, 255, 256].map(SmallNumbers.width) == [0, 1, 2, 2, 3, 8, 9])
    }

    @Test func thrift() {
        let bytes = ThriftWriter.bytes { writer in
            writer.int32(1, -1)
            writer.boolean(3, true)
            writer.structure(20) { $0.text(2, "ab") }
            writer.int32s(21, Array(repeating: 1, count: 15))
        }
        #expect(
            bytes == [0x15, 1, 0x21, 0x0c, 40, 0x28, 2, 97, 98, 0, 0x19, 0xf5, 15]
                + Array(repeating: 2, count: 15) + [0])
    }

    // MARK: Schemas and rows

    private static let order = ConnectSchema.struct([
        "id": .int64,
        "tags": .optional(.array(.optionalString)),
        "prices": .map(.string, .struct(["net": .float64])),
        "sizes": .map(.int32, .int32),
    ])

    @Test func columnsOfNestedSchemas() throws {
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

    private func levels(_ value: ConnectStruct, column: Int) throws -> [[Int]] {
        try ParquetRow(value, ParquetLayout(value.schema)).cells
            .filter { $0.column == column }.map { [$0.repetition, $0.definition] }
    }

    @Test func listsWithNullsAndWithout() throws {
        func levels(_ tags: ConnectValue) throws -> [[Int]] {
            let value = ConnectStruct(Self.order, [.int64(1), tags, .map([:]), .map([:])])
            return try self.levels(value, column: 1)
        }
        #expect(try levels(.null) == [[0, 0]])
        #expect(try levels(.array([])) == [[0, 1]])
        #expect(try levels(.array(["a", .null, "b"])) == [[0, 3], [1, 2], [1, 3]])
    }

    @Test func whatParquetDoesNotHave() throws {
        let empty = ConnectSchema.struct(["a": .struct([:])])
        for schema in [ConnectSchema.string, empty, .struct(["a": .decimal(scale: -1)])] {
            #expect(throws: DataError.self) { try ParquetLayout(schema) }
        }
        let schema = ConnectSchema.struct(["price": .decimal(scale: 0)])
        func row(_ digits: Int) throws {
            let text = String(repeating: "9", count: digits)
            let number = ConnectDecimal(text) ?? ConnectDecimal(0)
            #expect(number.description == text)
            _ = try ParquetRow(ConnectStruct(schema, [.decimal(number)]), ParquetLayout(schema))
        }
        try row(38)
        #expect(throws: DataError.self) { try row(39) }
        let missing = ConnectStruct(schema, [.null])
        #expect(throws: DataError.self) { try ParquetRow(missing, ParquetLayout(schema)) }
    }

    // MARK: Files

    private func writer(_ schema: ConnectSchema, groupSize: Int) throws -> ParquetWriter {
        ParquetWriter(
            try ParquetLayout(schema), .none, avroSchema: nil, groupSize: groupSize)
    }

    @Test func rowGroupsEndWithTheMemory() throws {
        let schema = ConnectSchema.struct(["n": .int64])
        let layout = try ParquetLayout(schema)
        var writer = try writer(schema, groupSize: 10_000)
        var groups: [Int] = []
        for number in 0..<10_000 {
            let row = try ParquetRow(ConnectStruct(schema, [.int64(Int64(number))]), layout)
            let ready = try writer.append(row)
            if !ready.isEmpty { groups.append(ready.count) }
            #expect(writer.size < 10_000)
        }
        #expect(groups.count > 5 && Set(groups).count == 1)
        let end = try writer.end()
        #expect(end.suffix(4) == ParquetWriter.mark[...])
        let length = end.suffix(8).prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        #expect(length <= end.count - 8 && length > 100)
    }

    /// Repeated strings are dictionary-encoded; distinct ones are written plain.
    @Test func dictionariesWhereTheyPay() throws {
        func size(_ text: (Int) -> String) throws -> Int {
            let schema = ConnectSchema.struct(["text": .string])
            let layout = try ParquetLayout(schema)
            var writer = try writer(schema, groupSize: 1 << 20)
            for number in 0..<1000 {
                let value = ConnectStruct(schema, [.string(text(number))])
                _ = try writer.append(ParquetRow(value, layout))
            }
            return try writer.endGroup().count
        }
        #expect(try size { _ in "a rather long text" } < 100)
        let different = try size { "text number \(1000 + $0)" }
        #expect((20_000..<20_100).contains(different))
    }
}
