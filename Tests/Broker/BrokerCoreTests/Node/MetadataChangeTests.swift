import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// The work that a node does, and avoids, for a metadata change and for Metadata requests.
@Suite struct MetadataChangeTests {
    /// Commits `records` and returns the resulting view.
    private func commit(_ records: [MetadataRecord], on node: TestNode) throws -> BrokerView {
        let active = try #require(node.controller.active)
        #expect(active.write(records) == .none)
        node.controller.runUntilIdle()
        return node.controller.currentView
    }

    private func registration(_ id: Int32, rack: String? = nil) -> MetadataRecord {
        var record = RegisterBrokerRecord()
        record.brokerID = id
        record.brokerEpoch = 100
        record.rack = rack
        record.fenced = false
        return .registerBrokerRecord(record)
    }

    @Test func groupsSeeChangesOfReplicasAndRacksButNotOfLeaders() throws {
        let node = try TestNode()
        let own = try node.connect().createTopic("own")
        let other = KafkaUUID(high: 5, low: 5)
        var partition = PartitionRecord()
        partition.topicID = other
        partition.partitionID = 0
        partition.leader = 2
        partition.replicas = [2, 3]
        partition.isr = [2, 3]
        var view = try commit(
            [.topicRecord(.init(name: "other", topicID: other)), .partitionRecord(partition)],
            on: node)
        /// Returns the topics that groups must examine again after `records`; `nil` for all.
        func changedTopics(after records: MetadataRecord...) throws -> [String]? {
            let version = view.imageOffset.rawValue
            view = try commit(records, on: node)
            return view.groupEnvironment.metadata.topicChanges(since: version)?.map(\.topic)
        }
        let election = PartitionChangeRecord(partitionID: 0, topicID: other, isr: [3], leader: 3)
        #expect(try changedTopics(after: .partitionChangeRecord(election), registration(2)) == [])
        let bump = PartitionChangeRecord(partitionID: 0, topicID: own, leader: 1)
        #expect(try changedTopics(after: .partitionChangeRecord(bump)) == [])
        let move = PartitionChangeRecord(partitionID: 0, topicID: other, replicas: [3])
        #expect(try changedTopics(after: .partitionChangeRecord(move)) == ["other"])
        #expect(try changedTopics(after: registration(3, rack: "r")) == nil)
        #expect(try changedTopics(after: .removeTopicRecord(.init(topicID: other))) == ["other"])
    }

    @Test func metadataIsEncodedOnceForEachViewAndVersion() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("a", partitions: 3)
        try client.createTopic("b", partitions: 2)
        let cache = try #require(node.view.metadataCache)
        let all = try client.call(MetadataRequest(topics: nil), version: 12)
        #expect(all.topics.map(\.partitions.count) == [3, 2])
        let size = cache.byteCount
        #expect(size > 0)
        let named = try client.call(MetadataRequest(topics: [.init(name: "b")]), version: 12)
        #expect(named.topics == [all.topics[1]])
        #expect(cache.byteCount == size)
        let old = try client.call(MetadataRequest(topics: nil), version: 4)
        #expect(old.topics.map(\.partitions.count) == [3, 2])
        #expect(cache.byteCount > size)
        _ = try client.call(
            CreatePartitionsRequest(topics: [.init(name: "b", count: 4, assignments: nil)]))
        let grown = try client.call(MetadataRequest(topics: nil), version: 12)
        #expect(grown.topics.map(\.partitions.count) == [3, 4])
    }

    @Test(arguments: [0, 1])
    func metadataCacheIsLimited(missingBytes: Int) throws {
        let node = try TestNode()
        try node.connect().createTopic("a", partitions: 3)
        let cluster = ClusterView(image: node.view.image, listener: "PLAINTEXT", clusterID: "c")
        let topic = try #require(cluster.image.topics["a"])
        let size = MetadataEncoder(cluster, version: 12).partitions(of: topic).byteCount
        let cache = MetadataCache(lock: TestLock(), maxBytes: size - missingBytes)
        let outline = cluster.outline(of: .init(topics: nil), version: 12) { _ in true }
        let response = cache.response(outline, of: cluster, version: 12, lingering: [])
        #expect(response == EncodedMetadataResponse(outline, of: cluster, version: 12))
        #expect(cache.byteCount == (missingBytes == 0 ? size : 0))
    }

    @Test(arguments: [1000, 1001])
    func largeMetadataResponseIsBuiltOnAnIOThread(topics: Int) throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("t0", partitions: 2)
        let request = MetadataRequest(
            topics: (0..<topics).map { .init(name: "t\($0)") }, allowAutoTopicCreation: false)
        let response = try client.call(request, version: 12)
        #expect(response.topics.count == topics)
        #expect(response.topics[0].partitions.map(\.leaderID) == [1, 1])
        #expect(response.topics.last?.errorCode == KafkaError.unknownTopicOrPartition.rawValue)
        var frame = try TestClient.frame(request, version: 12, correlation: 9)
        var span = frame.mutableSpan
        var bytes = span.mutableBytes
        node.loops[0].received(&bytes, on: client.id, isFollowed: false, now: node.clock.now)
        let isDeferred = node.loops[0].takeEffects().contains {
            if case .background = $0 { true } else { false }
        }
        #expect(isDeferred == (topics > 1000))
    }

    @Test func brokersThatAreFencedInABurstStopLingeringTogether() throws {
        var image = MetadataImage.empty
        try image.replay((1...5).map { registration($0) })
        var lingering = LingeringBrokers()
        func set(_ id: Int32, isFenced: Bool, at now: Int64) throws {
            let before = image
            let fence = MetadataRecord.fenceBrokerRecord(.init(id: id, epoch: 100))
            try image.replay([isFenced ? fence : .unfenceBrokerRecord(.init(id: id, epoch: 100))])
            lingering.update([id], before: before, after: image, now: now)
        }
        for (id, now): (Int32, Int64) in [(1, 0), (2, 10), (3, 500), (4, 1010), (5, 1011)] {
            try set(id, isFenced: true, at: now)
        }
        try set(3, isFenced: false, at: 2000)
        var expiries: [Int64: Set<Int32>] = [:]
        while !lingering.ids.isEmpty {
            let due = lingering.nextExpiry
            let expired = [lingering.expire(now: due - 1), lingering.expire(now: due)]
            try #require(expired == [false, true])
            expiries[due] = lingering.ids
        }
        #expect(expiries == [3000: [2, 4, 5], 4010: [5], 5011: []])
        #expect(lingering.nextExpiry == .max)
    }
}
