import KafkaProtocol
import KafkaWire
import LogStorage
import PartitionCells
import Testing

@testable import BrokerCore

/// Tests that the space in strays and set-aside directories is visible.
@Suite struct RetainedFilesTests {
    /// Returns the bytes in strays, and those in set-aside directories.
    private func measure(_ node: TestNode) throws -> [Int] {
        let files = try #require(node.view.damage).retained
        node.maintain { $0.checkSpace(now: node.clock.now) }
        return [true, false].map { files.bytes(in: "/data", ofStrays: $0) }
    }

    @Test func replicaThatMovedDuringAnOutageIsReported() throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [2, 3])
        let cluster = topic.cluster
        cluster.kill(3)
        try topic.reassign(to: [2, 1])
        try topic.awaitSync(of: [1, 2])
        try cluster.start(3)
        try cluster.run { cluster[3].serves }
        #expect(topic.hasReported("was reassigned to brokers 2, 1 while this broker was", on: 3))
        let files = cluster[3].fileSystem
        let stray =
            "/data/" + (try #require(try files.list("/data").first { $0.hasSuffix("-stray") }))
        let size = try files.tree(stray).values.reduce(0) { $0 + $1.count }
        #expect(try size > 710 && measure(cluster[3]) == [size, 0])
        try files.removeTree(stray)
        cluster.clock.advance(ms: RetainedFiles.maxAgeMs)
        #expect(try measure(cluster[3]) == [0, 0])
    }

    @Test func damagedJournalIsReportedUntilItsFileIsDeleted() throws {
        var node = try TestNode()
        func directories() throws -> [String] {
            node.maintain { $0.checkSpace(now: node.clock.now) }
            return try #require(node.view.scrub).report(with: []).damagedJournals
        }
        #expect(try directories() == [])
        try node.fileSystem.replaceFile(
            "/data/martlet.journal", with: Array(repeating: 7, count: 8192))
        for _ in 0..<2 {
            node = try node.restartedAfterKill()
            #expect(try directories() == ["/data"])
        }
        try node.fileSystem.remove("/data/martlet.journal.damaged-1")
        node.clock.advance(ms: RetainedFiles.maxAgeMs)
        #expect(try directories() == [])
    }

    @Test func setAsideRecordsAreReportedAfterARestartToo() throws {
        var node = try TestNode()
        try node.connect().createTopic("words")
        try node.connect().produce(["a"], to: "words")
        let orphan = SegmentFileName(baseOffset: Offset(50), kind: .log).text
        try node.fileSystem.replaceFile("/data/words-0/\(orphan)", with: [1, 2, 3])
        for _ in 0..<2 {
            node = try node.restartedAfterKill()
            #expect(try measure(node) == [0, 3])
        }
    }
}
