import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests replica moves between log directories that fail to complete.
@Suite struct ReplicaMoveFailureTests {
    let node: TestNode
    let mover: ReplicaMover

    init() throws {
        node = try LeftoverDirectoryTests.node(in: "/a")
        mover = ReplicaMover(environment: node.controller.environment)
    }

    private var errors: [KafkaError] { node.view.directories.statuses().map(\.error) }

    /// Expects that the replica is still served from its original directory.
    private func expectServed() throws {
        #expect(node.failure == nil)
        #expect(errors == [.none, .kafkaStorageError])
        #expect(try ReplicaMoveTests.cell(node).logDirectory == "/a")
        #expect(try ReplicaMoveTests.write(6, node.connect()) == (KafkaError.none, 6))
        #expect(!mover.hasWork(node.view))
    }

    @Test func fullTargetGoesOfflineIfCleanupFails() throws {
        #expect(try ReplicaMoveTests.alter(node, to: "/b") == KafkaError.none)
        node.fileSystem.fail(.init(prefix: "/b/words", code: 28, isPermanent: true))
        ReplicaMoveTests.run(node, mover)
        #expect(node.reports.all.contains { $0.contains("cannot move words-0 from /a") })
        try expectServed()
    }

    @Test func failedRenameOfCancelledCopyTakesDirectoryOffline() throws {
        #expect(try ReplicaMoveTests.alter(node, to: "/b") == KafkaError.none)
        node.fileSystem.fail(.init(prefix: "/b/words", isPermanent: true))
        #expect(
            try ReplicaMoveTests.alter(node, to: "/a") == KafkaError.none,
            "the replica does not move")
        try expectServed()
    }

    /// The target's checkpoint entries from the replica's earlier stay there must be removed first.
    @Test func rejectsTargetWhoseCheckpointCannotBeUpdated() throws {
        #expect(try ReplicaMoveTests.alter(node, to: "/b") == KafkaError.none)
        ReplicaMoveTests.run(node, mover)
        #expect(try ReplicaMoveTests.alter(node, to: "/a") == KafkaError.none)
        ReplicaMoveTests.run(node, mover)
        node.fileSystem.fail(
            .init(suffix: "checkpoint.tmp", prefix: "/b/", isPermanent: true))
        #expect(try ReplicaMoveTests.alter(node, to: "/b") == .kafkaStorageError)
        try expectServed()
    }

    @Test func failedRenameOfDeletedCopyTakesDirectoryOffline() throws {
        #expect(try ReplicaMoveTests.alter(node, to: "/b") == KafkaError.none)
        node.fileSystem.fail(.init(prefix: "/b/words", isPermanent: true))
        let deleted = try node.connect().call(
            DeleteTopicsRequest(topics: [.init(name: "words")], timeoutMs: 1000))
        #expect(deleted.responses.map(\.errorCode) == [0])
        #expect(node.failure == nil && errors == [.none, .kafkaStorageError])
        #expect(!mover.hasWork(node.view))
    }

    @Test func topicCanBeDeletedAsMoveCompletes() throws {
        #expect(try ReplicaMoveTests.alter(node, to: "/b") == KafkaError.none)
        let outcome = mover.round(node.view, now: node.clock.now)
        #expect(outcome.moved.count == 1)
        let deleted = try node.connect().call(
            DeleteTopicsRequest(topics: [.init(name: "words")], timeoutMs: 1000))
        #expect(deleted.responses.map(\.errorCode) == [0])
        node.carryOut(outcome)
        #expect(node.failure == nil && errors == [.none, .none])
        node.advance(ms: 60_001)
        node.removeDueFiles()
        #expect(try ReplicaMoveTests.names(node.fileSystem).isEmpty)
    }
}
