import KafkaProtocol
import KafkaWire
import RemoteLog
import Testing

@testable import BrokerCore
@testable import ShareLeaders

/// ListOffsets and share groups on partitions whose first records are only in the store.
@Suite struct RemoteLookupTests {
    /// Sends a ListOffsets request, and returns `result`.
    private func list(
        _ timestamp: Int64, _ head: RemoteHead, timeoutMs: Int32 = 0, replica: Int32 = -1
    ) throws -> String? {
        let topic = ListOffsetsRequest.ListOffsetsTopic(
            name: "t", partitions: [.init(partitionIndex: 0, timestamp: timestamp)])
        try head.client.send(
            ListOffsetsRequest(replicaID: replica, topics: [topic], timeoutMs: timeoutMs),
            version: 11)
        return try result(head)
    }

    /// Returns the error, or the offset and its epoch; `nil` while the request waits.
    private func result(_ head: RemoteHead) throws -> String? {
        let response = try head.client.receive(ListOffsetsResponse.self, version: 11)
        guard let found = response?.message.topics.first?.partitions.first else { return nil }
        guard found.errorCode == 0 else { return KafkaError(code: found.errorCode).name }
        return "\(found.offset)@\(found.leaderEpoch)"
    }

    @Test(arguments: [false, true]) func sentinelsDescribeBothTiers(restarts: Bool) throws {
        let head = try RemoteHead()
        if restarts { try head.restart() }
        let found = try [-5, -6, -2, -4].map { try list($0, head) }
        #expect(found == ["3@0", "4@0", "0@0", "4@0"])
    }

    @Test func theUploadedOffsetsAreUnknownWhileTheStoreIsDown() throws {
        let head = try RemoteHead()
        head.stores.fails = { _ in TestStores.down }
        try head.restart()
        #expect(try list(-6, head, replica: 2) == "-1@-1")
        #expect(try list(-5, head) == nil)
        head.node.run(ms: 500)
        #expect(try result(head) == "-1@-1")
        #expect(try list(-4, head) == "4@0")
    }

    @Test func findsTimestampsInBothTiersAboveTheLogStart() throws {
        let head = try RemoteHead(times: [10, 50, 20, 50, 40])
        let found = try [0, 11, 45, 51].map { try list(RemoteHead.timestamp($0), head) }
        #expect(found == ["0@0", "1@0", "1@0", "-1@-1"])
        #expect(try list(-3, head) == "1@0")
        let topic = DeleteRecordsRequest.DeleteRecordsTopic(
            name: "t", partitions: [.init(partitionIndex: 0, offset: 2)])
        _ = try head.client.call(DeleteRecordsRequest(topics: [topic], timeoutMs: 1000))
        #expect(try list(RemoteHead.timestamp(0), head) == "2@0")
        #expect(try list(-3, head) == "3@0")
        #expect(try head.fetch([1]) == ["OFFSET_OUT_OF_RANGE"])
    }

    @Test func onlyLookupsOfRemoteRecordsWaitForTheStore() throws {
        let head = try RemoteHead(broker: ["remote.list.offsets.request.timeout.ms": "2000"])
        head.stores.fails = { _ in TestStores.down }
        #expect(try list(RemoteHead.timestamp(35), head) == "4@0")
        #expect(try list(-3, head) == "4@0")
        for (own, expected) in [(Int32(0), Int64(2000)), (300, 300)] {
            #expect(try list(RemoteHead.timestamp(5), head, timeoutMs: own) == nil)
            head.node.advance(ms: expected - 1)
            #expect(try result(head) == nil)
            head.node.advance(ms: 1)
            #expect(try result(head) == "REQUEST_TIMED_OUT")
        }
    }

    @Test func aLookupNeverSkipsAMissingObject() throws {
        let head = try RemoteHead()
        head.stores.objects[head.stores.keys(endingIn: ".log")[1]] = nil
        #expect(try list(RemoteHead.timestamp(5), head) == "KAFKA_STORAGE_ERROR")
    }

