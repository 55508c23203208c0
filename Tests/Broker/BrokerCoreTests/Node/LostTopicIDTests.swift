import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests the startup of a node with a log whose `partition.metadata` is empty.
@Suite struct LostTopicIDTests {
    private let node: TestNode

    init() throws {
        node = try TestNode()
        try node.connect().createTopic("t", partitions: 1)
    }

    private func eraseTopicID() throws {
        try node.fileSystem.replaceFile("/data/t-0/partition.metadata", with: [])
    }

    private func strayCount(of node: TestNode) throws -> Int {
        try node.fileSystem.list("/data").count { $0.hasSuffix("-stray") }
    }

    /// A power failure kept an unflushed batch but not the ID, and the topic was then recreated.
    @Test func recordsAreNotAdoptedByATopicWithTheSameName() throws {
        let client = node.connect()
        try client.produce(["old"], to: "t")
        let path = "/data/t-0/00000000000000000000.log"
        let batch = try #require(try node.fileSystem.readFile(path, limit: 1000))
        _ = try client.call(DeleteTopicsRequest(topics: [.init(name: "t")], timeoutMs: 1000))
        try client.createTopic("t", partitions: 1)
        try node.fileSystem.replaceFile(path, with: batch)
        try eraseTopicID()
        let back = try node.restartedAfterKill()
        try back.connect().produce(["new"], to: "t")
        #expect(try back.connect().fetch("t").map(\.text) == ["new"])
        #expect(try strayCount(of: back) == 1)
    }

    @Test(arguments: [[], ["flushed"]]) func emptyOrFlushedLogIsKept(values: [String]) throws {
        for value in values { try node.connect().produce([value], to: "t") }
        node.maintain { $0.checkpoint(.recoveryPoint) }
        try eraseTopicID()
        let back = try node.restartedAfterKill()
        try back.connect().produce(["new"], to: "t")
        #expect(try back.connect().fetch("t").compactMap(\.text) == values + ["new"])
        #expect(try strayCount(of: back) == 0)
    }
}
