import KafkaText
import Testing

@testable import MartletParquet

/// Field ids, statistics and `ParquetScan`.
@Suite struct TableFileTests {
    private typealias Rows = [[ParquetValue]]

    private static func field(_ id: Int, _ type: ParquetType) -> ParquetType.Field {
        .init("f\(id)", .id(id, .optional(type)))
    }

    private func layout(_ types: ParquetType...) throws -> ParquetLayout {
        try ParquetLayout(name: "t", fields: types.enumerated().map { Self.field($0 + 1, $1) })
    }

    private func write(
        _ rows: Rows, _ layout: ParquetLayout, groupSize: Int = 1 << 30
    ) throws -> (file: [UInt8], writer: ParquetWriter) {
        var writer = ParquetWriter(layout, .none, createdBy: "test", groupSize: groupSize)
        var file = ParquetWriter.magic
        for row in rows { file += try writer.append(ParquetRow(row, layout)) }
        file += try writer.end()
        return (file, writer)
    }

    private func scan(_ file: [UInt8], _ layout: ParquetLayout, limit: Int = 1 << 24) throws -> Rows
    {
        var scan = try ParquetScan(size: file.count, as: layout, memoryLimit: limit) {
            Array(file[$0])
        }
        var row = ParquetRow()
        var rows = Rows()
        while try scan.next(into: &row) { rows.append(layout.fields.map(row.value)) }
        #expect(scan.rowCount == rows.count && scan.position == rows.count)
        return rows
    }

    @Test(arguments: [1, 1 << 20]) func keepsValuesAndExactBounds(groupSize: Int) throws {
        let long = String(repeating: "é", count: 100)
        let cases: [(ParquetType, low: ParquetValue, middle: ParquetValue, high: ParquetValue)] = [
            (.boolean, .boolean(false), .boolean(true), .boolean(true)),
            (.int32, .integer(-1 << 31), .integer(0), .integer(7)),
            (.timestampMicros(isUTC: false), .integer(.min), .integer(-1), .integer(.max)),
            (.timeMicros, .integer(1), .integer(1001), .integer(86_399_999_999)),
            (.float, .float(-.infinity), .float(-2), .float(-1)),
            (.double, .double(-2), .double(-1), .double(0.5)),
            (.string, .string(""), .string("z"), .string(long)),
            (.fixed(2), .bytes([0, 255]), .bytes([127, 0]), .bytes([128, 0])),
            (.compactDecimal(precision: 9, scale: 2), .integer(-5), .integer(1), .integer(9)),
            (
                .compactDecimal(precision: 19, scale: 0), .bytes(Array(repeating: 255, count: 9)),
                .bytes([0, 0, 0, 0, 0, 0, 0, 0, 200]), .bytes([0, 0, 0, 0, 0, 0, 0, 1, 0])
            ),
        ]
        for (type, low, middle, high) in cases {
            let rows: Rows =
                [[middle], [high], [.null], [low]] + Rows(repeating: [middle], count: 9)
            let (file, writer) = try write(rows, layout(type), groupSize: groupSize)
            #expect(try scan(file, layout(type)) == rows)
            let column = writer.columns[0]
            let bounds = [low, high].map { value -> ParquetValue in
                if case .string(let text) = value { .bytes(Array(text.utf8)) } else { value }
            }
            #expect([column.minimum, column.maximum] == bounds)
            #expect([column.id, column.valueCount, column.nullCount] == [1, 13, 1])
            #expect(writer.fileSize == file.count && writer.groupOffsets[0] == 4)
        }
    }

    @Test func footerBoundsFollowTheFormatsRules() throws {
        func bytes(_ byte: UInt8, _ count: Int) -> [UInt8] { Array(repeating: byte, count: count) }
        let text = bytes(97, 125)
        let zero = [bytes(0, 3) + [128], bytes(0, 4)]
        let cases: [(ParquetType, [ParquetValue], [[UInt8]])] = [
            (.float, [.float(0)], zero), (.float, [.float(-0.0)], zero),
            (.float, [.float(1), .float(.nan)], []),
            (
                .decimal(precision: 19, scale: 0),
                [.bytes([127]), .bytes([0, 128]), .bytes([255, 0]), .bytes([128])],
                [[255, 0], [0, 128]]
            ),
            (.bytes, [.bytes(bytes(255, 128))], [bytes(255, 128), bytes(255, 128)]),
            (.bytes, [.bytes(bytes(255, 129))], []),
            (.uuid, [.bytes(bytes(0, 16)), .bytes(bytes(255, 16))], []),
            (.bytes, [.bytes([1] + bytes(255, 128))], [[1] + bytes(255, 127), [2]]),
            (.string, [.bytes(text + "ÿ€".utf8)], [text + "ÿ".utf8, bytes(97, 124) + [98]]),
        ]
        for (type, values, expected) in cases {
            let layout = try layout(type)
            var chunk = ColumnChunk(layout.columns[0], .none)
            var tally = ColumnChunk.Tally()
            for (index, value) in values.enumerated() {
                let row = try ParquetRow([value], layout)
                try chunk.append(row.cells[0], row.bytes, row: index, &tally)
            }
            let bounds = try chunk.end(rowCount: values.count).bounds
            #expect(bounds.map { [$0.minimum.bytes, $0.maximum.bytes] } ?? [] == expected)
        }
        let rows = Rows(repeating: [.double(.nan)], count: 20) + [[.double(3)]]
        let column = try write(rows, layout(.double)).writer.columns[0]
        #expect(column.nanCount == 20 && column.maximum == .double(3))
    }

