import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests how a consumer handles fetch responses.
@Suite struct ConsumerFetchingTests {
    private let cluster = ScriptedCluster()
    private let id = TopicPartition(topic: "t", partition: 0)

    init() {
        cluster.serveConsumers()
        cluster.add("t", leaders: [0])
    }

    private func driver(
        _ configure: (inout ConsumerSettings) -> Void = { _ in }
    ) throws -> ConsumerDriver {
        let driver = ConsumerDriver(cluster, configure)
        try driver.core.assign([id], now: driver.now)
        return driver
    }

    /// Serves a log that holds `bytes` and ends at `end`.
    private func serve(_ bytes: [UInt8], to end: Int64) {
        cluster.read { part, _ in
            FetchResponse.PartitionData(
                partitionIndex: part.partition, highWatermark: end, lastStableOffset: end,
                records: part.fetchOffset < end ? .bytes(bytes) : .null)
        }
    }

    /// Returns a consumer of partitions with these leaders, among three brokers.
    private func driver(leaders: [Int32], bufferBytes: Int) throws -> ConsumerDriver {
        cluster.brokers = [0, 1, 2]
        cluster.add("t", leaders: leaders)
        let driver = ConsumerDriver(cluster) { $0.bufferBytes = bufferBytes }
        let ids = leaders.indices.map { TopicPartition(topic: "t", partition: Int32($0)) }
        try driver.core.assign(ids, now: driver.now)
        return driver
    }

    @Test func aDeniedPartitionIsFetchedAgainEachSecond() throws {
        cluster.read { part, _ in
            .init(
                partitionIndex: part.partition,
                errorCode: KafkaError.topicAuthorizationFailed.rawValue)
        }
        let driver = try driver()
        #expect(try driver.error().kafkaError == .topicAuthorizationFailed)
        #expect(driver.core.obstacle?.contains("TOPIC_AUTHORIZATION_FAILED") == true)
        try driver.run(for: .seconds(5)) { false }
        #expect((4...7).contains(cluster.count(.fetch)))
        serve([], to: 0)
        try driver.run { driver.core.lag(id) == 0 }
        #expect(driver.core.lag(id) == 0 && driver.core.takeError() == nil)
    }

    @Test func aFrozenLeaderIsLeftBeforeItsRequestTimesOut() throws {
        cluster.add("t", leaders: [0, 1])
        cluster.on(FetchRequest.self) { _, call in call.node == 0 ? nil : FetchResponse() }
        let driver = try driver()
        try driver.run { cluster.count(.fetch) == 1 }
        cluster.add("t", leaders: [1, 1], epoch: 1)
        try driver.run(for: .seconds(5)) { cluster.nodes(.fetch).contains(1) }
        #expect(cluster.nodes(.fetch).contains(1))
    }

    @Test func aTopicThatCannotBeDescribedIsAnObstacle() throws {
        cluster.topics = [.init(errorCode: KafkaError.topicAuthorizationFailed.rawValue, name: "t")]
        let driver = try driver()
        try driver.run { driver.core.obstacle != nil }
        #expect(driver.core.obstacle == "the metadata of topic t has TOPIC_AUTHORIZATION_FAILED")
    }

    @Test func waitingFetchesLeaveRoomForOtherBrokers() throws {
        cluster.on(FetchRequest.self) { _, _ in nil }
        let driver = try driver(leaders: (0..<120).map { $0 % 3 }, bufferBytes: 64 << 20)
        try driver.run { cluster.count(.fetch) == 3 }
        #expect(cluster.nodes(.fetch).sorted() == [0, 1, 2])
    }

    @Test(arguments: [1, 2]) func brokersTakeTurnsInASmallBuffer(megabytes: Int) throws {
        serve([], to: 0)
        let driver = try driver(leaders: [0, 0, 0, 0, 1, 2], bufferBytes: megabytes << 20)
        try driver.run { cluster.count(.fetch) >= 30 }
        #expect(cluster.nodes(.fetch).suffix(9).sorted() == [0, 0, 0, 1, 1, 1, 2, 2, 2])
    }

