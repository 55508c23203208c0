import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore

/// A node whose topic `t` has five records in each partition, of which four are only in the store.
/// Record n has the timestamp `VirtualClock.startMs - 1000 + times[n]`.
final class RemoteHead {
    let stores = TestStores()
    private(set) var node: TestNode
    private(set) var client: TestClient

    init(
        partitions: Int32 = 1, times: [Int64] = [0, 10, 20, 30, 40], broker: [String: String] = [:]
    ) throws {
        node = try TestNode(stores: stores) {
            for (name, value) in broker { $0.staticConfigs[name] = value }
        }
        client = node.connect()
        try client.createTieredTopic("t", partitions: partitions)
        for partition in 0..<partitions {
            for time in times {
                let batch = try TestRecords.batch(
                    [String(repeating: "x", count: 600)], timestamp: Self.timestamp(time))
                _ = try client.call(
                    TestClient.produceRequest(batch, to: "t", partition: partition), version: 12)
            }
        }
        node.uploadAndTrim()
        let cell = try #require(node.view.topic(named: "t")?[0])
        try #require(cell.locked { $0.log.localStartOffset } == Offset(4))
    }

    static func timestamp(_ time: Int64) -> Int64 { VirtualClock.startMs - 1000 + time }

    func restart() throws {
        node = try node.restarted()
        client = node.connect()
    }

    /// Returns whether a request reads a segment's objects.
    static func readsSegment(_ request: StoreRequest) -> Bool {
        switch request {
        case .download: true
        case .get(let key, _): key.hasSuffix(".indexes")
        default: false
        }
    }

    /// Sends a fetch for one offset of each of the first partitions, and returns `response()`.
    func fetch(
        _ offsets: [Int64], maxWaitMs: Int32 = 0, _ change: (inout FetchRequest) -> Void = { _ in }
    ) throws -> [String]? {
        var request = TestClient.fetchRequest("t", maxWaitMs: maxWaitMs)
        request.topics[0].partitions = offsets.enumerated().map {
            .init(partition: Int32($0.offset), fetchOffset: $0.element, partitionMaxBytes: 1 << 20)
        }
        change(&request)
        try client.send(request, version: 12)
        return try response()
    }

    /// Returns the error or the offsets of each partition, or `nil` while the fetch waits.
    func response() throws -> [String]? {
        guard let response = try client.receive(FetchResponse.self, version: 12) else { return nil }
        return try response.message.responses.flatMap(\.partitions).map { data in
            guard data.errorCode == 0 else { return KafkaError(code: data.errorCode).name }
            return try response.records(data.records).map { "\($0.offset)" }.joined(separator: " ")
        }
    }
}

