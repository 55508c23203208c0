import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore

/// Tests the restore of one topic into a running node, and the ownership of its objects.
@Suite struct TopicRestoreTests {
    private static let graceKey = "martlet.remote.deleted.topic.retention.ms"

    /// Returns a node that has uploaded 4 records of `t`, and keeps deleted topics for a minute.
    private func node(_ configs: [String: String] = [:]) throws -> UploadingNode {
        let test = try UploadingNode(configs, broker: [Self.graceKey: "60000"])
        try test.write(0..<5)
        test.run(seconds: 4)
        return test
    }

    @Test func deletedTopicReturnsWithoutADownloadAndOwnsItsSegments() throws {
        let test = try node()
        try test.delete("t")
        let keys = try test.catalog.segments.map(\.logKey)
        test.stores.requests = []
        let restore = try test.restore("t")
        #expect(restore.definition?.configs["local.retention.bytes"] == "1")
        #expect(!test.stores.requests.contains { "\($0)".contains(".log") })
        #expect(try test.numbers() == Array(0..<5) && test.starts == [0, 5])
        try test.write(5..<7)
        try test.deleteRecords(before: 1)
        test.run(seconds: 150)
        #expect(test.segments(of: test.topicID) == Array(keys[1...]))
        #expect(try test.numbers(from: 1) == Array(1..<7))
        #expect(try test.findings() == [])
        try test.delete("t")
        test.run(seconds: 200)
        #expect(test.stores.objects.keys.allSatisfy { $0.hasPrefix(ClusterObjects.prefix) })
        #expect(!test.stores.objects.keys.contains { $0.hasPrefix(RetainedTopic.prefix) })
    }

    @Test func topicsThatShareSegmentsOutliveEachOther() throws {
        let test = try node()
        try test.delete("t")
        #expect(try test.findings() == [])
        try test.restore("t", as: "early", until: 1)
        try test.restore("t", as: "all")
        test.run(seconds: 100)
        try test.delete("all")
        try test.restore("all", as: "again")
        test.run(seconds: 150)
        #expect(try test.numbers(of: "again") == Array(0..<5))
        try test.delete("again")
        test.run(seconds: 150)
        #expect(try test.numbers(of: "early") == [0, 1])
        #expect(test.segments(of: test.topicID).count == 2)
    }

    @Test(arguments: ["delete", "compact"])
    func copyOfALiveTopicOutlivesIt(policy: String) throws {
        let test = try node(["cleanup.policy": policy])
        try test.restore("t", as: "copy", until: 2)
        try test.alterBrokers(Self.graceKey, "0")
        try test.delete("t")
        #expect(test.segments(of: test.topicID).isEmpty)
        #expect(try test.bucket.survey().restorableTopics(named: "t").isEmpty)
        try test.kill()
        test.run(seconds: 10)
        #expect(try test.numbers(of: "copy") == [0, 1, 2] && test.findings() == [])
    }

    @Test(arguments: ["delete", "compact"], [0, 3, 4])
    func cutCanLieWithinASegment(policy: String, last: Int) throws {
        let test = try node(["cleanup.policy": policy, "internal.segment.bytes": "2100"])
        try test.write(5..<7)
        test.run(seconds: 4)
        try test.delete("t")
        try test.restore("t", until: last)
        try test.write(10..<15)
        test.run(seconds: 100)
        test.node.uploadAndTrim()
        #expect(try test.numbers() == Array(0...last) + Array(10..<15))
    }

    @Test(arguments: [0, 9] as [Int32])
    func producerOfTheSourceIsNewToTheRestoredTopic(sequence: Int32) throws {
        let test = try node()
        func produce(_ sequence: Int32, to topic: String) throws -> Int64 {
            let batch = try TestRecords.batch(
                ["v"], .init(producerID: ProducerID(7), producerEpoch: 0, baseSequence: sequence))
            return try test.node.connect()
                .call(TestClient.produceRequest(batch, to: topic), version: 12)
                .responses[0].partitionResponses[0].baseOffset
        }
        try #require(try produce(0, to: "t") == 5 && produce(1, to: "t") == 6)
        try test.write(7..<8)
        test.run(seconds: 4)
        try test.restore("t", as: "copy")
        #expect(try produce(sequence, to: "copy") == 7)
        // Recovery reads the restored snapshot again.
        try test.kill()
        #expect(try produce(sequence, to: "copy") == 7 && produce(sequence + 1, to: "copy") == 8)
    }

