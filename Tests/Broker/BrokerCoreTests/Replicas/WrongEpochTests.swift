import KafkaProtocol
import KafkaReplication
import KafkaWire
import Testing

@testable import BrokerCore
@testable import LogStorage

/// Tests a leader whose history of leader epochs is wrong.
@Suite struct WrongEpochTests {
    private static let path = "/data/t-0/leader-epoch-checkpoint"
    private let topic: ReplicatedTopic

    /// Writes two epochs of three records. Broker 2 leads, and its history is `0 0`, `2 3`.
    init() throws {
        topic = try ReplicatedTopic(replicas: [2, 3, 1], configs: [:]) { TestStores() }
        for sequence in 0..<Int32(3) { try topic.produce(sequence) }
        try topic.stop(2)
        try topic.cluster.start(2)
        try topic.electPreferred(among: [2, 3, 1])
        for sequence in 3..<Int32(6) { try topic.produce(sequence) }
        try topic.run(ms: 600)
        try #require(try topic.log(2).epochHistory.map(\.epoch.rawValue) == [0, 2])
    }

    private func setAside(_ node: Int32) throws -> Int {
        try topic.cluster[node].fileSystem.list("/data/t-0").count { $0.hasPrefix("set-aside") }
    }

    @Test(arguments: ["0 0\n3 3", "0 0\n1 3", "0 0\n2 7", "1 0\n2 3"])
    func checkpointIsRebuiltBeforeTheBrokerLeads(entries: String) throws {
        let history = try topic.log(2).epochHistory
        try topic.stop(2)
        try topic.cluster.disks[2]?.replaceFile(Self.path, with: Array("0\n2\n\(entries)\n".utf8))
        try topic.cluster.start(2)
        try topic.electPreferred(among: [2, 3, 1])
        #expect(try topic.log(2).epochHistory.starts(with: history))
        #expect(try [1, 2, 3].map(setAside) == [0, 0, 0])
        #expect(try topic.hasReported(Self.path, on: 2) && topic.values(0..<6).count == 6)
    }

    /// The leader may run Apache Kafka or an earlier release, or the wrong epoch may be an old one.
    @Test func followerDoesNotRepeatATruncation() throws {
        try topic.stop(2)
        try topic.cluster.start(2)
        try topic.electPreferred(among: [2, 3, 1])
        try topic.stop(3)
        var history = try topic.log(2).epochHistory
        history[1].epoch = LeaderEpoch(1)
        try topic.log(2).epochs.replace(with: .init(history, from: .zero, upTo: Offset(7)))
        try topic.cluster.start(3)
        try topic.awaitSync(of: [1, 2, 3])
        try topic.produce(6)
        #expect(try setAside(3) == 1 && topic.hasReported("martlet scrub start", on: 3))
        let copies = try [2, 3].map {
            try topic.cluster[$0].fileSystem.readFile(
                "/data/t-0/00000000000000000000.log", limit: 999)
        }
        #expect(copies[0] == copies[1])
    }
}
