import KafkaText
import Testing

@testable import MartletParquet

@Suite struct FileTests {
    private static let fields: [ParquetType.Field] = [
        .init("id", .int32), .init("tags", .optional(.list(.optional(.string)))),
        .init("prices", .map(.string, .optional(.decimal(precision: 9, scale: 2)))),
        .init("origin", .optional(.group([.init("day", .date), .init("share", .double)]))),
    ]

    private func values(_ number: Int) -> [ParquetValue] {
        let tags: [ParquetValue] = [.null, .list([]), .list([.string("a"), .null, .string("b")])]
        let price = ParquetValue.group([
            .string("x"), number % 4 == 0 ? .null : .bytes([0, 0, 0, 1]),
        ])
        return [
            .integer(Int64(-number)), tags[number % 3], .list(number % 5 == 0 ? [] : [price]),
            number % 2 == 0 ? .null : .group([.integer(Int64(number)), .double(0.5)]),
        ]
    }

    private func writer(_ layout: ParquetLayout, groupSize: Int) -> ParquetWriter {
        ParquetWriter(layout, .none, createdBy: "test", avroSchema: nil, groupSize: groupSize)
    }

    /// With small row groups, the footer is larger than the first range that the reader requests.
    @Test(arguments: [1, 1 << 20]) func roundTripsRecords(groupSize: Int) throws {
        let layout = try ParquetLayout(name: "Order", fields: Self.fields)
        var writer = writer(layout, groupSize: groupSize)
        var file = ParquetWriter.magic
        for number in 0..<400 { file += try writer.append(ParquetRow(values(number), layout)) }
        file += try writer.end()
        var reader = ParquetReader(size: file.count)
        var rows = [ParquetValue]()
        var tailReads = 0
        while case let step = try reader.next(), step != .end {
            if case .rows(let more) = step { rows += more }
            guard case .read(let range) = step else { continue }
            if range.upperBound == file.count { tailReads += 1 }
            try reader.receive(Array(file[range]))
        }
        #expect(tailReads == (groupSize == 1 ? 2 : 1))
        #expect(reader.name == "Order" && reader.type == .group(Self.fields))
        #expect(rows == (0..<400).map { .group(values($0)) })
    }

    /// Writes a file with one column, and returns the sizes of the batches in which it is read.
    private func batches(
        _ type: ParquetType, _ values: [ParquetValue], memoryLimit: Int = 1 << 20
    ) throws -> [Int] {
        let layout = try ParquetLayout(name: "n", fields: [.init("n", type)])
        var writer = writer(layout, groupSize: 1 << 20)
        var file = ParquetWriter.magic
        for value in values { file += try writer.append(ParquetRow([value], layout)) }
        file += try writer.end()
        var reader = ParquetReader(size: file.count, memoryLimit: memoryLimit)
        var sizes: [Int] = []
        while case let step = try reader.next(), step != .end {
            if case .rows(let rows) = step { sizes.append(rows.count) }
            if case .read(let range) = step { try reader.receive(Array(file[range])) }
        }
        return sizes
    }

    @Test func limitsTheNestingOfLists() throws {
        let deepest = (1..<64).reduce(ParquetType.int32) { type, _ in .list(type) }
        #expect(try batches(deepest, [.list([])]) == [1])
        let error = #expect(throws: DataError.self) { try batches(.list(deepest), [.list([])]) }
        #expect(error?.description == "the Parquet schema is nested too deeply")
    }

    @Test func limitsDecodedMemory() throws {
        // A page with three values of 8 bytes, as stored and decoded, and one record with one
        // field.
        let needed = 2 * 3 * 8 + 2 * DecodingBudget.valueBytes
        let values: [ParquetValue] = [.integer(1), .integer(2), .integer(3)]
        #expect(try batches(.int64, values) == [3])
        #expect(try batches(.int64, values, memoryLimit: needed) == [1, 1, 1])
        #expect(throws: DataError.self) { try batches(.int64, values, memoryLimit: needed - 1) }
    }

    @Test func levelsDistinguishNullListsEmptyListsAndNullElements() throws {
        let layout = try ParquetLayout(name: "Order", fields: Self.fields)
        let levels = try (0..<3).map { number in
            try ParquetRow(values(number), layout).cells.filter { $0.column == 1 }
                .map { [$0.repetition, $0.definition] }
        }
        #expect(levels == [[[0, 0]], [[0, 1]], [[0, 3], [1, 2], [1, 3]]])
    }

    @Test(arguments: [ParquetValue.null, .string("1"), .integer(1 << 31), .list([])])
    func rejectsValueThatDoesNotMatchItsColumn(_ value: ParquetValue) throws {
        let layout = try ParquetLayout(name: "n", fields: [.init("n", .int32)])
        #expect(throws: DataError.self) { try ParquetRow([value], layout) }
    }

    @Test func endsRowGroupAtTheMemoryBudget() throws {
        let layout = try ParquetLayout(name: "n", fields: [.init("n", .int64)])
        var writer = writer(layout, groupSize: 10_000)
        var groups: [Int] = []
        for number: Int64 in 0..<10_000 {
            let ready = try writer.append(ParquetRow([.integer(number)], layout))
            if !ready.isEmpty { groups.append(ready.count) }
            #expect(writer.size < 10_000)
        }
        #expect(groups.count > 5 && Set(groups).count == 1)
        let end = try writer.end()
        #expect(end.suffix(4) == ParquetWriter.magic[...])
        let length = end.suffix(8).prefix(4).reversed().reduce(0) { $0 << 8 | Int($1) }
        #expect(length <= end.count - 8 && length > 100)
    }

    @Test func usesDictionaryOnlyForRepeatedStrings() throws {
        func size(_ text: (Int) -> String) throws -> Int {
            let layout = try ParquetLayout(name: "n", fields: [.init("text", .string)])
            var writer = writer(layout, groupSize: 1 << 20)
            for number in 0..<1000 {
                _ = try writer.append(ParquetRow([.string(text(number))], layout))
            }
            return try writer.endGroup().count
        }
        #expect(try size { _ in "a rather long text" } < 100)
        let different = try size { "text number \(1000 + $0)" }
        #expect((20_000..<20_100).contains(different))
    }
}
