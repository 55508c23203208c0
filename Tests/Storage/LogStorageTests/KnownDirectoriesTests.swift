import Foundation
import KafkaWire
import Testing

@testable import LogStorage

/// Tests the format of `martlet.directories`.
@Suite struct KnownDirectoriesTests {
    @Test func storedSampleIsRead() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Golden/known-directories/martlet.directories")
        let bytes = [UInt8](try Data(contentsOf: file))
        let list = try KnownDirectories(parsing: bytes, path: "file")
        let paths = [
            KafkaUUID(high: 1, low: 2): "/mnt/disk 1/data", KafkaUUID(high: 1, low: 3): "",
        ]
        #expect(list.paths == paths && list.encoded() == bytes)
    }

    @Test func invalidIDIsRejected() {
        #expect(throws: LogDirectoryError.self) {
            try KnownDirectories(parsing: Array("disk=/a\n".utf8), path: "file")
        }
    }

    @Test func sizeIsLimited() throws {
        let comment = [UInt8](repeating: UInt8(ascii: "#"), count: KnownDirectories.byteLimit)
        #expect(try KnownDirectories(parsing: comment, path: "file").paths.isEmpty)
        #expect(throws: LogDirectoryError.self) {
            try KnownDirectories(parsing: comment + [10], path: "file")
        }
    }
}
