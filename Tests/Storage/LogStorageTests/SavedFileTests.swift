import KafkaWire
import Testing

@testable import LogStorage

/// The ways in which Kafka on Windows, a text-mode copy or an editor may reformat a file in the
/// data directory.
enum SavedForm: String, CaseIterable {
    case asWritten, windowsLines, oldMacLines, blanksAtLineEnds, emptyLinesAtTheEnd, noLastLineEnd
    case byteOrderMark, utf16

    func bytes(_ text: String) -> [UInt8] {
        switch self {
        case .asWritten: Array(text.utf8)
        case .windowsLines: Array(replacing("\n", "\r\n", text).utf8)
        case .oldMacLines: Array(replacing("\n", "\r", text).utf8)
        case .blanksAtLineEnds: Array(replacing("\n", " \t\n", text).utf8)
        case .emptyLinesAtTheEnd: Array((text + "\n\n").utf8)
        case .noLastLineEnd: text.hasSuffix("\n") ? Array(text.utf8.dropLast()) : Array(text.utf8)
        case .byteOrderMark: [0xEF, 0xBB, 0xBF] + Array(text.utf8)
        case .utf16: [0xFF, 0xFE] + text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        }
    }

    private func replacing(_ old: Character, _ new: String, _ text: String) -> String {
        text.map { $0 == old ? new : String($0) }.joined()
    }
}

@Suite struct SavedFileTests {
    private let files = MemoryFileSystem()

    @Test(arguments: SavedForm.allCases) func readsSavedCheckpoints(form: SavedForm) throws {
        for kind in OffsetCheckpoint.Kind.allCases {
            try files.put("/d/" + kind.rawValue, form.bytes("0\n2\nt 1 5\nu-v 0 6\n"))
            #expect(
                try OffsetCheckpoint(kind, in: "/d", fileSystem: files).read() == [
                    TopicPartition(topic: "t", partition: 1): Offset(5),
                    TopicPartition(topic: "u-v", partition: 0): Offset(6),
                ])
        }
    }

    @Test(arguments: SavedForm.allCases) func readsSavedMetaProperties(form: SavedForm) throws {
        let text =
            "#\n#Mon\ncluster.id=c\nversion=1\ndirectory.id=M-fRREWmThW3nbZqtNz6hg\nnode.id=3\n"
        let found = try MetaProperties(parsing: form.bytes(text), path: "f")
        let id = try #require(KafkaUUID("M-fRREWmThW3nbZqtNz6hg"))
        #expect(found == MetaProperties(clusterID: "c", nodeID: BrokerID(3), directoryID: id))
    }

    @Test(arguments: SavedForm.allCases) func readsSavedCleanShutdownFile(form: SavedForm) throws {
        let text = "{\n  \"version\" : 0,\n  \"brokerEpoch\" : 12\n}\n"
        try files.put("/d/.kafka_cleanshutdown", form.bytes(text))
        let marker = CleanShutdownFile(in: "/d", fileSystem: files)
        #expect(try marker.read() == .init(brokerEpoch: 12))
    }

    /// The log keeps its topic id and leader epochs, also across a restart.
    @Test(arguments: SavedForm.allCases) func readsSavedPartitionFiles(form: SavedForm) throws {
        let files = try TestLog.fileSystem()
        let log = try TestLog.open(files)
        for epoch: Int32 in [0, 3] {
            try log.append(try testBatch([TestRecord("k", "v")]), epoch: epoch)
        }
        try log.close(clean: true)
        let id = KafkaUUID(high: 1, low: 200)
        let epochs = TestLog.directory + "/" + LeaderEpochCache.fileName
        let metadata = TestLog.directory + "/" + PartitionMetadataFile.fileName
        #expect(try files.text(epochs) == "0\n2\n0 0\n3 1\n")
        try files.put(epochs, form.bytes("0\n2\n0 0\n3 1\n"))
        try files.put(metadata, form.bytes("version: 0\ntopic_id: \(id)"))
        let again = try TestLog.open(files, clean: true)
        #expect(again.topicID == id)
        #expect(again.latestEpoch == LeaderEpoch(3))
        #expect(again.epoch(of: .zero) == LeaderEpoch(0))
    }

    @Test(arguments: [
        ("0\n1\nx 0\n", "line 3"), ("0\r\n1\r\n0\r\n", "line 3"), ("0\n2\n0 0\n", "line 2"),
        ("v\n0\n", "line 1"), ("1\n0\n", "line 1"), ("0\n2\n0 0\n\n1 5 7\n", "line 2"),
    ])
    func unreadableEpochCheckpointIsNotTreatedAsEmpty(text: String, line: String) throws {
        let files = try TestLog.fileSystem()
        let path = TestLog.directory + "/" + LeaderEpochCache.fileName
        let log = try TestLog.open(files)
        try log.append(testBatch([TestRecord("k", "v")]), epoch: 3)
        try log.close()
        try files.put(path, text)
        let again = try TestLog.open(files, clean: true)
        #expect(again.latestEpoch == LeaderEpoch(3))
        let reason = try #require(again.ignoredFiles.first)
        #expect(reason.hasPrefix(path) && reason.contains(line))
    }

    @Test(arguments: [
        ("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA", "line 2"), ("version: 0\n", "topic_id"),
        ("version: -1\ntopic_id: AAAAAAAAAAEAAAAAAAAAAg", "line 1"), ("x\r\n", "line 1"),
        ("version: 0\r\ntopic_id: short\r\n", "line 2"),
    ])
    func reportsCorruptMetadataWithLine(text: String, place: String) throws {
        try files.put("/d/partition.metadata", text)
        let error = #expect(throws: LogError.self) { try PartitionMetadataFile.read("/d", files) }
        guard case .corrupt(let reason) = error else {
            Issue.record("\(String(describing: error))")
            return
        }
        #expect(reason.hasPrefix("/d/partition.metadata") && reason.contains(place))
    }

    @Test func reportsMalformedPropertyWithLine() throws {
        let error = #expect(throws: LogDirectoryError.self) {
            try MetaProperties(parsing: Array("version=1\r\nnode.id=\\u00\r\n".utf8), path: "/d/m")
        }
        #expect(error?.description.hasPrefix("/d/m is corrupt: line 2") == true)
    }
}
