import KafkaRecords
import KafkaWire
import SharePartitions
import Testing

@Suite struct DecodedBatchTests {
    private static let times: [String?] = [nil, "1500", "99999999999", "soon", "1500"]

    private func batch(_ compression: CompressionType) throws -> [UInt8] {
        var builder = RecordBatchBuilder(.init(baseOffset: Offset(10), compression: compression))
        for (index, key) in ["a-long-key-1", "a-long-key-2", nil, "a-long-key-1", ""].enumerated() {
            let headers = Self.times[index].map {
                [RecordHeader(key: DecodedBatch.deliveryTimeHeader, value: Array($0.utf8))]
            }
            builder.append(
                offset: Offset(10 + 2 * Int64(index)), timestamp: 1000,
                key: key.map { Array($0.utf8) }, value: [UInt8(index)], headers: headers ?? [])
        }
        return try builder.finish()
    }

    @Test(arguments: [CompressionType.none, .lz4])
    func inspectsAndRebuilds(compression: CompressionType) throws {
        let stored = try batch(compression)
        let decoded = try DecodedBatch([0, 0] + stored, at: 2, limit: 1000)
        var settings = ShareSettings()
        settings.ordersByKey = true
        settings.maxHeaderDelayMs = 5000
        var invalid = 0
        let records = decoded.inspect(settings, seed: 1, invalidHeaders: &invalid)
        #expect(records.map(\.offset) == [10, 12, 14, 16, 18])
        #expect(records.map(\.deliverAtMs) == [0, 1500, 6000, 0, 1500] && invalid == 1)
        #expect(records[0].keyHash == records[3].keyHash && records[2].keyHash == nil)
        #expect(Set(records.map(\.keyHash)).count == 4)
        #expect(decoded.keyAndValue(at: 12)?.value == [1] && decoded.keyAndValue(at: 13) == nil)

        let rebuilt = try decoded.rebuilt(with: [11..<13, 16..<17])
        let all = try BatchReader.records(stored.span.bytes, limit: 1000)
        let part = try BatchReader.records(rebuilt.span.bytes, limit: 1000)
        #expect(part == [all[1], all[3]])
        #expect(try DecodedBatch(rebuilt, at: 0, limit: 1000).header.lastOffset == Offset(18))
    }

    @Test func rebuildsABatchWithConsecutiveOffsets() throws {
        var builder = RecordBatchBuilder(.init(baseOffset: Offset(10), compression: .lz4))
        for index in 0..<5 {
            builder.append(timestamp: 1000 + Int64(index), key: nil, value: [UInt8(index)])
        }
        let stored = try builder.finish()
        let decoded = try DecodedBatch(stored, at: 0, limit: 1000)
        let rebuilt = try decoded.rebuilt(with: [0..<5, 11..<13, 14..<20])
        let all = try BatchReader.records(stored.span.bytes, limit: 1000)
        let part = try BatchReader.records(rebuilt.span.bytes, limit: 1000)
        #expect(part == [all[1], all[2], all[4]])
        #expect(decoded.keyAndValue(at: 14)?.value == [4] && decoded.keyAndValue(at: 15) == nil)
    }

    /// KAFKA-20723. A rebuilt batch gets a new checksum, which must not hide corruption.
    @Test func rejectsCorruptAndOversizedBatches() throws {
        var stored = try batch(.gzip)
        #expect(throws: BatchError.self) { try DecodedBatch(stored, at: 0, limit: 50) }
        stored[stored.count - 1] ^= 1
        #expect(throws: BatchError.self) { try DecodedBatch(stored, at: 0, limit: 1000) }
    }
}
