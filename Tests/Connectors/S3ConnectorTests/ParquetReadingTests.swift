import MartletConnect
import Testing

@testable import S3Connector

@Suite struct ParquetReadingTests {
    private static let bird = ConnectSchema.struct([
        "id": .int64, "name": .optionalString, "tags": .optional(.array(.optionalString)),
        "sizes": .map(.string, .struct(["net": .float64])), "hatched": .date,
        "price": .decimal(scale: 2), "seen": .boolean,
    ])

    private func value(_ number: Int64) -> ConnectValue {
        let price = ConnectStruct(.struct(["net": .float64]), [.float64(Double(number) / 4)])
        return .struct(
            ConnectStruct(
                Self.bird,
                [
                    .int64(number), number % 3 == 0 ? .null : .string("bird \(number % 5)"),
                    [.null, .array([]), .array(["a", .null, "b"])][Int(number % 3)],
                    .map(number % 2 == 0 ? [:] : ["x": .struct(price), "y": .struct(price)]),
                    .date(days: Int32(number)), .decimal(ConnectDecimal(number - 3, scale: 2)),
                    .boolean(number % 2 == 0),
                ]))
    }

    private func file(_ count: Int64, _ codec: ParquetCodec = .none) throws -> [UInt8] {
        let layout = try ParquetLayout(Self.bird)
        // Uses small row groups, so that a file has several.
        var writer = ParquetWriter(layout, codec, avroSchema: nil, groupSize: 4000)
        var bytes = ParquetWriter.mark
        for number in 0..<count {
            let row = try #require(value(number).struct)
            bytes += try writer.append(try ParquetRow(row, layout))
        }
        return bytes + (try writer.end())
    }

    private func read(_ bytes: [UInt8]) async throws -> [ConnectValue] {
        var file = ParquetFile(size: bytes.count)
        var values: [ConnectValue] = []
        while let records = try await file.more({ Array(bytes[$0]) }) {
            values += records.map(\.value)
        }
        return values
    }

    @Test(arguments: ParquetCodec.allCases) func whatWasWrittenIsRead(_ codec: ParquetCodec)
        async throws
    {
        let found = try await read(try file(500, codec))
        #expect(found == (0..<500).map(value))
    }

    /// Corrupts each byte in turn and truncates at each length. The result is values or an error,
    /// never a crash.
    @Test func damagedFilesEndNothing() async throws {
        let bytes = try file(8, .snappy)
        var refused = 0
        for place in bytes.indices {
            for change: UInt8 in [0x01, 0x80, 0xff] {
                var damaged = bytes
                damaged[place] ^= change
                do { _ = try await read(damaged) } catch is DataError { refused += 1 }
            }
            let shorter = Array(bytes[..<place])
            await #expect(throws: DataError.self) { _ = try await read(shorter) }
        }
        #expect(refused > bytes.count / 2)
    }

    @Test func errorsNameThePlace() async throws {
        var bytes = try file(8)
        bytes[bytes.count - 1] = 0
        let size = bytes.count
        await #expect(
            throws: DataError("it is no Parquet file: PAR1 is missing at byte \(size - 4)")
        ) {
            _ = try await read(bytes)
        }
    }

    /// Examples of the format's specification.
    @Test func numbers() throws {
        for (numbers, width) in [([UInt32](0..<8), 3), ([4, 4, 4, 4, 4, 4, 4, 4, 4, 1, 300], 9)] {
            var cursor = ByteCursor(SmallNumbers.encode(numbers, width: width), origin: 0)
            #expect(try SmallNumbers.decode(&cursor, width: width, count: numbers.count) == numbers)
        }
        // Encodes 7, 5, 3, 1, 2, 3, 4, 5 in blocks of 8 with one miniblock, a minimum delta of -2
        // and two bits per delta.
        var cursor = ByteCursor([8, 1, 8, 14, 3, 2, 0b1100_0000, 0b0011_1111], origin: 0)
        #expect(try SmallNumbers.deltas(&cursor, 8) == [7, 5, 3, 1, 2, 3, 4, 5])
        cursor = ByteCursor([8, 1, 8, 14, 3, 2, 0, 0], origin: 0)
        #expect(throws: DataError.self) { try SmallNumbers.deltas(&cursor, 7) }
    }

    /// The block encodes "abcabcabc" and a final literal.
    @Test func lz4Blocks() throws {
        let block: [UInt8] = [0x32, 97, 98, 99, 3, 0, 0x10, 33]
        #expect(try PageUnpacking.lz4Block(block[...], size: 10) == Array("abcabcabc!".utf8))
        #expect(throws: DataError.self) { try PageUnpacking.lz4Block(block[...], size: 9) }
        #expect(throws: DataError.self) { try PageUnpacking.lz4Block([0x02, 3, 0], size: 10) }
    }
}
