import KafkaWire
import Testing

@testable import LogStorage

/// Tests the errors thrown when a log directory's small files cannot be read or written.
@Suite struct SmallFileFailureTests {
    private let files = MemoryFileSystem()
    private let partition = TopicPartition(topic: "t", partition: 0)

    private func isIO(_ body: () throws -> Void) -> Bool {
        do {
            try body()
        } catch LogDirectoryError.io {
            return true
        } catch {}
        return false
    }

    @Test func unreadableFileIsNotTreatedAsMissing() throws {
        let checkpoint = OffsetCheckpoint(.recoveryPoint, in: "/d", fileSystem: files)
        let marker = CleanShutdownFile(in: "/d", fileSystem: files)
        try files.createDirectory("/d")
        try checkpoint.write([partition: Offset(7)])
        try marker.write(brokerEpoch: 3)
        files.fail(.init(operation: "read", isPermanent: true))
        #expect(isIO { _ = try checkpoint.read() })
        #expect(isIO { _ = try marker.read() })
        #expect(isIO { _ = try marker.take() })
        #expect(throws: FileError.self) { try checkpoint.remove([partition]) }
        files.fail(nil)
        #expect(try checkpoint.read() == [partition: Offset(7)])
        #expect(try marker.read() == CleanShutdownFile.Content(brokerEpoch: 3))
    }

    @Test func corruptCheckpointHasNoEntriesToRemove() throws {
        let checkpoint = OffsetCheckpoint(.recoveryPoint, in: "/d", fileSystem: files)
        try files.put(checkpoint.path, "9\n")
        try checkpoint.remove([partition])
        #expect(try files.text(checkpoint.path) == "9\n")
    }

    /// Startup must fail if the marker cannot be removed; otherwise the next crash would look like
    /// a clean shutdown.
    @Test(arguments: ["remove", "syncDirectory"])
    func markerThatCannotBeRemovedIsAnError(operation: String) throws {
        let marker = CleanShutdownFile(in: "/d", fileSystem: files)
        try files.createDirectory("/d")
        try marker.write(brokerEpoch: 3)
        files.fail(.init(operation: operation))
        #expect(isIO { _ = try marker.take() })
    }

    @Test func nodeWithoutAUsableDirectoryDoesNotStart() {
        files.fail(.init(operation: "createDirectory", isPermanent: true))
        let error = #expect(throws: LogDirectoryError.self) {
            try LogDirectories.open(["/a", "/b"], in: files)
        }
        let text = error?.description ?? ""
        #expect(text.contains("all log directories are offline: /a: "))
        #expect(text.contains("; /b: "))
    }

    @Test func failedDeletionDoesNotBlockOthers() throws {
        try files.createDirectory("/d")
        for name in ["a", "b", "c"] { try files.put("/d/\(name)", [1]) }
        var pending = PendingDeletions()
        for name in ["a", "b", "c"] { pending.add("/d/\(name)", due: 10) }
        files.fail(.init(operation: "remove", suffix: "/b"))
        let failure = pending.removeDue(10, in: files)
        #expect(failure?.path == "/d/b")
        #expect(try files.list("/d") == ["b"])
        #expect(pending.isEmpty)
    }
}
