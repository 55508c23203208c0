import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests what a share consumer fetches, and from which broker, in virtual time.
@Suite struct ShareFetchingTests {
    @Test func aSlowApplicationAcquiresOneRecordAtATime() throws {
        let group = ScriptedShareGroup()
        group.available[0] = 0..<100
        for _ in 0..<5 {
            let record = try group.read()[0]
            try group.pause(.seconds(2))
            #expect(try group.acknowledge(record) == nil)
        }
        try group.pause(.seconds(2))
        #expect(group.fetches.map(\.maxRecords) == [1, 1, 1, 1, 1])
        #expect(group.fetches.allSatisfy { $0.shareAcquireMode == 1 })
    }

    @Test func aFastApplicationPrefetchesUpToTheLimit() throws {
        let group = ScriptedShareGroup { $0.maxRecords = 50 }
        group.available[0] = 0..<1_000
        var offsets: [Int64] = []
        while offsets.count < 1_000 {
            let buffered = group.driver.core.read(
                .init(count: 1, renews: false), now: group.driver.now)
            let records = try buffered?.get() ?? group.read()
            group.enqueue(try #require(records.first))
            offsets += records.offsets
        }
        #expect(offsets == Array(0..<1_000))
        #expect(group.fetches.map(\.maxRecords).max() == 50)
        #expect(group.fetches.count < 40)
    }

    @Test func doesNotWaitOnAnEmptyBrokerWhileAnotherHasABacklog() throws {
        let group = ScriptedShareGroup(brokers: [0, 1]) { $0.prefetches = false }
        group.available[1] = 0..<1_000
        for _ in 0..<3 { for record in try group.read(10) { group.enqueue(record) } }
        let start = group.exchanges.count
        var count = 0
        while count < 500 {
            let records = try group.read(10)
            for record in records { group.enqueue(record) }
            count += max(1, records.count)
        }
        let later = group.exchanges[start...].filter { $0.fetch != nil }
        #expect(later.allSatisfy { $0.fetch?.maxWaitMs == 0 })
        #expect(later.count { $0.node == 0 } * 4 < later.count { $0.node == 1 })
        group.available[0] = 0..<1
        try group.pause(.milliseconds(100))
        #expect(try (group.read(10) + group.read(10)).contains { $0.record.partition == 0 })
    }

    @Test func waitsAtTheBrokersOnlyIfItCanWaitAtAll() throws {
        let group = ScriptedShareGroup(brokers: [0, 1])
        #expect(try group.read(1, timeout: .seconds(2)).isEmpty)
        #expect(group.fetches.allSatisfy { $0.maxWaitMs == 0 })
        // Each broker is polled every 100 ms, after a few faster attempts.
        #expect((30...70).contains(group.fetches.count))
        #expect(try group.read(2, timeout: .seconds(2)).isEmpty)
        #expect(group.fetches.suffix(10).allSatisfy { $0.maxWaitMs == 500 && $0.maxRecords == 1 })
    }

    @Test func noFetchWaitsWhileARecordIsHeld() throws {
        let group = ScriptedShareGroup()
        group.available[0] = 0..<1
        let held = try group.read()
        #expect(try group.read(timeout: .seconds(1)).isEmpty)
        #expect(group.fetches.dropFirst().allSatisfy { $0.maxWaitMs == 0 })
        #expect(try group.acknowledge(held[0]) == nil)
        #expect(try group.read(timeout: .seconds(1)).isEmpty)
        #expect(group.fetches.last?.maxWaitMs == 500)
    }

    @Test func aSilentBrokerDoesNotStallTheOthers() throws {
        let group = ScriptedShareGroup(brokers: [0, 1])
        let topicID = group.cluster.topics[0].topicID
        var isSilent = false
        group.cluster.on(ShareFetchRequest.self) { _, call in
            guard call.node == 1 else {
                isSilent = true
                return nil
            }
            var data = ScriptedShareGroup.data(try Batches.batch(["a"], at: 0), [0...0])
            data.partitionIndex = 1
            return ShareFetchResponse(
                responses: isSilent ? [.init(topicID: topicID, partitions: [data])] : [])
        }
        #expect(try group.read(timeout: .seconds(3)).offsets == [0])
    }

    @Test(arguments: [KafkaError.shareSessionNotFound, .shareSessionLimitReached])
    func opensANewSessionAfter(_ error: KafkaError) throws {
        let group = ScriptedShareGroup { $0.prefetches = false }
        group.available[0] = 0..<2
        let first = try group.read()
        group.cluster.securityFailures[.shareFetch] = [error]
        group.enqueue(first[0])
        #expect(try group.read().offsets == [1])
        #expect(try group.flush()?.kafkaError == error)
        #expect(group.exchanges.map(\.epoch) == [0, 1, 0])
        #expect(group.fetches.last?.topics.count == 1)
    }

    @Test func followsALeaderChange() throws {
        let group = ScriptedShareGroup { $0.prefetches = false }
        group.available[0] = 0..<1
        let held = try group.read()
        group.nextData = .init(errorCode: KafkaError.notLeaderOrFollower.code, records: .bytes([]))
        group.cluster.add("t", leaders: [1], epoch: 1)
        #expect(try group.read(timeout: .seconds(2)).isEmpty)
        #expect(group.exchanges.last?.node == 1)
        #expect(try group.acknowledge(held[0])?.kafkaError == .invalidRecordState)
    }

    @Test(arguments: [KafkaError.unknownMemberID, .fencedMemberEpoch, .groupIDNotFound])
    func rejoinsAfter(_ error: KafkaError) throws {
        let group = ScriptedShareGroup()
        try group.pause(.seconds(1))
        group.cluster.securityFailures[.shareGroupHeartbeat] = [error]
        try group.pause(.seconds(6))
        #expect(group.heartbeats.map(\.memberEpoch) == [0, 1, 0])
        #expect(group.heartbeats.map(\.subscribedTopicNames) == [["t"], nil, ["t"]])
        #expect(group.driver.core.assignment.count == 1)
    }

    @Test(arguments: [KafkaError.groupAuthorizationFailed, .groupIDNotFound, .unsupportedVersion])
    func everyReadFailsIfJoiningFailsWith(_ error: KafkaError) throws {
        let group = ScriptedShareGroup()
        group.cluster.securityFailures[.shareGroupHeartbeat] = [error]
        for _ in 0..<2 {
            #expect(throws: ClientError.broker(error, message: nil)) { try group.read() }
        }
        #expect(try group.close() == nil)
    }

    @Test func readsKafkasProperties() throws {
        let required = ["bootstrap.servers": "b0:9092", "group.id": "g"]
        let settings = try ShareConsumerSettings(
            properties: required.merging([
                "share.acknowledgement.mode": "IMPLICIT", "share.acquire.mode": "batch_optimized",
                "max.poll.records": "7", "max.poll.interval.ms": "9000",
            ]) { $1 })
        #expect(settings.acknowledgementMode == .implicit)
        #expect(settings.acquireMode == .batchOptimized)
        #expect(settings.maxRecords == 7 && settings.maxProcessingTime == .seconds(9))
        let invalid = [
            "auto.offset.reset": "earliest", "isolation.level": "read_committed", "group.id": "",
            "share.acquire.mode": "all", "share.acknowledgement.mode": "", "max.poll.records": "0",
        ]
        for (key, value) in invalid {
            let error = #expect(throws: ClientError.self) {
                try ShareConsumerSettings(properties: required.merging([key: value]) { $1 })
            }
            #expect(error?.description.hasPrefix("\(key)=") == true)
        }
    }
}