@Suite struct RemoteFetchTests {
    @Test(arguments: [false, true]) func readsBothTiersInOrder(restarts: Bool) throws {
        let head = try RemoteHead()
        if restarts { try head.restart() }
        for offset in 0..<Int64(5) { #expect(try head.fetch([offset]) == ["\(offset)"]) }
        #expect(try head.fetch([6]) == ["OFFSET_OUT_OF_RANGE"])
        #expect(try head.node.fileSystem.list("/data/remote-log-index-cache") == [])
    }

    @Test func prefetchesACachedBlockThatIsNotInMemory() throws {
        let head = try RemoteHead()
        #expect(try head.fetch([0]) == ["0"])
        head.node.fileSystem.dropCaches()
        #expect(try head.fetch([0]) == ["0"])
    }

    /// KAFKA-15776: the download outlives the fetch, whose wait is `remote.fetch.max.wait.ms`.
    @Test func aSlowDownloadServesALaterFetch() throws {
        let head = try RemoteHead(broker: ["remote.fetch.max.wait.ms": "700"])
        head.stores.holds = RemoteHead.readsSegment
        #expect(try head.fetch([0], maxWaitMs: 5) == nil)
        head.node.advance(ms: 699)
        #expect(try head.response() == nil)
        head.node.advance(ms: 1)
        #expect(try head.response() == [""])
        #expect(try head.fetch([0], maxWaitMs: 5000) { $0.minBytes = 100_000 } == nil)
        #expect(head.stores.held.count == 1)
        head.node.releaseHeld()
        #expect(try head.response() == ["0"])
    }

    /// KAFKA-14915, KAFKA-19763
    @Test func localPartitionsNeitherWaitForTheStoreNorStarveRemoteOnes() throws {
        let head = try RemoteHead(partitions: 4)
        head.stores.holds = RemoteHead.readsSegment
        #expect(try head.fetch([0, 1, 4, 5], maxWaitMs: 500) == ["", "", "4", ""])
        head.stores.holds = { _ in false }
        head.node.releaseHeld()
        #expect(try head.fetch([0, 1, 4, 5], maxWaitMs: 500) == ["0", "1", "4", ""])
        #expect(try head.fetch([0, 1, 5, 5], maxWaitMs: 500) == ["0", "1", "", ""])
        #expect(head.node.loops[0].delayed.tickets(of: head.client.id).isEmpty)
    }

    @Test func aLocalAppendEndsTheWaitForTheStore() throws {
        let head = try RemoteHead(partitions: 2)
        head.stores.holds = RemoteHead.readsSegment
        #expect(try head.fetch([0, 5], maxWaitMs: 500) == nil)
        try head.node.connect().produce(["new"], to: "t", partition: 1)
        #expect(try head.response() == ["", "5"])
    }

    /// KAFKA-19462, KAFKA-19795
    @Test func onlyTheFirstPartitionMayExceedMaxBytes() throws {
        let head = try RemoteHead(partitions: 3)
        _ = try head.fetch([0, 0, 0])
        #expect(try head.fetch([0, 0, 0]) { $0.maxBytes = 1 } == ["0", "", ""])
        #expect(try head.fetch([0, 0, 0]) { $0.maxBytes = 1500 } == ["0", "0", ""])
    }

    @Test func aFetchSessionReadsRemotePartitionsInTurn() throws {
        let head = try RemoteHead(partitions: 2)
        _ = try head.fetch([0, 0])
        var request = TestClient.fetchRequest("t", maxWaitMs: 500)
        request.maxBytes = 1
        request.sessionEpoch = 0
        request.topics[0].partitions.append(.init(partition: 1, partitionMaxBytes: 1 << 20))
        var served: [Int32] = []
        for epoch in 1...Int32(4) {
            let response = try head.client.exchange(request, version: 12)
            served += try response.message.responses.flatMap(\.partitions)
                .filter { try !response.records($0.records).isEmpty }.map(\.partitionIndex)
            request.sessionID = response.message.sessionID
            request.sessionEpoch = epoch
            request.topics = []
        }
        #expect(served == [0, 1, 0, 1])
    }

    @Test func aMissingObjectIsAnErrorThatNamesIt() throws {
        let head = try RemoteHead(partitions: 2)
        let key = try #require(head.stores.keys(endingIn: ".log").first)
        let content = head.stores.objects.removeValue(forKey: key)
        head.stores.requests = []
        #expect(try head.fetch([0], maxWaitMs: 500) == ["KAFKA_STORAGE_ERROR"])
        let requests = head.stores.requests.count
        #expect(head.stores.requests.contains { if case .list = $0 { true } else { false } })
        // The repeated error waits, unless the fetch has other records.
        #expect(try head.fetch([0, 4], maxWaitMs: 500) == ["KAFKA_STORAGE_ERROR", "4"])
        #expect(try head.fetch([0], maxWaitMs: 100) == nil)
        #expect(head.stores.requests.count == requests)
        head.node.advance(ms: 100)
        #expect(try head.response() == ["KAFKA_STORAGE_ERROR"])
        #expect(head.node.reports.all.count { $0.contains(key) } == 1)
        #expect(try head.fetch([1]) == ["1"])
        head.stores.objects[key] = content
        head.node.run(ms: 2000)
        #expect(try head.fetch([0]) == ["0"])
    }

    @Test func aRepeatedErrorDoesNotDelayOtherPartitions() throws {
        let head = try RemoteHead(partitions: 2)
        for key in head.stores.keys(endingIn: ".log") { head.stores.objects[key] = nil }
        #expect(try head.fetch([0], maxWaitMs: 500) == ["KAFKA_STORAGE_ERROR"])
        #expect(
            try head.fetch([0, 9], maxWaitMs: 500) == [
                "KAFKA_STORAGE_ERROR", "OFFSET_OUT_OF_RANGE",
            ])
        #expect(try head.fetch([0, 5], maxWaitMs: 500) == nil)
        try head.node.connect().produce(["new"], to: "t", partition: 1)
        #expect(try head.response() == ["KAFKA_STORAGE_ERROR", "5"])
    }

