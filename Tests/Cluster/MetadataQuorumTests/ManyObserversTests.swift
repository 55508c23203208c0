import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import MetadataQuorum

/// A sole voter, and observers that fetch again `delayMs` after they have a response.
private final class ObservedLeader {
    let disk = MemoryFileSystem()
    let member: QuorumReplica
    private(set) var now = ClockReading(wallMs: 5, monotonicMs: 0)
    /// The log end offset of each observer.
    private(set) var offsets: [Int64]
    private(set) var responses = 0
    /// Returns the time that an observer takes to apply a response.
    var delayMs: (Int) -> Int64 = { _ in 0 }
    /// The observers that are applying a response, by the time of their next fetch.
    private var applying: [Int64: [Int]] = [:]

    init(observers: Int) throws {
        try disk.createDirectory("/meta")
        member = try QuorumReplica(
            logDirectory: "/meta", nodeID: BrokerID(0), directoryID: KafkaUUID(high: 3, low: 300),
            clusterID: "c",
            settings: QuorumSettings(
                staticVoters: VoterSet([Voter(key: MemberKey(BrokerID(0)), listeners: [])]),
                listenerName: "CONTROLLER", mayVote: true),
            fileSystem: disk, random: SplitMix64(seed: 1), now: now)
        try member.start(now: now)
        offsets = Array(repeating: member.endOffset.rawValue, count: observers)
        for index in offsets.indices { fetch(index) }
        try deliver()
    }

    var isReplicated: Bool { offsets.allSatisfy { $0 == member.endOffset.rawValue } }

    private func fetch(_ index: Int) {
        var request = FetchRequest()
        request.replicaState.replicaID = Int32(index + 1)
        request.maxWaitMs = 10_000
        let epoch = member.epoch.rawValue
        let partition = FetchRequest.FetchPartition(
            currentLeaderEpoch: epoch, fetchOffset: offsets[index], lastFetchedEpoch: epoch,
            partitionMaxBytes: 1 << 20, highWatermark: offsets[index])
        request.topics = [.init(topicID: .metadataTopic, partitions: [partition])]
        member.receive(.fetch(request), version: 18, ticket: QuorumTicket(UInt64(index)), now: now)
    }

    /// Delivers the responses, each of which must carry all records up to its high watermark.
    func deliver() throws {
        for case .answer(let ticket, let answer) in member.takeEffects() {
            let reply = try #require(answer as? FetchResponse).responses[0].partitions[0]
            let index = Int(ticket.rawValue)
            let batches = try MetadataBatch.all(in: reply.records.bytes(in: []) ?? [], path: "")
            if let last = batches.last { offsets[index] = last.lastOffset.rawValue + 1 }
            try #require(offsets[index] == reply.highWatermark)
            responses += 1
            let delay = delayMs(index)
            if delay == 0 {
                fetch(index)
            } else {
                applying[now.monotonicMs + delay, default: []].append(index)
            }
        }
    }

    func append() throws { _ = try member.append([.noOpRecord(NoOpRecord())], now: now) { _ in 0 } }

    func advance(ms: Int64) throws {
        now.monotonicNs += ms * 1_000_000
        for index in applying.removeValue(forKey: now.monotonicMs) ?? [] { fetch(index) }
        if let due = member.nextDeadline, due <= now.monotonicMs { member.tick(now: now) }
        try deliver()
    }
}

/// Tests the cost of replicating the metadata log to many observers.
@Suite struct ManyObserversTests {
    @Test func burstCostsFewResponsesPerObserver() throws {
        let leader = try ObservedLeader(observers: 1000)
        try leader.append()
        try leader.deliver()
        #expect(leader.isReplicated && leader.responses == 1000, "the first change is not delayed")
        for _ in 0..<10 {
            try leader.append()
            try leader.advance(ms: 10)
        }
        #expect(leader.responses == 1000 && leader.member.nextDeadline == 500)
        try leader.advance(ms: 400)
        #expect(leader.isReplicated && leader.responses == 2000)
        #expect(leader.member.nextDeadline == 10_500)
    }

    /// A record is committed every 50 ms. Observer 0 keeps up, and so receives every round.
    @Test(arguments: [
        (observers: 1000, slow: 999, delayMs: 100, pauseMs: 500),
        (observers: 1000, slow: 999, delayMs: 400, pauseMs: 1600),
        (observers: 1000, slow: 999, delayMs: 750, pauseMs: 3000),
        (observers: 1000, slow: 999, delayMs: 60_000, pauseMs: 3000),
        (observers: 1000, slow: 501, delayMs: 400, pauseMs: 1600),
        (observers: 1000, slow: 500, delayMs: 60_000, pauseMs: 500),
        (observers: 100, slow: 99, delayMs: 60_000, pauseMs: 300),
        (observers: 15, slow: 14, delayMs: 60_000, pauseMs: 50),
    ])
    func slowMajorityGetsFewerRounds(observers: Int, slow: Int, delayMs: Int, pauseMs: Int) throws {
        let leader = try ObservedLeader(observers: observers)
        leader.delayMs = { (1...slow).contains($0) ? Int64(delayMs) : 0 }
        try leader.append()
        try leader.deliver()
        let first = leader.offsets[0]
        while leader.offsets[0] == first, leader.now.monotonicMs < 5000 {
            try leader.append()
            try leader.advance(ms: 50)
        }
        #expect(leader.now.monotonicMs == Int64(pauseMs))
    }

