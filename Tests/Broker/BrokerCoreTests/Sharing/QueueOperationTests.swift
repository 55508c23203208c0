import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus
import Testing

@testable import BrokerCore
@testable import ShareLeaders

/// Waits that outlast the members, and the commands for single records.
@Suite struct QueueOperationTests {
    private static let backoff = ["martlet.share.retry.backoff.ms": "60000"]

    /// Returns a queue without members, in which offset 0 waits and offsets 1 to 9 are accepted.
    private func stuckQueue() throws -> ShareFixture {
        let queue = try ShareFixture(Self.backoff)
        try queue.produce(10)
        let member = queue.member()
        try member.fetch()
        #expect(try member.fetch(acknowledging: [(0...0, 2), (1...9, 1)]) == "")
        member.client.disconnect()
        return queue
    }

    private func request(
        _ type: Int8, _ offsets: ClosedRange<Int64>, _ topicID: KafkaUUID,
        group: String = ShareFixture.group
    ) -> ShareAcknowledgeRequest {
        let batch = ShareAcknowledgeRequest.AcknowledgementBatch(
            firstOffset: offsets.lowerBound, lastOffset: offsets.upperBound,
            acknowledgeTypes: [type])
        return ShareAcknowledgeRequest(
            groupID: group, memberID: RecordCommand.memberID, shareSessionEpoch: 0,
            topics: [.init(topicID: topicID, partitions: [.init(acknowledgementBatches: [batch])])])
    }

    private func send(
        _ request: ShareAcknowledgeRequest, to node: TestNode, by client: TestClient? = nil
    ) throws -> KafkaError {
        let client = client ?? node.connect()
        try client.send(request, version: 2)
        for _ in 0..<4 { node.advance(ms: PendingRecordCommand.pollMs) }
        let response = try #require(try client.receive(ShareAcknowledgeResponse.self, version: 2))
            .message
        return KafkaError(
            code: response.responses.first?.partitions.first?.errorCode ?? response.errorCode)
    }

    private func idle(_ node: TestNode) {
        for _ in 0..<3 { node.advance(ms: ShareLeader.maxIdleMs / 2) }
    }

    @Test func briefWorkerReceivesItsRetry() throws {
        let queue = try stuckQueue()
        idle(queue.node)
        let member = queue.member()
        #expect(try member.fetch() == "0-0 #2" && member.acknowledge(0...0, 1) == "")
        member.client.disconnect()
        idle(queue.node)
        #expect(try queue.status() == nil)
    }

    @Test func briefWorkerReceivesAllRecordsWithFutureTimestamps() throws {
        let queue = try ShareFixture(["martlet.share.delay.ms": "3000"])
        let future = queue.node.clock.now.wallMs + 3_000_000
        for _ in 0..<20 { try queue.produce(batch: TestRecords.batch(["a"], timestamp: future)) }
        let member = queue.member()
        #expect(try member.fetch() == "")
        member.client.disconnect()
        queue.node.advance(ms: 3001)
        #expect(try queue.status()?.ready == 20)
        idle(queue.node)
        #expect(try queue.member().fetch() == "0-19 #1")
    }

    @Test func skipIsDurableAndRepeatsNothing() throws {
        let queue = try stuckQueue()
        #expect(try send(request(3, 0...0, queue.topicID), to: queue.node) == .none)
        try queue.produce(1)
        let node = try queue.node.restartedAfterPowerCut()
        #expect(try send(request(3, 0...0, queue.topicID), to: node) == .invalidRecordState)
        #expect(try ShareMember(node.connect(), id: "m", queue.topicID).fetch() == "10-10 #1")
    }

    @Test func retryWakesAWaitingFetch() throws {
        let queue = try stuckQueue()
        let member = queue.member()
        #expect(try member.fetch(waitMs: 9000) == nil)
        #expect(try send(request(2, 0...0, queue.topicID), to: queue.node) == .none)
        #expect(try member.result() == "0-0 #2")
    }

    @Test func resetsBeforeAndAfterACommandAreNoticed() throws {
        let queue = try stuckQueue()
        try queue.initialize(at: 5, epoch: 2)
        #expect(try send(request(3, 5...5, queue.topicID), to: queue.node) == .none)
        try queue.initialize(at: 3, epoch: 3)
        #expect(try queue.member().fetch() == "3-9 #1")
    }

    @Test func rejectsInvalidCommands() throws {
        let queue = try stuckQueue()
        let id = queue.topicID
        let node = queue.node
        #expect(try send(request(1, 0...0, id), to: node) == .invalidRequest)
        #expect(try send(request(3, 0...1, id), to: node) == .invalidRequest)
        #expect(try send(request(3, 0...0, .zero), to: node) == .unknownTopicID)
        #expect(try send(request(3, 0...0, id, group: "x"), to: node) == .unknownTopicOrPartition)
        #expect(try queue.status()?.waiting == 1)
    }

    @Test func commandNeedsReadOnTheGroupAndTheTopic() throws {
        let guarded = try GuardedNode()
        let id = try #require(guarded.node.view.image.topics.id(of: "orders"))
        for (resource, name, error) in [
            (ACLResource.topic, "orders", KafkaError.groupAuthorizationFailed),
            (.group, ShareFixture.group, .topicAuthorizationFailed),
        ] {
            try guarded.set([ACL(.allow, "User:alice", .read, resource, name)])
            let client = guarded.connect("alice")
            #expect(try send(request(3, 0...0, id), to: guarded.node, by: client) == error)
        }
    }

    @Test func stateTopicWithSmallBatchesLowersTheRangeLimit() throws {
        let queue = try ShareFixture(Self.backoff)
        try queue.configure(["max.message.bytes": "2600"], type: 2, name: "__share_group_state")
        try queue.produce(200)
        let member = queue.member()
        #expect(
            try member.fetch() == "0-109 #1" && member.fetch(acknowledging: [(0...109, 2)]) == "")
        #expect(try queue.status()?.limit == .storedRanges && queue.status()?.ready == 0)
    }

    @Test func memoryLimitIsReportedWithInterleavedRecords() throws {
        let queue = try ShareFixture(
            ["martlet.share.order": "key"], broker: ["martlet.share.memory.max": "1048576"])
        let batch = try TestRecords.batch(
            (0..<1000).map { (key: $0 % 2 == 0 ? "hot" : nil, value: nil) })
        for _ in 0..<24 { try queue.produce(batch: batch) }
        #expect(try queue.member().fetch(1) { $0.shareAcquireMode = 1 } == "0-0 #1")
        let member = queue.member()
        var held: [ShareMember.Verdict] = []
        repeat {
            try member.fetch(acknowledging: held)
            let partitions = member.last?.message.responses.flatMap(\.partitions) ?? []
            held = partitions.flatMap(\.acquiredRecords).map { ($0.firstOffset...$0.lastOffset, 1) }
        } while !held.isEmpty
        let status = try #require(try queue.status())
        #expect(status.limit == .memory && status.ready == 0 && status.blockedByKey >= 2000)
    }
}
