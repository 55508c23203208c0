import KafkaWire
import Testing

@testable import KafkaRecords

/// The largest timestamp of a batch, from its records and from its header.
@Suite struct RecordTimestampsTests {
    private func batch(
        _ timestamps: [Int64], valueBytes: Int = 5, _ options: RecordBatchBuilder.Options = .init()
    ) throws -> [UInt8] {
        var builder = RecordBatchBuilder(options)
        for timestamp in timestamps {
            builder.append(
                timestamp: timestamp, key: nil, value: [UInt8](repeating: 7, count: valueBytes))
        }
        return try builder.finish()
    }

    private func walk(_ batch: [UInt8], _ change: (inout RecordBatchHeader) -> Void = { _ in })
        throws -> Int64?
    {
        // Bytes have no padding.
        let bytes = unsafe batch.span.bytes
        var header = try RecordBatchHeader(bytes)
        change(&header)
        let validator = BatchValidator(timestampType: .logAppendTime, decompressedLimit: .max)
        return try? validator.validateRecords(bytes, header: header, now: 0).maxTimestamp
    }

    @Test(arguments: [0, 5, 58, 59, 100, 8_200, 1_100_000])
    func scansRecordsOfEverySize(valueBytes: Int) throws {
        let now: Int64 = 1_700_000_000_000
        let times = [now, now + 300_000, now - 1, now + 299_999]
        #expect(try walk(try batch(times, valueBytes: valueBytes)) == now + 300_000)
    }

    @Test func acceptsAnyTimestamp() throws {
        #expect(try walk(try batch([-1, -1])) == -1)
        #expect(try walk(try batch([-5])) == -1, "a negative timestamp is never the maximum")
        #expect(try walk(try batch([0, .max])) == .max)
        // Timestamp deltas wrap around, as in Kafka's clients.
        #expect(try walk(try batch([.min, 5])) == 5)
    }

    @Test func returnsNilForWrongRecordCount() throws {
        let good = try batch([10, 20])
        #expect(try walk(good) == 20)
        for count in [1, 3, .max] as [Int32] {
            #expect(try walk(good) { $0.recordCount = count } == nil)
        }
        #expect(try walk(good) { $0.recordCount = -1 } == nil)
        for end in RecordBatchHeader.byteCount..<good.count {
            #expect(try walk(Array(good[..<end])) == nil)
        }
        var wrong = good
        for length in [0, 2, 0xFF] as [UInt8] {
            wrong[RecordBatchHeader.byteCount] = length
            #expect(try walk(wrong) == nil)
        }
    }

    @Test func missingMaxTimestampFallsBackToFirstRecord() {
        var header = RecordBatchHeader(baseTimestamp: 500, maxTimestamp: -1, recordCount: 1)
        #expect(header.hasInvalidMaxTimestamp && header.latestKnownTimestamp == 500)
        header.maxTimestamp = 0
        #expect(header.hasInvalidMaxTimestamp && header.latestKnownTimestamp == 500)
        header.maxTimestamp = 500
        #expect(!header.hasInvalidMaxTimestamp && header.latestKnownTimestamp == 500)
        // A delete horizon is not a record timestamp, and a producer's timestamp is irrelevant
        // under log append time.
        for attribute in [BatchAttributes.deleteHorizon, BatchAttributes.logAppendTime] {
            header.attributes = attribute
            header.maxTimestamp = 400
            #expect(!header.hasInvalidMaxTimestamp && header.latestKnownTimestamp == 400)
        }
    }
}
