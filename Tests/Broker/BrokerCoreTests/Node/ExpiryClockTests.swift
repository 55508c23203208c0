import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests that one node's wrong clock deletes nothing early.
@Suite struct ExpiryClockTests {
    private static let month: Int64 = 30 * 86_400_000
    private let reports = Reports()

    private func reading(_ ms: Int64, ahead: Int64 = 0) -> ClockReading {
        ClockReading(wallMs: VirtualClock.startMs + ms + ahead, monotonicNs: ms * 1_000_000)
    }

    private func clock(ahead: Int64 = 0) -> ExpiryClock {
        let environment = NodeEnvironment(
            fileSystem: MemoryFileSystem(), makeLock: { TestLock() },
            report: { [reports] in reports.add($0.words.text) })
        return ExpiryClock(environment, now: reading(0, ahead: ahead))
    }

    /// Returns how far the clock's time is ahead of the true time.
    private func lead(_ clock: ExpiryClock, at ms: Int64, ahead: Int64) -> Int64 {
        clock.time(reading(ms, ahead: ahead), affectsPeers: false) - reading(ms).wallMs
    }

    @Test func jumpCountsOnceItHasLasted() {
        #expect(lead(clock(), at: 0, ahead: ExpiryClock.toleranceMs) == ExpiryClock.toleranceMs)
        let clock = clock()
        let jump = ExpiryClock.toleranceMs + 1
        #expect(lead(clock, at: 10, ahead: jump) == 0)
        #expect(lead(clock, at: 9 + ExpiryClock.trustMs, ahead: jump) == 0)
        #expect(lead(clock, at: 10 + ExpiryClock.trustMs, ahead: jump) == jump)
        #expect(reports.all.count == 1)
    }

    @Test func correctedClockCountsImmediately() {
        let clock = clock()
        #expect(lead(clock, at: 1, ahead: -Self.month) == -Self.month)
        #expect(lead(clock, at: 2, ahead: 0) == 0)
    }

    @Test func clockThatIsWrongAtStartupWaitsForFollowers() {
        let clock = clock(ahead: Self.month)
        #expect(clock.time(reading(1, ahead: Self.month), affectsPeers: true) == 0)
        for ms in [2, 5 * ExpiryClock.trustMs] {
            clock.observe(reading(ms).wallMs, of: BrokerID(2), now: reading(ms, ahead: Self.month))
            #expect(
                clock.time(reading(ms, ahead: Self.month), affectsPeers: true) == reading(ms).wallMs
            )
        }
    }

    @Test(arguments: [Int64.min, .max]) func oneWrongFollowerChangesNothing(wallMs: Int64) {
        let clock = clock()
        clock.observe(wallMs, of: BrokerID(2), now: reading(1))
        clock.observe(reading(1).wallMs, of: BrokerID(3), now: reading(1))
        #expect(lead(clock, at: 2, ahead: 0) == 0)
    }

    @Test func followerWithoutClockReportsDoesNotPauseRetention() {
        let clock = clock()
        var request = FetchRequest()
        request.sessionEpoch = 0
        clock.observe(request, of: BrokerID(2), now: reading(1))
        #expect(clock.time(reading(2), affectsPeers: true) == reading(2).wallMs)
    }

    @Test func replicasExpireRecordsOnlyByTheTrueTime() throws {
        let cluster = try TestCluster()
        try cluster.runUntilServing()
        let topic = CreateTopicsRequest.CreatableTopic(
            name: "t", numPartitions: -1, replicationFactor: -1,
            assignments: [.init(partitionIndex: 0, brokerIDs: [1, 2, 3])],
            configs: [.init(name: "retention.ms", value: "4000")])
        _ = try cluster.ask(1, CreateTopicsRequest(topics: [topic], timeoutMs: 1000))
        try cluster.run(for: 1000)
        let batch = try TestRecords.batch(["v"], timestamp: cluster.clock.now.wallMs)
        _ = try cluster.ask(1, TestClient.produceRequest(batch, to: "t"), version: 12)
        func sizes(afterRetentionOn id: Int32, ahead: Int64) throws -> [Int] {
            try cluster.run(for: 1000)
            var now = cluster.clock.now
            now.wallMs += ahead
            cluster[id].maintain { $0.applyRetention(now: now) }
            return (1...3).compactMap {
                cluster[$0].view.topic(named: "t")?[0]?.locked { $0.log.sizeInBytes }
            }
        }
        let size = batch.count
        // Within the tolerance for jumps, only the other nodes protect the records.
        #expect(try sizes(afterRetentionOn: 2, ahead: 50_000) == [size, size, size])
        #expect(try sizes(afterRetentionOn: 1, ahead: 50_000) == [size, size, size])
        #expect(try sizes(afterRetentionOn: 1, ahead: Self.month) == [size, size, size])
        try cluster.run(for: 1000)
        #expect(try sizes(afterRetentionOn: 1, ahead: 0) == [0, size, size])
        #expect(try sizes(afterRetentionOn: 2, ahead: 0) == [0, 0, size])
        #expect(cluster[1].reports.all.contains { $0.contains("because of retention.ms") })
    }
}
