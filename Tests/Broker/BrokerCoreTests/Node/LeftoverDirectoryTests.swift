import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests leftover partition directories found at startup: copies from unfinished moves, and
/// orphans.
@Suite struct LeftoverDirectoryTests {
    private let texts = (0..<6).map { "v\($0)" }

    /// Returns a node whose partition of six records is in `directory`.
    static func node(in directory: String) throws -> TestNode {
        let node = try ReplicaMoveTests.makeNode()
        if try ReplicaMoveTests.cell(node).logDirectory != directory {
            #expect(try ReplicaMoveTests.alter(node, to: directory) == KafkaError.none)
            ReplicaMoveTests.run(node, ReplicaMover(environment: node.controller.environment))
            node.advance(ms: 60_001)
            node.removeDueFiles()
        }
        #expect(try ReplicaMoveTests.cell(node).logDirectory == directory)
        return node
    }

    private func future(_ topic: String) -> String {
        PartitionDirectoryName(
            TopicPartition(topic: topic, partition: 0), role: .future,
            uniqueID: KafkaUUID(high: 1, low: 2)
        ).name
    }

    private func start(_ files: MemoryFileSystem, after node: TestNode) throws -> TestNode {
        try TestNode(
            on: files, clock: node.clock, directories: ReplicaMoveTests.directories, seed: 2)
    }

    private func errors(_ node: TestNode) -> [KafkaError] {
        node.view.directories.statuses().map(\.error)
    }

    @Test func removesOrphanedCopies() throws {
        let node = try Self.node(in: "/b")
        node.stop()
        let files = node.fileSystem
        // One copy belongs to an unknown topic; the other is in the same log directory as its
        // source replica.
        try files.createDirectory("/b/\(future("gone"))")
        try files.createDirectory("/b/\(future("words"))")
        let next = try start(files, after: node)
        let names = try files.list("/b").filter { $0.contains("-delete") }
        #expect(names.count == 1)
        next.removeDueFiles()
        #expect(try files.list("/b").filter { $0.hasPrefix("words") } == ["words-0"])
        #expect(try files.list("/b").count { $0.hasSuffix("-stray") } == 1)
        #expect(try ReplicaMoveTests.texts(next) == texts)
        #expect(errors(next) == [.none, .none])
    }

    @Test func adoptsOnlyRemainingCopy() throws {
        let node = try Self.node(in: "/b")
        node.stop()
        try node.fileSystem.rename("/b/words-0", to: "/b/\(future("words"))")
        let next = try start(node.fileSystem, after: node)
        #expect(next.reports.all.contains { $0.contains("only remaining copy of words-0") })
        #expect(try ReplicaMoveTests.names(next.fileSystem) == ["/b/words-0"])
        #expect(try ReplicaMoveTests.texts(next) == texts)
    }

    /// A log directory goes offline if a partition directory in it cannot be renamed.
    @Test(arguments: ["words-0.", "gone-0.", "gone-0"])
    func failedRenameTakesDirectoryOffline(_ prefix: String) throws {
        let node = try Self.node(in: "/b")
        node.stop()
        let files = node.fileSystem
        switch prefix {
        case "words-0.": try files.rename("/b/words-0", to: "/b/\(future("words"))")
        case "gone-0.": try files.createDirectory("/b/\(future("gone"))")
        default: try files.createDirectory("/b/gone-0")
        }
        files.fail(.init(operation: "rename", prefix: "/b/" + prefix, isPermanent: true))
        let away = try start(files, after: node)
        #expect(errors(away) == [.none, .kafkaStorageError])
        #expect(away.failure == nil)
        #expect(try ReplicaMoveTests.write(6, away.connect()).0 == .kafkaStorageError)
        files.fail(nil)
        let back = try away.restartedAfterKill()
        #expect(errors(back) == [.none, .none])
        #expect(try ReplicaMoveTests.texts(back) == texts)
    }

    /// The original is in an offline directory, so its copy is not promoted to a replica.
    @Test func keepsCopyWhileOriginalIsOffline() throws {
        let node = try Self.node(in: "/b")
        #expect(try ReplicaMoveTests.alter(node, to: "/a") == KafkaError.none)
        let files = node.fileSystem.afterKill()
        try files.rename("/b", to: "/unplugged")
        files.fail(.init(prefix: "/b", isPermanent: true))
        let away = try start(files, after: node)
        #expect(try ReplicaMoveTests.write(6, away.connect()).0 == .kafkaStorageError)
        files.fail(nil)
        try files.rename("/unplugged", to: "/b")
        let back = try away.restartedAfterKill()
        #expect(try ReplicaMoveTests.texts(back) == texts)
        ReplicaMoveTests.run(back, ReplicaMover(environment: back.controller.environment))
        #expect(try ReplicaMoveTests.cell(back).logDirectory == "/a")
        #expect(try ReplicaMoveTests.texts(back) == texts)
    }

    @Test func unopenableCopyTakesDirectoryOffline() throws {
        let node = try Self.node(in: "/a")
        #expect(try ReplicaMoveTests.alter(node, to: "/b") == KafkaError.none)
        let files = node.fileSystem.afterKill()
        files.fail(.init(operation: "read", prefix: "/b/words-0.", isPermanent: true))
        let away = try start(files, after: node)
        #expect(errors(away) == [.none, .kafkaStorageError])
        #expect(try ReplicaMoveTests.texts(away) == texts)
        files.fail(nil)
        let back = try away.restartedAfterKill()
        ReplicaMoveTests.run(back, ReplicaMover(environment: back.controller.environment))
        #expect(try ReplicaMoveTests.cell(back).logDirectory == "/b")
        #expect(try ReplicaMoveTests.texts(back) == texts)
    }
}
