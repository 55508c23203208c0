import Foundation
import KafkaWire
import Testing

@testable import LogStorage

/// Opens a stored partition directory, whose broker crashed right after it had committed the repair
/// of the second of three segments. Later releases must still read it.
@Suite struct RepairFormatTests {
    private func sample() throws -> MemoryFileSystem {
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Golden/committed-repair")
        let files = try TestLog.fileSystem()
        try files.createDirectory(TestLog.directory + "/repair-1")
        for name in try FileManager.default.contentsOfDirectory(atPath: folder.path) {
            let bytes = [UInt8](try Data(contentsOf: folder.appending(path: name)))
            try files.replaceFile("\(TestLog.directory)/\(name)", with: bytes)
        }
        try TestLog.write(.recoveryPoint, Offset(3), files)
        return files
    }

    @Test func committedRepairIsCompleted() throws {
        let files = try sample()
        let log = try TestLog.open(files)
        #expect(try log.texts().keys.sorted() == [0, 1, 2] && log.ignoredFiles.isEmpty)
        #expect(log.damage.findings.map(\.segment) == [Offset(1)])
        let names = try files.list(TestLog.directory)
        #expect(!names.contains { $0.contains("repair") || $0.contains("txnindex") })
    }

    @Test func damagedCommitIsReportedAndUndone() throws {
        let files = try sample()
        try files.open(TestLog.directory + "/repair-commit", .readWrite).truncate(to: 20)
        let log = try TestLog.open(files)
        #expect(log.ignoredFiles.count { $0.contains("repair-commit") } == 1)
        #expect(log.losses.map(\.segment) == [Offset(1)] && log.logEndOffset == Offset(3))
    }
}