    /// The consumer uses a preferred read replica until the metadata expires, as long as that
    /// replica has the offset (KIP-392).
    @Test func fetchesFromPreferredReplicaWhileAvailable() throws {
        var racks: Set<String> = []
        var outOfRange = false
        cluster.on(FetchRequest.self) { request, call in
            racks.insert(request.rackID)
            let error = outOfRange && call.node == 1 ? KafkaError.offsetOutOfRange : .none
            return FetchResponse(
                responses: request.topics.map { topic in
                    .init(
                        topic: topic.topic, topicID: topic.topicID,
                        partitions: topic.partitions.map {
                            .init(
                                partitionIndex: $0.partition, errorCode: error.code,
                                preferredReadReplica: call.node == 0 ? 1 : -1)
                        })
                })
        }
        let driver = try driver {
            $0.rack = "near"
            $0.network.metadataMaxAge = .seconds(2)
        }
        try driver.run { cluster.count(.fetch) == 20 }
        #expect(cluster.nodes(.fetch) == [0] + Array(repeating: 1, count: 19))
        #expect(racks == ["near"])
        try driver.run(for: .milliseconds(5_500)) { false }
        // The consumer returns to the leader every two seconds.
        #expect(cluster.nodes(.fetch).count { $0 == 0 } == 3)
        // The leader may have an offset that the replica lacks.
        outOfRange = true
        let asked = cluster.count(.fetch)
        try driver.run { cluster.nodes(.fetch).dropFirst(asked).contains(0) }
        #expect(driver.core.takeError() == nil)
        #expect(cluster.count(.listOffsets) == 1, "the position stays")
    }

    /// The consumer follows the leader hint unless its address is invalid (KIP-951).
    @Test(arguments: [Int32(9092), 70_000])
    func followsLeaderHintInErrorResponse(port: Int32) throws {
        let isUsable = port == 9092
        cluster.on(FetchRequest.self) { request, call in
            FetchResponse(
                responses: request.topics.map { topic in
                    .init(
                        topic: topic.topic, topicID: topic.topicID,
                        partitions: [
                            .init(
                                partitionIndex: 0,
                                errorCode: call.node == 2 ? 0 : KafkaError.notLeaderOrFollower.code,
                                currentLeader: .init(leaderID: 2, leaderEpoch: 5))
                        ])
                }, nodeEndpoints: [.init(nodeID: 2, host: "b2", port: port)])
        }
        let driver = try driver()
        try driver.run { cluster.count(.fetch) == 1 }
        let asked = cluster.count(.metadata)
        try driver.run(for: .seconds(2)) { cluster.nodes(.fetch).contains(2) }
        #expect(cluster.nodes(.fetch).contains(2) == isUsable)
        #expect((cluster.count(.metadata) == asked) == isUsable)
    }

    /// A deleted and recreated topic has a different id.
    @Test func unknownTopicResetsFetchSession() throws {
        var epochs: [Int32] = []
        cluster.on(FetchRequest.self) { request, _ in
            epochs.append(request.sessionEpoch)
            let id = epochs.count == 2 ? KafkaUUID(high: 9, low: 9) : KafkaUUID(high: 1, low: 1)
            return FetchResponse(
                sessionID: 7,
                responses: [.init(topicID: id, partitions: [.init(partitionIndex: 0)])])
        }
        let driver = try driver()
        try driver.run { epochs.count == 1 }
        let asked = cluster.count(.metadata)
        try driver.run { epochs.count == 4 }
        #expect(epochs == [0, 1, 0, 1])
        try driver.run { cluster.count(.metadata) > asked }
        #expect(driver.core.takeError() == nil)
    }

    @Test func skipsAbortedTransactions() throws {
        let bytes =
            try Batches.batch(["bad"], at: 0, producer: 1)
            + Batches.batch(["good"], at: 1, producer: 2)
            + Batches.marker(commit: false, of: 1, at: 2)
            + Batches.marker(commit: true, of: 2, at: 3)
        cluster.read { part, _ in
            FetchResponse.PartitionData(
                partitionIndex: part.partition, highWatermark: 4, lastStableOffset: 4,
                abortedTransactions: [
                    .init(producerID: 9, firstOffset: 3), .init(producerID: 1, firstOffset: 0),
                ], records: part.fetchOffset < 4 ? .bytes(bytes) : .null)
        }
        let driver = try driver { $0.isolation = .readCommitted }
        var values: [String] = []
        try driver.run {
            values += try driver.read()
            return driver.core.lag(id) == 0
        }
        #expect(values == ["good"])
    }

    @Test func reportsCorruptionAndContinuesAfterSeek() throws {
        var bytes = try Batches.batch(["a"], at: 0)
        bytes[16] = 9
        serve(bytes, to: 1)
        let driver = try driver()
        guard case .corruptRecords(let reason) = try driver.error() else {
            Issue.record("unexpected error")
            return
        }
        #expect(reason.contains("t-0 at offset 0"))
        let asked = cluster.count(.fetch)
        try driver.run(for: .seconds(3)) { false }
        #expect(cluster.count(.fetch) == asked, "no corrupt record is returned")
        serve(try Batches.batch(["b"], at: 1), to: 2)
        try driver.core.seek(id, to: Offset(1))
        var values: [String] = []
        try driver.run {
            values += try driver.read()
            return !values.isEmpty
        }
        #expect(values == ["b"])
    }