    @Test func burstCostsStarvedObserversFewResponsesUntilTheyRecover() throws {
        let leader = try ObservedLeader(observers: 200)
        func responsesPerObserver(delayMs: Int64) throws -> Int {
            let before = leader.responses
            leader.delayMs = { _ in delayMs }
            for _ in 0..<60 {
                try leader.append()
                try leader.advance(ms: 50)
            }
            return (leader.responses - before) / 200
        }
        #expect(try responsesPerObserver(delayMs: 150) <= 6)
        // One more pause of 600 ms, and then a round every 100 ms.
        #expect(try responsesPerObserver(delayMs: 0) == 25)
    }

    @Test(arguments: [ObserverFetches.minPacedObservers - 1, ObserverFetches.minPacedObservers])
    func smallClustersAreNotPaced(observers: Int) throws {
        let leader = try ObservedLeader(observers: observers)
        for _ in 0..<2 {
            try leader.append()
            try leader.deliver()
        }
        #expect(leader.isReplicated == (observers < ObserverFetches.minPacedObservers))
        try leader.advance(ms: Int64(observers / 2))
        #expect(leader.isReplicated)
    }

    @Test func largeRoundIsSpreadOverTime() throws {
        let leader = try ObservedLeader(observers: 20)
        let name = String(repeating: "x", count: 30_000)
        let records = [MetadataRecord](repeating: .topicRecord(.init(name: name)), count: 34)
        _ = try leader.member.append(records, now: leader.now) { _ in 0 }
        try leader.deliver()
        #expect(leader.responses == 9, "eight responses are just below the bytes of a period")
        #expect(leader.member.nextDeadline == ObserverFetches.periodMs)
        try leader.advance(ms: ObserverFetches.periodMs)
        #expect(leader.responses == 18)
        try leader.advance(ms: ObserverFetches.periodMs)
        #expect(leader.isReplicated && leader.responses == 20)
    }

    @Test func idleFetchesExpireAtTheirDeadline() throws {
        let leader = try ObservedLeader(observers: 20)
        try leader.advance(ms: 9999)
        #expect(leader.responses == 0)
        try leader.advance(ms: 1)
        #expect(leader.responses == 20)
    }

    @Test func groupIsFlushedOnceAndCommittedAfterwards() throws {
        let leader = try ObservedLeader(observers: 2)
        let committed = leader.member.highWatermark
        leader.disk.fail(.init(after: 1000, operation: "sync", suffix: ".log"))
        let before = try #require(leader.disk.callsToFailure)
        leader.member.beginGroup()
        for _ in 0..<100 { try leader.append() }
        try leader.deliver()
        #expect(leader.member.highWatermark == committed && leader.responses == 0)
        leader.member.commitGroup(now: leader.now)
        try leader.deliver()
        #expect(leader.disk.callsToFailure == before - 1)
        #expect(leader.member.highWatermark == committed + 100)
        #expect(leader.isReplicated && leader.responses == 2)
    }

    @Test func groupIsNotCommittedIfItsFlushFails() throws {
        let leader = try ObservedLeader(observers: 0)
        let committed = leader.member.highWatermark
        leader.disk.fail(.init(operation: "sync", suffix: ".log"))
        leader.member.beginGroup()
        try leader.append()
        leader.member.commitGroup(now: leader.now)
        #expect(leader.member.failure != nil && leader.member.highWatermark == committed)
    }

    @Test func observersReceiveNoUncommittedRecords() throws {
        let quorum = SimulatedQuorum(seed: 3)
        let voters = try (Int32(1)...3).map { try quorum.add($0) }
        let observer = try quorum.add(100, mayVote: false)
        try quorum.format(voters, others: [observer])
        try quorum.startAll()
        try quorum.run(ms: 10_000) { quorum.leader != nil && observer.appliedEnd > .zero }
        let leader = try #require(quorum.leader)
        quorum.island = [leader.id, observer.id]
        let offset = try #require(try quorum.append("uncommitted", on: leader))
        try quorum.run(ms: 1000)
        #expect(observer.member?.endOffset == offset)
    }
}
