import KafkaRecords
import KafkaWire
import Testing

@testable import KafkaCoordinators

@Suite struct CoordinatorReplayTests {
    @Test func flippedBitFailsTheLoad() throws {
        var builder = RecordBatchBuilder()
        builder.append(timestamp: 1, key: nil, value: [85])
        func replay(_ bytes: [UInt8]) throws -> Offset {
            var replay = CoordinatorReplay()
            return try replay.replay(bytes.span.bytes, from: .zero, into: ShareMachine())
        }
        var bytes = try builder.finish()
        #expect(try replay(bytes) == Offset(1))
        bytes[bytes.count - 2] ^= 1
        #expect(throws: BatchError.self) { try replay(bytes) }
    }
}