    @Test func aLookupNeverSkipsRecordsThatBecameRemoteWhileItWaited() throws {
        let head = try RemoteHead()
        let admin = head.node.connect()
        try admin.createTieredTopic("u", configs: ["remote.storage.enable": "false"])
        try admin.produceSegments(3, to: "u")
        head.stores.holds = RemoteHead.readsSegment
        let topics = ["u", "t"].map {
            ListOffsetsRequest.ListOffsetsTopic(
                name: $0, partitions: [.init(partitionIndex: 0, timestamp: 0)])
        }
        try head.client.send(ListOffsetsRequest(replicaID: -1, topics: topics), version: 11)
        let enable = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 2, resourceName: "u",
                configs: [.init(name: "remote.storage.enable", configOperation: 0, value: "true")])
        ])
        try #require(try admin.call(enable).responses[0].errorCode == 0)
        head.node.uploadAndTrim()
        head.stores.holds = { _ in false }
        head.node.releaseHeld()
        #expect(try result(head) == "OFFSET_NOT_AVAILABLE")
    }

    // MARK: Share groups

    /// Returns a share group whose topic has six records, one second apart. Five are remote.
    private func queue(
        _ configs: [String: String] = [:], start: Int64 = 0, _ stores: TestStores = TestStores()
    ) throws -> ShareFixture {
        let topic = [
            "remote.storage.enable": "true", "internal.segment.bytes": "1024",
            "local.retention.bytes": "1",
        ]
        let queue = try ShareFixture(configs, topic: topic, start: start, stores: stores)
        for _ in 0..<6 {
            try queue.produce(1, size: 600)
            queue.node.advance(ms: 1000)
        }
        queue.node.uploadAndTrim()
        let cell = try #require(queue.node.view.topic(named: "jobs")?[0])
        try #require(cell.locked { $0.log.localStartOffset } == Offset(5))
        return queue
    }

    @Test func aShareGroupReceivesAndRetriesRemoteRecords() throws {
        let queue = try queue()
        let member = queue.member()
        for offset in 0..<Int64(6) {
            #expect(try member.fetch(1, waitMs: 500) == "\(offset)-\(offset) #1")
            #expect(try member.records.map(\.offset) == [Offset(offset)])
        }
        #expect(try member.acknowledge(0...0, 2) == "")
        #expect(try member.fetch(1, waitMs: 500) == "0-0 #2")
        #expect(try member.records.map(\.offset) == [.zero])
    }

    @Test func aShareGroupNeverSkipsAMissingObject() throws {
        let stores = TestStores()
        let queue = try queue([:], stores)
        let key = try #require(stores.keys(endingIn: ".log").first { $0.hasPrefix("jobs") })
        let content = stores.objects.removeValue(forKey: key)
        let member = queue.member()
        #expect(try member.fetch(waitMs: 500) == nil)
        queue.node.advance(ms: ShareDownloads.failureDelayMs)
        #expect(try member.result() == "KAFKA_STORAGE_ERROR")
        stores.objects[key] = content
        queue.node.run(ms: 2000)
        #expect(try member.fetch(1, waitMs: 500) == "0-0 #1")
    }

    @Test func aShareGroupStartsAtARemoteTimestamp() throws {
        let queue = try queue(["share.auto.offset.reset": "by_duration:PT7.5S"], start: -1)
        #expect(try queue.member().fetch(1, waitMs: 500) == "2-2 #1")
    }

    @Test func deadLettersCopyRemoteRecords() throws {
        let queue = try queue([
            "errors.deadletterqueue.topic.name": "dlq.jobs",
            "errors.deadletterqueue.copy.record.enable": "true",
        ])
        try queue.admin.createTopic(
            "dlq.jobs", configs: ["errors.deadletterqueue.group.enable": "true"])
        let member = queue.member()
        for _ in 0..<6 { try member.fetch(1, waitMs: 500) }
        #expect(try member.acknowledge(0...5, 3) == "")
        #expect(
            try queue.admin.fetch("dlq.jobs").map { $0.value?.count } == [
                600, 600, 600, 600, 600, 600,
            ])
    }
}
