import KafkaProtocol
import KafkaRecords
import KafkaWire
import NodeStatus
import Testing

@testable import BrokerCore
@testable import ShareLeaders

/// Waiting, timers and the log. `test_share_protocol.py` compares responses with Kafka's.
@Suite struct ShareFetchTests {
    @Test func appendsWakeWaitingFetchesInOrder() throws {
        let queue = try ShareFixture()
        let members = (0..<3).map { _ in queue.member() }
        for member in members {
            #expect(try member.fetch(1, waitMs: 1000) { $0.shareAcquireMode = 1 } == nil)
        }
        try queue.produce(2)
        #expect(try members.map { try $0.result() } == ["0-0 #1", "1-1 #1", nil])
        queue.node.advance(ms: 1000)
        #expect(try members[2].result() == "")
    }

    @Test func expiredLockWakesAWaitingFetch() throws {
        let queue = try ShareFixture()
        let holder = queue.member()
        let other = queue.member()
        try queue.produce(4)
        #expect(
            try holder.fetch() == "0-3 #1"
                && holder.last?.message.acquisitionLockTimeoutMs == 30_000)
        #expect(try other.fetch(waitMs: 60_000) == nil)
        queue.node.advance(ms: 29_999)
        let renewal = try holder.fetch(0, acknowledging: [(0...1, 4)]) {
            $0.isRenewAck = true
            $0.minBytes = 0
            $0.maxBytes = 0
        }
        #expect(try renewal == "" && other.result() == nil)
        queue.node.advance(ms: 1)
        #expect(try other.result() == "2-3 #2")
    }

    @Test func disconnectReleasesRecordsAndPassesOnTheTurn() throws {
        let queue = try ShareFixture()
        let holder = queue.member()
        let gone = queue.member()
        let other = queue.member()
        try queue.produce(4)
        try holder.fetch()
        for member in [gone, other] { #expect(try member.fetch(waitMs: 60_000) == nil) }
        gone.client.disconnect()
        holder.client.disconnect()
        #expect(try other.result() == "0-3 #2")
    }

    @Test func closingASessionWaitsForTheWriteOfItsReleases() throws {
        let queue = try ShareFixture(["share.delivery.count.limit": "2"])
        let member = queue.member()
        try queue.produce(4)
        #expect(try member.fetch() == "0-3 #1")
        #expect(try member.fetch(acknowledging: [(0...3, 2)]) == "0-3 #2")
        queue.node.holdsFlushes = true
        #expect(try member.fetch(0) { $0.shareSessionEpoch = -1 } == nil)
        queue.node.holdsFlushes = false
        queue.node.flush()
        #expect(try member.result() == "")
        #expect(try queue.status()?.startOffset == 4)
    }

    /// KAFKA-19227, KAFKA-19389, KAFKA-20505
    @Test func acknowledgementsOpenTheWindowForTheirOwnFetch() throws {
        let queue = try ShareFixture(["share.partition.max.record.locks": "100"])
        let member = queue.member()
        let other = queue.member()
        for count in [100, 10, 10] { try queue.produce(count) }
        #expect(try member.fetch() == "0-99 #1" && other.fetch(10, waitMs: 1000) == nil)
        #expect(queue.retainedFetches == 1)
        queue.node.holdsFlushes = true
        #expect(try member.fetch(10, acknowledging: [(0...99, 1)]) == nil && other.result() == nil)
        queue.node.holdsFlushes = false
        queue.node.flush()
        #expect(try Set([member.result(), other.result()]) == ["100-109 #1", "110-119 #1"])
        #expect(queue.retainedFetches == 0)
    }

    /// KAFKA-19567, KAFKA-20533
    @Test func deletingTheTopicEndsAWaitingFetch() throws {
        let queue = try ShareFixture()
        let member = queue.member()
        #expect(try member.fetch(waitMs: 60_000) == nil)
        _ = try queue.admin.call(DeleteTopicsRequest(topicNames: ["jobs"]), version: 5)
        #expect(try member.result() == "UNKNOWN_TOPIC_OR_PARTITION")
        #expect(try member.acknowledge(0...0, 1) == "UNKNOWN_TOPIC_ID" && queue.status() == nil)
    }

    @Test func lostLeadershipEndsAWaitingFetchWithAHint() throws {
        let queue = try ShareFixture()
        let member = queue.member()
        #expect(try member.fetch(waitMs: 60_000) == nil)
        let cell = try #require(queue.node.view.topic(named: "jobs")?[0])
        let wakes = cell.locked { $0.becomeFollower(of: BrokerID(2), epoch: LeaderEpoch(1)) }
        for loop in queue.node.loops { loop.woken(wakes, now: queue.node.clock.now) }
        queue.node.runTimers()
        #expect(try member.result() == "NOT_LEADER_OR_FOLLOWER")
        #expect(member.last?.message.nodeEndpoints.map(\.port) == [9092])
    }

    /// KAFKA-19823
    @Test func tinyMaxBytesStillServesEveryPartition() throws {
        let queue = try ShareFixture(partitions: 3)
        let member = queue.member()
        member.partitions = [0, 1, 2]
        for partition in member.partitions { try queue.produce(2, partition: partition) }
        for _ in 0..<3 { #expect(try member.fetch(waitMs: 100) { $0.maxBytes = 1 } == "0-1 #1") }
    }

    @Test func waitsForMinBytesWithoutAcquiring() throws {
        let queue = try ShareFixture()
        let member = queue.member()
        try queue.produce(1)
        #expect(try member.fetch(waitMs: 1000) { $0.minBytes = 500 } == nil)
        #expect(try queue.status()?.inFlight == 0)
        try queue.produce(1, size: 500)
        #expect(try member.result() == "0-1 #1")
    }

    @Test func acquiresOnlyTheRecordsOfOneSegment() throws {
        let queue = try ShareFixture(topic: ["segment.bytes": "1048576"])
        for _ in 0..<3 { try queue.produce(2, size: 200_000) }
        let member = queue.member()
        #expect(try member.fetch() == "0-3 #1" && member.records.count == 4)
        #expect(try member.fetch() == "4-5 #1" && member.records.count == 2)
    }

    @Test func throttledFetchAcquiresNothing() throws {
        let queue = try ShareFixture()
        for _ in 0..<2 { try queue.produce(1, size: 50_000) }
        try queue.admin.setQuota("consumer_byte_rate", to: 1000)
        let member = queue.member()
        #expect(try member.fetch(1) == "0-0 #1" && member.fetch(1) == "")
        #expect(member.last?.message.throttleTimeMs ?? 0 > 0)
        #expect(try queue.status()?.inFlight == 1)
    }

    @Test func chosenStartOffsetSurvivesARestart() throws {
        let queue = try ShareFixture(start: -1)
        try queue.produce(5)
        #expect(try queue.member().fetch() == "")
        try queue.produce(5)
        let restarted = try queue.node.restartedAfterPowerCut()
        #expect(
            try ShareMember(restarted.connect(), id: "m", queue.topicID).fetch(waitMs: 100)
                == "5-9 #1")
    }

    @Test func startsByDuration() throws {
        let queue = try ShareFixture(["share.auto.offset.reset": "by_duration:PT1S"], start: -1)
        try queue.produce(5)
        queue.node.advance(ms: 2000)
        try queue.produce(5)
        #expect(try queue.member().fetch(waitMs: 100) == "5-9 #1")
    }

    /// KAFKA-20910
    @Test func resetIsNoticedByTheFirstMemberAndByAWrite() throws {
        let queue = try ShareFixture()
        try queue.produce(5)
        let first = queue.member()
        try first.fetch()
        try first.acknowledge(0...4, 1)
        first.client.disconnect()
        try queue.initialize(at: 2, epoch: 2)
        let second = queue.member()
        #expect(try second.fetch() == "2-4 #1")
        try queue.initialize(at: 1, epoch: 3)
        #expect(try second.acknowledge(2...4, 1) == "NOT_LEADER_OR_FOLLOWER")
        #expect(try second.fetch() == "1-4 #1")
    }

    @Test func idleSharePartitionIsUnloaded() throws {
        let queue = try ShareFixture()
        let member = queue.member()
        try member.fetch()
        member.client.disconnect()
        try queue.produce(3)
        queue.node.advance(ms: ShareLeader.checkIntervalMs)
        #expect(
            try queue.status()?.ready == 3
                && queue.status()?.oldestAgeMs == ShareLeader.checkIntervalMs)
        queue.node.advance(ms: ShareLeader.maxIdleMs)
        #expect(try queue.status() == nil && queue.node.view.shares?.charge(0) == 0)
    }

    @Test func fullSessionCacheRejectsAfterTheWait() throws {
        let queue = try ShareFixture(broker: [
            "group.share.max.share.sessions": "1", "group.share.max.size": "1",
        ])
        let first = queue.member()
        let second = queue.member()
        #expect(try first.fetch() == "" && second.fetch(waitMs: 500) == nil)
        queue.node.advance(ms: 500)
        #expect(try second.result() == "SHARE_SESSION_LIMIT_REACHED")
    }

    @Test func dueTimesWakeAWaitingFetch() throws {
        let queue = try ShareFixture([
            "martlet.share.delay.ms": "1000", "martlet.share.retry.backoff.ms": "1000",
        ])
        let member = queue.member()
        try queue.produce(1)
        #expect(try member.fetch(waitMs: 9000) == nil)
        queue.node.advance(ms: 1001)
        #expect(try member.result() == "0-0 #1")
        #expect(try member.fetch(waitMs: 9000, acknowledging: [(0...0, 2)]) == nil)
        queue.node.advance(ms: 1000)
        #expect(try member.result() == nil && queue.status()?.waiting == 1)
        queue.node.advance(ms: 201)
        #expect(try member.result() == "0-0 #2")
    }

    @Test(arguments: [CompressionType.none, .zstd])
    func sendsOnlyTheAcquiredRecordsOfALargeBatch(compression: CompressionType) throws {
        let queue = try ShareFixture(["martlet.share.order": "key"])
        var random = SplitMix64(seed: 1)
        let records: [(key: String?, value: String?)] = (0..<3000).map {
            ("k\($0 % 2)", "\(random.next())")
        }
        try queue.produce(batch: TestRecords.batch(records, .init(compression: compression)))
        let member = queue.member()
        #expect(
            try member.fetch() == "0-1 #1"
                && member.records.map(\.text) == records[..<2].map(\.value))
        queue.node.advance(ms: ShareLeader.checkIntervalMs)
        #expect(try member.fetch(acknowledging: [(1...1, 1)]) == "3-3 #1")
        #expect(try member.records.map(\.text) == [records[3].value])
        try queue.configure(["martlet.share.order": "none"])
        #expect(try member.fetch(3) { $0.shareAcquireMode = 1 } == "2-2 #1, 4-5 #1")
        #expect(try member.records.map(\.offset.rawValue) == [2, 4, 5])
    }

    @Test func nodeMemoryLimitStopsReadingAhead() throws {
        let queue = try ShareFixture(
            ["martlet.share.order": "key"], broker: ["martlet.share.memory.max": "1048576"])
        let batch = try TestRecords.batch(Array(repeating: (key: "hot", value: nil), count: 10_000))
        for _ in 0..<5 { try queue.produce(batch: batch) }
        let member = queue.member()
        #expect(try member.fetch() == "0-0 #1" && member.fetch() == "")
        let status = try #require(try queue.status())
        #expect(
            status.limit == .memory && status.blockingOffset == 0 && status.blockedByKey < 49_999)
    }
}
