import KafkaText
import Testing

@testable import MartletParquet

@Suite struct ThriftTests {
    @Test func writesCompactProtocol() {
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

    /// Reads a struct whose only field consists of `depth` nested maps, the innermost one empty.
    private func readNestedMaps(depth: Int) throws(DataError) {
        let levels = [[UInt8]](repeating: [1, 0x3b, 0], count: depth - 1).joined()
        var cursor = ByteCursor([0x1b] + levels + [0, 0], origin: 0)
        _ = try ThriftValue(&cursor)
    }

    @Test func rejectsMapsBeyondTheDepthLimit() throws {
        try readNestedMaps(depth: 31)
        let error = #expect(throws: DataError.self) { try readNestedMaps(depth: 32) }
        #expect(error?.description.contains("nested too deeply") == true)
    }
}