    @Test func abandonedRecordsCanBeRestored() throws {
        let test = try node()
        try test.alterBrokers("martlet.remote.resume.enable", "false")
        try test.node.fileSystem.removeTree("/data/t-0")
        try test.kill()
        try test.write(10..<12)
        test.run(seconds: 10)
        try test.alterBrokers("martlet.remote.resume.enable", "true")
        try test.restore("t", as: "lost", isAbandoned: true)
        #expect(try test.numbers(of: "lost") == Array(0..<4) && test.numbers() == [10, 11])
    }

    @Test(arguments: [".log", "/catalog-"])
    func missingObjectFailsBeforeAnyChange(name: String) throws {
        let test = try node()
        try test.delete("t")
        test.stores.objects = test.stores.objects.filter { !$0.key.contains(name) }
        let before = test.stores.objects
        let error = #expect(throws: StoreError.self) { try test.restore("t") }
        #expect(error?.kind == .notFound && test.stores.objects == before)
    }
}

extension UploadingNode {
    /// Produces records that each fill a segment. A record's key and time are its number.
    func write(_ numbers: Range<Int>) throws {
        for number in numbers {
            let batch = try TestRecords.batch(
                [(key: "\(number)", value: String(repeating: "x", count: 600))],
                timestamp: VirtualClock.startMs + Int64(number))
            let response = try node.connect().call(
                TestClient.produceRequest(batch, to: "t"), version: 12)
            try #require(response.responses[0].partitionResponses[0].errorCode == 0)
        }
    }

    /// Returns the numbers of a topic's records.
    func numbers(of topic: String = "t", from start: Int64 = 0) throws -> [Int] {
        let client = node.connect()
        let cell = try #require(node.view.topic(named: topic)?[0])
        try #require(cell.locked { $0.leaderEpoch } != nil)
        var numbers = [Int]()
        var next = Offset(start)
        while next < cell.locked({ $0.highWatermark }) {
            let records = try client.fetch(topic, from: next.rawValue).filter { $0.offset >= next }
            numbers += records.map { Int($0.timestamp - VirtualClock.startMs) }
            next = try #require(records.last).offset + 1
        }
        return numbers
    }

    func alterBrokers(_ key: String, _ value: String) throws {
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "",
                configs: [.init(name: key, configOperation: 0, value: value)])
        ])
        try #require(try node.connect().call(request).responses[0].errorCode == 0)
    }

    fileprivate var bucket: MemoryStore {
        get throws { try #require(stores.own) }
    }

    fileprivate func segments(of id: KafkaUUID) -> [String] {
        stores.keys(endingIn: ".log").filter { $0.contains("\(id)") }
    }

    fileprivate func findings() throws -> [StoreVerification.Finding] {
        let survey = try bucket.survey()
        return try bucket.run { StoreVerification($0, isDeep: true).run(survey, then: $1) }.findings
    }

    /// Deletes a topic, and expects this response within three seconds.
    func delete(_ topic: String, expecting error: KafkaError = .none) throws {
        let client = node.connect()
        let request = DeleteTopicsRequest(topics: [.init(name: topic)], timeoutMs: 3000)
        _ = try client.send(request, version: 6)
        node.run(ms: 3000, step: 50)
        let response = try client.receive(DeleteTopicsResponse.self, version: 6)
        try #require(response?.message.responses[0].errorCode == error.rawValue)
        run(seconds: 3)
    }

    @discardableResult
    func restore(
        _ name: String, as target: String? = nil, until last: Int = 1000, isAbandoned: Bool = false
    ) throws -> TopicRestore {
        let survey = try bucket.survey()
        let source = try #require(survey.restorableTopics(named: name).first)
        let id = KafkaUUID(high: 9, low: UInt64(node.clock.now.wallMs))
        let restore: TopicRestore = try bucket.run { client, done in
            let restore = TopicRestore(source, in: survey, as: target ?? name, id: id, client)
            let makeFile = { () throws(FileError) in try MemoryFileSystem().open("/f", .create) }
            restore.plan(untilMs: VirtualClock.startMs + Int64(last), isAbandoned: isAbandoned) {
                $0.continuing(done) {
                    restore.write(makeFile: makeFile) { done($0.map { restore }) }
                }
            }
        }
        var configs = try #require(restore.definition).configs
        configs[RestoredTopic.key] =
            RestoredTopic(source: name, id: id, leaderEpoch: restore.leaderEpoch).description
        try #require(try node.connect().createTopic(restore.name, configs: configs) == id)
        run(seconds: 3)
        return restore
    }
}
