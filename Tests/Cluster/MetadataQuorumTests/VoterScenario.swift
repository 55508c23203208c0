import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import MetadataQuorum

/// Three voters and a broker that have committed the record "old".
struct VoterScenario {
    typealias Node = SimulatedQuorum.Node
    static let path = "/meta/__cluster_metadata-0"
    static let segment = path + "/00000000000000000000.log"

    let quorum: SimulatedQuorum
    let broker: Node
    /// The voters, starting with the first leader.
    let voters: [Node]
    /// The voters' disks after formatting, and before "old" was appended.
    let formatted: [BrokerID: MemoryFileSystem]
    let older: [BrokerID: MemoryFileSystem]

    init(seed: UInt64) throws {
        let quorum = SimulatedQuorum(seed: seed)
        self.quorum = quorum
        let all = try (Int32(1)...3).map { try quorum.add($0) }
        broker = try quorum.add(100, mayVote: false)
        if seed % 2 == 0 {
            for node in quorum.sorted { node.isStatic = true }
        } else {
            try quorum.format(all, others: [broker])
        }
        formatted = quorum.nodes.mapValues { $0.disk.afterKill() }
        try quorum.startAll()
        try quorum.run(ms: 6000)
        let leader = try #require(quorum.leader)
        voters = [leader] + all.filter { $0 !== leader }
        older = quorum.nodes.mapValues { $0.disk.afterKill() }
        try commit("old")
    }

    func commit(_ name: String) throws {
        try quorum.run(ms: 20_000) { quorum.leader != nil }
        try quorum.append(name, on: try #require(quorum.leader))
        try quorum.run(ms: 3000)
    }

    func stop(_ nodes: [Node]) { for node in nodes { quorum.crash(node, losingPower: false) } }

    /// Restarts the first `count` voters on other disks.
    func replace(_ count: Int, with disks: [BrokerID: MemoryFileSystem]) throws {
        stop(Array(voters.prefix(count)))
        for node in voters.prefix(count) {
            node.disk = try #require(disks[node.id])
            try quorum.start(node)
        }
    }

    func log(of node: Node) throws -> [UInt8] {
        try #require(try node.disk.readFile(Self.segment, limit: .max))
    }

    func expectAllHave(_ names: [String], sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(quorum.failures.isEmpty, sourceLocation: sourceLocation)
        for node in quorum.running {
            #expect(node.applied.map(\.text) == names, sourceLocation: sourceLocation)
        }
    }

    /// Expects the broker to stop with its log unchanged, also after a restart.
    func expectBrokerStops(sourceLocation: SourceLocation = #_sourceLocation) throws {
        let before = try log(of: broker)
        for _ in 0..<2 {
            if broker.member == nil { try quorum.start(broker) }
            try quorum.run(ms: 30_000) { broker.member?.failure != nil }
            #expect(broker.member?.hasHistoryConflict == true, sourceLocation: sourceLocation)
            #expect(try log(of: broker) == before, sourceLocation: sourceLocation)
            stop([broker])
        }
    }
}