    @Test func manyNullColumnsCanBeScanned() throws {
        let layout = try ParquetLayout(name: "t", fields: (1...256).map { Self.field($0, .int64) })
        var writer = ParquetWriter(layout, .none, createdBy: "test", groupSize: 1 << 30)
        var row = ParquetRow()
        for _ in 0..<40_000 { _ = try writer.append(row) }
        let file = try ParquetWriter.magic + writer.end()
        var scan = try ParquetScan(size: file.count, as: layout, memoryLimit: 33 << 20) {
            Array(file[$0])
        }
        #expect(try scan.next(into: &row))
    }

    /// Spark rejects variable-length bytes for up to 18 digits.
    @Test func storesShortDecimalsInFixedBytes() throws {
        let columns = try [2, 3, 18, 19].map {
            try layout(.decimal(precision: $0, scale: 1)).columns[0]
        }
        #expect(columns.map(\.width) == [1, 2, 8, 0])
    }

    @Test func matchesNestedFieldsByID() throws {
        func schema(_ fields: ParquetType.Field...) -> ParquetType {
            .map(.id(10, .string), .id(11, .optional(.list(.id(12, .optional(.group(fields)))))))
        }
        func rows(_ fields: ParquetValue...) -> [ParquetValue] {
            let lists: [ParquetValue] = [
                .list([.group(fields), .null, .group(fields)]), .list([]),
            ]
            return [.null, .list([]), .list((lists + [.null]).map { .group([.string("k"), $0]) })]
        }
        let old = schema(Self.field(20, .list(.id(21, .int32))), Self.field(22, .float))
        let numbers = ParquetValue.list([.integer(-1), .integer(2)])
        let file = try write(rows(numbers, .float(-0.5)).map { [$0] }, layout(old)).file
        let added = Self.field(30, .group([Self.field(31, .uuid), Self.field(32, .date)]))
        let new = schema(added, Self.field(20, .list(.id(21, .int64))), Self.field(22, .double))
        let expected = rows(.null, numbers, .double(-0.5)).map { [$0, .null] }
        #expect(try scan(file, layout(new, .string)) == expected)
        #expect(try scan(file, layout(schema(added))) == rows(.null).map { [$0] })
    }

    @Test func promotesValuesOrRejectsThem() throws {
        let small = ParquetType.compactDecimal(precision: 9, scale: 2)
        let wide = ParquetValue.bytes(Array(repeating: 255, count: 15) + [254])
        let cases: [(ParquetType, ParquetValue, as: ParquetType, ParquetValue?)] = [
            (small, .integer(-2), .compactDecimal(precision: 38, scale: 2), wide),
            (.decimal(precision: 5, scale: 2), .bytes([254]), small, .integer(-2)),
            (.timestamp, .integer(-2), .timestampMicros(isUTC: true), .integer(-2000)),
            (.timestamp, .integer(.max), .timestampMicros(isUTC: true), nil),
            (small, .integer(1), .compactDecimal(precision: 10, scale: 3), nil),
            (.int64, .integer(1), .int32, nil), (.fixed(1), .bytes([1]), .uuid, nil),
            (.int32, .integer(1), .list(.int32), nil),
            (.list(.optional(.int32)), .list([.null]), .list(.int32), nil),
            (.group([.init("noID", .date)]), .null, .group([Self.field(2, .date)]), nil),
        ]
        for (type, value, target, expected) in cases {
            let file = try write([[value]], layout(type)).file
            #expect((try? scan(file, layout(target))) == expected.map { [[$0]] }, "\(type)")
        }
    }

    /// The first page has a dictionary, which later values overflow. The file is read in windows.
    @Test func readsLargeChunksInBoundedMemory() throws {
        let rows: Rows = (0..<400).map { number in
            let start = number < 40 ? 0 : number
            return [.bytes(Array("\(start)".utf8) + Array(repeating: 0, count: 1 << 13))]
        }
        let (file, writer) = try write(rows, layout(.bytes))
        #expect(writer.columns[0].maximum == rows[99][0])
        #expect(try scan(file, layout(.bytes), limit: 3 << 19) == rows)
        #expect(throws: DataError.self) { try scan(file, layout(.bytes), limit: 1 << 19) }
    }

    @Test func fillsAbsentFieldsAndRejectsMalformedRows() throws {
        let layout = try layout(.int64, .group([Self.field(3, .date), Self.field(4, .date)]))
        let slots = try [1, 3, 4].map { try #require(layout.node(id: $0)).slot }
        func file(_ rows: [[Int]]) throws -> [UInt8] {
            var writer = ParquetWriter(layout, .zstd, createdBy: "test", groupSize: 1 << 20)
            var row = ParquetRow()
            for columns in rows {
                row.removeAll()
                for column in columns { row.add(integer: Int64(column), slots[column]) }
                _ = try writer.append(row)
            }
            return try ParquetWriter.magic + writer.end()
        }
        let expected: Rows = [
            [.null, .null], [.null, .group([.integer(1), .integer(2)])], [.integer(0), .null],
        ]
        #expect(try scan(file([[], [2, 1], [0]]), layout) == expected)
        for row in [[0, 0], [1], [2]] { #expect(throws: DataError.self) { try file([row]) } }
    }
}