    /// Errors about leaders, replicas and topics being created are transient, and an unknown server
    /// error may be too.
    @Test(arguments: [
        KafkaError.notLeaderOrFollower, .replicaNotAvailable, .kafkaStorageError,
        .fencedLeaderEpoch, .unknownLeaderEpoch, .unknownTopicOrPartition, .unknownTopicID,
        .inconsistentTopicID, .offsetNotAvailable, .unknownServerError,
    ])
    func retriesFetchAfterRetriableError(error: KafkaError) throws {
        let bytes = try Batches.batch(["a"], at: 0)
        cluster.securityFailures[.fetch] = [error, error]
        cluster.read { [unowned cluster = self.cluster] part, _ in
            let code = cluster.refusal(.fetch)
            return FetchResponse.PartitionData(
                partitionIndex: part.partition, errorCode: code, highWatermark: 1,
                records: code == 0 && part.fetchOffset == 0 ? .bytes(bytes) : .null)
        }
        let driver = try driver()
        let began = driver.now
        var values: [String] = []
        try driver.run {
            values += try driver.read()
            return !values.isEmpty
        }
        #expect(values == ["a"] && cluster.hasRefused)
        #expect(driver.core.takeError() == nil)
        #expect(driver.now - began > .milliseconds(200), "each retry follows a backoff")
    }

    @Test(arguments: [KafkaError.invalidRequest, .invalidTopicException])
    func reportsNonRetriableErrorOnce(error: KafkaError) throws {
        cluster.read { part, _ in
            .init(partitionIndex: part.partition, errorCode: error.code)
        }
        let driver = try driver()
        #expect(try driver.error().kafkaError == error)
        try driver.run(for: .seconds(2)) { false }
        #expect(driver.core.takeError() == nil && cluster.count(.fetch) == 1)
    }

    @Test func retryKeepsBufferedRecordsAndDropsTheOldError() throws {
        let first = try Batches.batch(["a"], at: 0)
        let denied = KafkaError.topicAuthorizationFailed
        cluster.read { part, _ in
            part.fetchOffset == 0
                ? .init(partitionIndex: 0, highWatermark: 2, records: .bytes(first))
                : .init(partitionIndex: 0, errorCode: denied.code)
        }
        let driver = try driver()
        #expect(try driver.error().kafkaError == denied)
        #expect(try retry(driver) == ["a"] && cluster.count(.fetch) == 3)
        serve(try Batches.batch(["b"], at: 1), to: 2)
        #expect(try retry(driver) == ["b"])
        #expect(driver.core.takeError() == nil)
    }

    @Test func retryWaitsForTheReportAndABackoff() throws {
        cluster.read { _, _ in .init(partitionIndex: 0, errorCode: KafkaError.invalidRequest.code) }
        let driver = try driver()
        try driver.run(for: .seconds(1)) { false }
        #expect(try retry(driver).isEmpty && cluster.count(.fetch) == 1)
        #expect(try driver.error().kafkaError == .invalidRequest)
        let began = driver.now
        driver.core.retryFailedPartitions(now: began)
        #expect(try driver.error().kafkaError == .invalidRequest)
        #expect(driver.now - began >= .milliseconds(80))
    }

    @Test func retryRepeatsAFailedPositionLookup() throws {
        cluster.securityFailures[.listOffsets] = [.topicAuthorizationFailed]
        serve(try Batches.batch(["a"], at: 0), to: 1)
        let driver = try driver()
        #expect(try driver.error().kafkaError == .topicAuthorizationFailed)
        #expect(try retry(driver) == ["a"] && cluster.count(.listOffsets) == 2)
    }

    @Test func retryDoesNotSkipAnUndecodableChunk() throws {
        serve(try Batches.batch(["a"], at: 0), to: 1)
        let driver = try driver()
        try driver.run { cluster.count(.fetch) >= 2 }
        let taken = driver.core.takeChunk()
        let chunk = try #require(taken)
        driver.core.failPartition(of: chunk)
        driver.core.release(chunk)
        #expect(try retry(driver) == ["a"])
    }

    @Test func retryDoesNotInventAPosition() throws {
        serve(try Batches.batch(["a"], at: 0), to: 1)
        #expect(try retry(driver { $0.offsetReset = .none }).isEmpty)
        #expect(cluster.count(.fetch) == 0)
    }

    /// Retries the failed partitions, and returns the values that are buffered a second later.
    private func retry(_ driver: ConsumerDriver) throws -> [String] {
        driver.core.retryFailedPartitions(now: driver.now)
        try driver.run(for: .seconds(1)) { false }
        return try driver.read()
    }

    @Test func reportsBrokersWithoutFetchSupport() throws {
        cluster.off(.fetch)
        #expect(
            try driver().error() == .unsupportedRequest(.fetch, broker: "broker 0"))
    }
}