    @Test func aCorruptObjectIsAnErrorThatNamesIt() throws {
        let head = try RemoteHead()
        let key = try #require(head.stores.keys(endingIn: ".log").first)
        head.stores.objects[key]?[200] ^= 1
        #expect(try head.fetch([0]) == ["CORRUPT_MESSAGE"])
        #expect(head.node.reports.all.count { $0.contains(key) } == 1)
    }

    /// KAFKA-19599
    @Test func fetchesWaitWithoutABusyLoopWhileTheCatalogCannotBeLoaded() throws {
        let head = try RemoteHead()
        head.stores.fails = { _ in TestStores.down }
        try head.restart()
        head.stores.requests = []
        for _ in 0..<10 {
            #expect(try head.fetch([0]) == nil)
            head.node.run(ms: 500)
            #expect(try head.response() == [""])
        }
        #expect(head.stores.requests.count < 60)
        #expect(try head.fetch([4]) == ["4"])
        head.stores.fails = { _ in nil }
        head.node.run(ms: 3000)
        #expect(try head.fetch([0]) == ["0"])
    }

    /// KAFKA-15511
    @Test func anUnreadableCacheFileIsDownloadedAgainAndFailsNoDirectory() throws {
        let head = try RemoteHead()
        #expect(try head.fetch([0]) == ["0"])
        head.stores.requests = []
        head.node.fileSystem.fail(.init(operation: "read", prefix: "/data/remote-log-index-cache"))
        #expect(try head.fetch([0]) == ["0"])
        #expect(head.stores.requests.count(where: RemoteHead.readsSegment) == 1)
        #expect(head.node.view.directories.statuses().map(\.error) == [KafkaError.none])
    }

    @Test func removesOnlyItsOwnLeftoversFromTheCacheDirectory() throws {
        let head = try RemoteHead(broker: ["martlet.remote.cache.dir": "/cache"])
        try head.node.fileSystem.createDirectory("/cache")
        for name in ["martlet-block-1-9.tmp", "other"] {
            _ = try head.node.fileSystem.open("/cache/\(name)", .create)
        }
        #expect(try head.fetch([0]) == ["0"])
        #expect(try head.node.fileSystem.list("/cache") == ["other"])
    }

    /// A later start would fail if a local-only topic has `remote.storage.enable=true`.
    @Test func aNodeWithOnlyASourceLeavesNoTraceOfTiering() throws {
        let head = try RemoteHead()
        let topic = try ReplicatedTopic(nodes: 1, replicas: [1], configs: [SourceTopic.key: "t"]) {
            TestStores(own: nil, source: head.stores.own)
        }
        try topic.cluster.run { try topic.offset(-1) == .success(4) }
        #expect(try topic.values(0..<4).count == 4)
        var traces = TieredStorageTraces()
        try traces.read("/data", in: topic.cluster[1].fileSystem)
        #expect(!traces.hasIndexCache)
    }

    @Test func theQuotaDelaysDownloadsWithoutAnError() throws {
        let head = try RemoteHead(broker: [
            "remote.log.manager.fetch.max.bytes.per.second": "200",
            "remote.log.manager.fetch.quota.window.num": "1",
        ])
        #expect(try head.fetch([0]) == ["0"])
        #expect(try head.fetch([1]) == nil)
        head.node.run(ms: 2000)
        #expect(try head.response() == [""])
        #expect(head.stores.requests.count(where: RemoteHead.readsSegment) == 1)
        #expect(try head.fetch([0]) == ["0"])
        #expect(try head.fetch([1]) == nil)
        head.node.run(ms: 500)
        #expect(try head.response() == ["1"])
    }

    /// KAFKA-17801: one marker is segments later in the store, and one is only in the local log.
    @Test(arguments: [false, true])
    func listsAbortsWhoseMarkersAreInLaterSegments(markerIsLocal: Bool) throws {
        let node = try TestNode(stores: TestStores())
        let client = node.connect()
        try client.createTieredTopic("t")
        var producer = try TestProducer(client, "tx")
        #expect(try producer.produce(["aborted"], to: "t") == KafkaError.none)
        try client.produceSegments(4, to: "t")
        #expect(try producer.end(commits: false) == KafkaError.none)
        if !markerIsLocal { try client.produceSegments(2, to: "t") }
        node.uploadAndTrim()
        let start = node.view.topic(named: "t")?[0]?.locked { $0.log.localStartOffset }
        #expect(start == Offset(markerIsLocal ? 4 : 7))
        #expect(try client.fetch("t").first?.text == "aborted")
        #expect(try client.committed("t").map { $0?.count } == [600])
    }
}
