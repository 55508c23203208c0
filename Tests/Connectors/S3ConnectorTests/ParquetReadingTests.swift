import MartletConnect
import MartletParquet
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
        var writer = ParquetWriter(
            layout, codec, createdBy: "test", avroSchema: nil, groupSize: 4000)
        var bytes = ParquetWriter.magic
        for number in 0..<count {
            let row = try #require(value(number).struct)
            bytes += try writer.append(try ParquetRow(row, Self.bird, layout))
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

    @Test(arguments: ParquetCodec.allCases) func roundTripsRecords(_ codec: ParquetCodec)
        async throws
    {
        let found = try await read(try file(500, codec))
        #expect(found == (0..<500).map(value))
    }

    /// Corrupts each byte in turn and truncates at each length. The result is values or an error,
    /// never a crash.
    @Test func corruptFilesNeverCrash() async throws {
        let bytes = try file(8, .snappy)
        var refused = 0
        for place in bytes.indices {
            for change: UInt8 in [0x01, 0x80, 0xff] {
                var corrupt = bytes
                corrupt[place] ^= change
                do { _ = try await read(corrupt) } catch is DataError { refused += 1 }
            }
            let shorter = Array(bytes[..<place])
            await #expect(throws: DataError.self) { _ = try await read(shorter) }
        }
        #expect(refused > bytes.count / 2)
    }

    @Test func errorsIncludeByteOffset() async throws {
        var bytes = try file(8)
        bytes[bytes.count - 1] = 0
        let size = bytes.count
        await #expect(
            throws: DataError("not a Parquet file: PAR1 is missing at byte \(size - 4)")
        ) {
            _ = try await read(bytes)
        }
    }

}
