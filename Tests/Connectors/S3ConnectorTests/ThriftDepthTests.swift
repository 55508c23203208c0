import MartletConnect
import Testing

@testable import S3Connector

@Suite struct ThriftDepthTests {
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
