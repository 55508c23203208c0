import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaSecurity
import KafkaWire
import LogStorage
import NodeStatus
import RemoteLog
import ReplicaComparison
import Testing

@testable import BrokerCore

/// A replicated topic whose brokers scrub on request.
private final class ComparedTopic {
    let topic: ReplicatedTopic
    var cluster: TestCluster { topic.cluster }
    private var scrubbers: [Int32: (node: TestNode, scrubber: NodeScrubber)] = [:]
    private var requests = 0

    static let compacted = [
        "cleanup.policy": "compact", "internal.segment.bytes": "300", "delete.retention.ms": "0",
        "min.cleanable.dirty.ratio": "0.01",
    ]

    init(on replicas: [Int32] = [3, 2, 1], configs: [String: String] = [:]) throws {
        let store = MemoryStore()
        topic = try ReplicatedTopic(
            replicas: replicas, configs: configs,
            nodeConfigs: [
                "broker.session.timeout.ms": "3000", "martlet.scrub.interval.ms": "0",
                "martlet.disk.min.free.bytes": "1",
                "follower.fetch.last.tiered.offset.enable": "true",
            ]
        ) { TestStores(own: store) }
    }

    func produce(_ key: String, _ value: String?) throws {
        let batch = try TestRecords.batch([(key, value)], timestamp: cluster.clock.now.wallMs)
        let request = TestClient.produceRequest(batch, to: "t")
        let response = try cluster.ask(topic.leader, request, version: 12)
        try #require(response.responses.first?.partitionResponses.first?.errorCode == 0)
    }

    /// Gives the empty replicas their own batches, as a fault of another program would have.
    func plant(_ logs: [Int32: [[UInt8]]]) throws {
        for (node, batches) in logs {
            for batch in batches { _ = try topic.log(node).appendReplicated(batch.span.bytes) }
        }
        try produce("last", "x")
    }

    func clean(_ id: Int32) {
        let node = cluster[id]
        let cleaner = NodeCleaner(environment: node.controller.environment, seed: 1)
        node.carryOut(cleaner.round(node.view, now: node.clock.now.wallMs))
    }

    func set(_ key: String, to value: String?) throws {
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "",
                configs: [
                    .init(
                        name: "martlet.scrub." + key, configOperation: value == nil ? 1 : 0,
                        value: value)
                ])
        ])
        try #require(try cluster.ask(1, request).responses.first?.errorCode == 0)
    }

    func request() throws {
        requests += 1
        try set("request", to: "\(requests):t")
    }

    /// Runs the cluster and its scrubbers.
    func run(until condition: () throws -> Bool) throws {
        try cluster.run(ms: 90_000) {
            for (id, node) in cluster.nodes.sorted(by: { $0.key < $1.key }) {
                if scrubbers[id]?.node !== node {
                    let environment = node.controller.environment
                    scrubbers[id] = (node, .init(environment: environment, now: node.clock.now))
                }
                guard let scrubber = scrubbers[id]?.scrubber,
                    scrubber.waitMs(node.view, now: node.clock.now) == 0
                else { continue }
                node.carryOut(scrubber.step(node.view, now: node.clock.now) { $0(node.controller) })
            }
            return try condition()
        }
    }

    /// Whether `martlet scrub start --wait` would return.
    var isDone: Bool {
        cluster.nodes.values.allSatisfy { node in
            guard let scrub = node.view.scrub else { return false }
            return scrub.status.request == "\(requests):t" && !scrub.status.isRequestPending
                && scrub.comparisons?.status.isComparing == false
        }
    }

    func scrub() throws {
        try request()
        try run { isDone }
    }

    func verdict(_ node: Int32) -> ComparisonVerdict? {
        cluster[node].view.scrub?.comparisons?.status.findings.sorted.first
    }

    var isClean: Bool { cluster.nodes.keys.allSatisfy { verdict($0) == nil } }

    func logged(_ text: String) -> Bool {
        cluster.nodes.keys.contains { topic.hasReported(text, on: $0) }
    }

    /// Returns the bytes of the `.log` files of a replica, or of one of its subdirectories.
    func contents(_ node: Int32, in subdirectory: String = "") throws -> [UInt8] {
        let files = cluster[node].fileSystem
        let directory = "/data/t-0" + subdirectory
        return try files.list(directory).filter { $0.hasSuffix(".log") }
            .flatMap { try files.readFile("\(directory)/\($0)", limit: 1 << 20) ?? [] }
    }
}

private func data(_ offset: Int64, _ key: String, _ value: String?, transaction: Int64? = nil)
    throws -> [UInt8]
{
    var options = RecordBatchBuilder.Options(
        baseOffset: Offset(offset), partitionLeaderEpoch: LeaderEpoch(0))
    if let transaction {
        options.producerID = ProducerID(transaction)
        options.isTransactional = true
        options.producerEpoch = 0
        options.baseSequence = Int32(offset)
    }
    return try TestRecords.batch([(key, value)], options)
}

private func marker(_ offset: Int64, commits: Bool) throws -> [UInt8] {
    try TransactionMarker(isCommit: commits, coordinatorEpoch: 0).batch(
        producerID: ProducerID(7), producerEpoch: 0, timestamp: VirtualClock.startMs,
        baseOffset: Offset(offset), partitionLeaderEpoch: LeaderEpoch(0))
}

/// Returns 300 batches that all have the same key, of which one may have another value.
private func denseLog(changing changed: Int64? = nil) throws -> [[UInt8]] {
    try (0..<300).map { try data($0, "k", $0 == changed ? "wrong" : "right") }
}

/// Tests the comparison of replicas in a cluster.
@Suite struct ComparedReplicasTests {
    @Test func equalReplicasAreComparedOnceAndWithoutTheirRecords() throws {
        let test = try ComparedTopic()
        for _ in 0..<4 { try test.produce("k", String(repeating: "v", count: 50_000)) }
        var steps: [ComparisonRequest.Step] = []
        test.cluster.isUnreachable = { _, request in
            let text = (request.message as? DescribeConfigsRequest)?.resources[0].configurationKeys
            if let step = text?.last.flatMap({ ComparisonRequest($0) })?.step { steps.append(step) }
            return false
        }
        try test.request()
        // A comparison counts for a request only on the brokers that know the request.
        try test.topic.run(ms: 1000)
        try test.run { test.isDone }
        #expect(test.isClean && !test.logged("compared") && !test.logged("differ"))
        #expect(steps.count { if case .digest = $0 { true } else { false } } == 2)
        #expect(try test.cluster[1].fileSystem.status("/data/martlet-scrub-findings") == nil)
    }

    @Test(arguments: [3, 2] as [Int32])
    func aBatchWithAValidCRCIsReplacedAndSetAside(wrong: Int32) throws {
        let test = try ComparedTopic()
        var logs = try [1: denseLog(), 2: denseLog(), 3: denseLog()] as [Int32: [[UInt8]]]
        logs[wrong] = try denseLog(changing: 200)
        try test.plant(logs)
        let right = try test.contents(1)
        let before = try test.contents(wrong)
        try test.scrub()
        #expect(test.logged("offsets 200-200 differ between brokers 1, \(5 - wrong) and broker"))
        #expect(test.isClean && test.logged("no longer differ") && test.topic.inSync == [1, 2, 3])
        #expect(try test.contents(wrong) == right && test.contents(5 - wrong) == right)
        let kept = try test.contents(wrong, in: "/set-aside-200")
        #expect(kept.starts(with: try data(200, "k", "wrong")) && before.suffix(kept.count) == kept)
    }

    /// Broker 3 has the first batch, but has missed the tombstone or marker at offset 1.
    @Test(arguments: ["deleted", "aborted", "frozen"])
    func aMissedTombstoneOrMarkerIsFoundAndRepaired(fault: String) throws {
        let test = try ComparedTopic(configs: ComparedTopic.compacted)
        let first = try data(0, "k", "old", transaction: fault == "deleted" ? nil : 7)
        let rest =
            switch fault {
            case "aborted": try [data(2, "next", "x", transaction: 7), marker(3, commits: true)]
            case "frozen": try [data(2, "k", "new")]
            default: try [data(2, "next", "x")]
            }
        try test.plant([1: rest, 2: rest, 3: [first] + rest])
        let name = TopicPartition(topic: "t", partition: 0)
        test.cluster[1].view.directories.recordCleaned(name, to: Offset(2), in: "/data")
        let right = try test.contents(1)
        try test.scrub()
        #expect(test.logged("offsets 0-0 differ between brokers 1, 2 and broker 3"))
        #expect(try test.isClean && test.contents(3) == right)
        #expect(try test.contents(3, in: "/set-aside-0").starts(with: first))
        let log = try test.topic.log(3)
        #expect(log.lastStableOffset(highWatermark: log.logEndOffset) == log.logEndOffset)
    }

    /// Brokers 1 and 2 have missed the tombstone at offset 1.
    @Test func aMajorityThatHasADeletedKeyDoesNotWin() throws {
        let test = try ComparedTopic(configs: ComparedTopic.compacted)
        let first = try data(0, "k", "old")
        let rest = try data(2, "next", "x")
        try test.plant([1: [first, rest], 2: [first, rest], 3: [rest]])
        let right = try test.contents(3)
        try test.scrub()
        #expect(test.verdict(3)?.firstDifference == .zero && test.verdict(3)?.outvoted == [])
        #expect(try test.contents(3) == right)
    }

    @Test func theUploadOfAnOutvotedLeaderIsReplaced() throws {
        let test = try ComparedTopic(configs: [
            "retention.ms": "-1", "internal.segment.bytes": "5000",
        ])
        try test.plant([1: denseLog(), 2: denseLog(), 3: denseLog(changing: 100)])
        try test.topic.alter(["remote.storage.enable": "true"])
        try test.run { try test.topic.log(3).uploadedEnd ?? .zero > Offset(100) }
        try test.scrub()
        try test.run { test.isClean }
        #expect(try test.topic.log(3).localStartOffset == .zero)
        let catalog = test.topic.cell(test.topic.leader)?.remote?.catalog
        #expect(catalog?.abandoned.first?.segments.first?.used.lowerBound == Offset(100))
        try test.topic.alter(["local.retention.bytes": "1"])
        // The leader applies local retention after its next upload.
        for _ in 0..<100 { try test.produce("k", "later") }
        try test.run { try test.topic.log(test.topic.leader).localStartOffset > Offset(100) }
        let values = try test.topic.fetch(from: 100).values
        #expect(values.contains("right") && !values.contains("wrong"))
    }

    /// The new replica skips the uploaded records, and has none of those that differ.
    @Test(arguments: [true, false]) func aNewReplicaDoesNotHideADifference(isKnown: Bool) throws {
        let test = try ComparedTopic(
            on: [3, 2], configs: ["retention.ms": "-1", "internal.segment.bytes": "5000"])
        try test.plant([2: denseLog(), 3: denseLog(changing: 100)])
        if isKnown { try test.scrub() }
        try test.topic.alter(["remote.storage.enable": "true"])
        try test.run { try test.topic.log(3).uploadedEnd ?? .zero > Offset(200) }
        try test.topic.reassign(to: [3, 2, 1])
        try test.topic.awaitSync(of: [1, 2, 3])
        try #require(try test.topic.log(1).localStartOffset > Offset(100))
        try test.scrub()
        #expect(test.verdict(2)?.firstDifference == Offset(100) && !test.logged("no longer"))
    }

    @Test func aLaterDifferenceDoesNotHideAnEarlierOne() throws {
        let test = try ComparedTopic(
            on: [3, 2], configs: ["retention.ms": "-1", "internal.segment.bytes": "5000"])
        try test.plant([2: denseLog(), 3: denseLog(changing: 100)])
        try test.topic.alter(["remote.storage.enable": "true"])
        try test.run { try test.topic.log(3).uploadedEnd ?? .zero > Offset(200) }
        try test.topic.reassign(to: [3, 2, 1])
        try test.topic.awaitSync(of: [1, 2, 3])
        let end = try test.topic.log(3).logEndOffset.rawValue
        try test.run { try test.topic.log(1).logEndOffset.rawValue == end }
        let right = try data(end, "k", "right")
        let wrong = try data(end, "k", "wrong")
        try test.plant([1: [right], 2: [wrong], 3: [right]])
        try test.scrub()
        #expect(test.verdict(2)?.firstDifference == Offset(100) && test.verdict(2)?.outvoted == [])
    }

    @Test func localRetentionKeepsRecordsThatDiffer() throws {
        let test = try ComparedTopic(
            on: [3, 2], configs: ["retention.ms": "-1", "internal.segment.bytes": "5000"])
        try test.plant([2: denseLog(), 3: denseLog(changing: 100)])
        try test.scrub()
        try test.topic.alter(["remote.storage.enable": "true", "local.retention.bytes": "1"])
        try test.run { try test.topic.log(3).uploadedEnd ?? .zero > Offset(200) }
        try test.topic.run(ms: 20_000)
        for node: Int32 in [2, 3] {
            #expect(try test.topic.log(node).localStartOffset <= Offset(100))
        }
    }

    @Test func aReductionToAnOutvotedReplicaWaitsForItsRepair() throws {
        let test = try ComparedTopic()
        try test.plant([1: denseLog(), 2: denseLog(), 3: denseLog(changing: 7)])
        let right = try test.contents(1)
        try test.topic.reassign(to: [3])
        try test.run { test.topic.inSync == [3] }
        #expect(try test.contents(3) == right)
    }

    @Test func aReductionWaitsWhileTheRightSideIsUnknown() throws {
        let test = try ComparedTopic(on: [2, 3])
        try test.plant([2: denseLog(), 3: denseLog(changing: 7)])
        try test.topic.reassign(to: [3])
        try test.topic.run(ms: 10_000)
        #expect(test.topic.inSync == [2, 3] && test.verdict(3)?.firstDifference == Offset(7))
        test.cluster.kill(2)
        try test.topic.awaitSync(of: [3])
        #expect(try test.cluster.ask(1, UnregisterBrokerRequest(brokerID: 2)).errorCode == 0)
        try test.run { test.cluster[1].view.image.topics["t"]?[0]?.replicas == [3] }
    }

    @Test(arguments: [false, true]) func aRemovedSideIsReportedUntilItIsDeleted(returns: Bool)
        throws
    {
        let test = try ComparedTopic(on: [3, 2])
        try test.plant([2: denseLog(), 3: denseLog(changing: 7)])
        try test.scrub()
        try test.topic.reassign(to: [3, 1])
        try test.run { test.verdict(2)?.stray?.path.hasSuffix("-stray") == true }
        let path = try #require(test.verdict(2)?.stray?.path)
        if returns {
            try test.topic.reassign(to: [3, 2])
            try test.topic.awaitSync(of: [2, 3])
        }
        try test.scrub()
        test.cluster.kill(2)
        try test.cluster.start(2)
        try test.scrub()
        #expect(test.verdict(3) == nil && test.verdict(2)?.stray?.path == path)
        #expect(test.verdict(2)?.differences.first?.offsets == [Offset(7)..<Offset(8)])
        try test.cluster[2].fileSystem.removeTree(path)
        try test.run { test.isClean }
    }

    /// Broker 2 is added, or has lost its log while it was absent.
    @Test(arguments: [true, false]) func aCopyOfOneSideDoesNotOutvoteTheOther(isAdded: Bool) throws
    {
        let test = try ComparedTopic(on: isAdded ? [3, 1] : [3, 1, 2])
        if !isAdded {
            test.cluster.kill(2)
            try test.topic.awaitSync(of: [1, 3])
            try test.cluster.disks[2]?.removeTree("/data/t-0")
        }
        try test.plant([1: denseLog(), 3: denseLog(changing: 7)])
        let right = try test.contents(1)
        try test.scrub()
        if isAdded { try test.topic.reassign(to: [3, 1, 2]) } else { try test.cluster.start(2) }
        try test.topic.awaitSync(of: [1, 2, 3])
        for _ in 0..<2 { try test.scrub() }
        let expected = ["offsets 7-7 differ between brokers 2, 3 and broker 1"]
        #expect(test.verdict(1)?.differences.map(\.text) == expected)
        #expect(try test.verdict(1)?.outvoted == [] && test.contents(1) == right)
    }

    @Test func aDifferenceWithoutAMajoritySurvivesARestartUntilAReplicaIsReplaced() throws {
        let test = try ComparedTopic(on: [2, 3])
        try test.plant([2: denseLog(), 3: denseLog(changing: 7)])
        let before = try test.contents(3)
        try test.scrub()
        let expected = ["offsets 7-7 differ between broker 2 and broker 3"]
        test.cluster.kill(3)
        test.cluster.kill(2)
        try test.cluster.start(2)
        #expect(test.verdict(2)?.differences.map(\.text) == expected)
        try test.cluster.start(3)
        try test.topic.awaitSync(of: [2, 3])
        try test.run { test.isDone && test.verdict(3)?.skipped == [] }
        #expect(
            try test.verdict(3)?.differences.map(\.text) == expected && test.contents(3) == before)
        test.cluster.kill(3)
        try test.topic.awaitSync(of: [2])
        try test.scrub()
        #expect(test.verdict(2)?.differences.map(\.text) == expected)
        try test.cluster.disks[3]?.rename("/data/t-0", to: "/wrong")
        try test.cluster.start(3)
        try test.run { test.isClean }
        #expect(try test.contents(3) == test.contents(2))
    }

    @Test func aReplicaThatTheISRNeedsKeepsItsRecordsUntilItMayLeave() throws {
        let test = try ComparedTopic()
        try test.topic.alter(["min.insync.replicas": "3"])
        try test.plant([1: denseLog(), 2: denseLog(changing: 0), 3: denseLog()])
        let before = try test.contents(2)
        try test.scrub()
        #expect(test.verdict(2)?.obstacle?.hasPrefix("it must leave the ISR") == true)
        #expect(try test.contents(2) == before && test.topic.inSync == [1, 2, 3])
        try test.topic.alter(["min.insync.replicas": "2"])
        try test.run { test.isClean }
        #expect(try test.contents(2) == test.contents(1))
    }

    @Test func aRepairWaitsForDiskSpace() throws {
        let test = try ComparedTopic()
        try test.plant([1: denseLog(), 2: denseLog(changing: 0), 3: denseLog()])
        test.cluster[2].fileSystem.setSpace(of: "/data", total: 1 << 30, usable: 15_000)
        try test.scrub()
        #expect(test.verdict(2)?.obstacle == "its log directory has no space for a second copy")
        test.cluster[2].fileSystem.setSpace(of: "/data", total: 1 << 30, usable: 1 << 29)
        try test.run { test.isClean }
    }

    @Test func anOfflineReplicaIsNamedAndComparedWhenItReturns() throws {
        let test = try ComparedTopic()
        try test.produce("k", "v")
        test.cluster.kill(2)
        try test.topic.awaitSync(of: [1, 3])
        try test.scrub()
        #expect(test.verdict(1)?.skipped == [.init(broker: BrokerID(2), reason: "it is offline")])
        try test.cluster.start(2)
        try test.run { test.isClean }
    }

    @Test func anUnreachableReplicaIsNamedAndPausesNoCleaner() throws {
        let test = try ComparedTopic(on: [3, 2])
        try test.produce("k", "v")
        test.cluster.isUnreachable = { $1.lane == .comparison }
        try test.scrub()
        #expect(test.verdict(3)?.skipped.map(\.broker) == [BrokerID(2)])
        #expect(test.topic.cell(2)?.holds.pausesCleaner == false)
        test.cluster.isUnreachable = { _, _ in false }
        try test.run { test.isClean }
    }

    @Test func damageIsRepairedBeforeTheComparison() throws {
        let test = try ComparedTopic()
        try test.plant([1: denseLog(), 2: denseLog(), 3: denseLog()])
        let file = try test.cluster[2].fileSystem.open(
            "/data/t-0/00000000000000000000.log", .readWrite)
        let bytes: [UInt8] = [0xFF]
        try file.write(bytes.span.bytes, at: 70)
        try test.scrub()
        #expect(test.isClean && test.logged("repaired the segment") && !test.logged("differ"))
    }

    @Test(arguments: ["compact", "delete"])
    func differentlyCompactedReplicasAreEqual(policy: String) throws {
        let test = try ComparedTopic(configs: ComparedTopic.compacted)
        for round in 0..<3 {
            for key in "kakbkckdke" { try test.produce("\(key)", key == "a" ? nil : "\(round)") }
            try test.topic.run(ms: 600)
            test.clean(3)
            if round == 0 { test.clean(2) }
        }
        #expect(try Set([1, 2, 3].map { try test.contents($0).count }).count == 3)
        try test.topic.alter(["cleanup.policy": policy])
        try test.scrub()
        #expect(test.isClean && !test.logged("differ"))
    }

    /// The lowest rate makes each comparison last while the logs change.
    @Test(arguments: 1...2) func healthyOperationsCauseNoFinding(seed: Int) throws {
        let test = try ComparedTopic(
            configs: ComparedTopic.compacted.merging(["cleanup.policy": "compact,delete"]) { $1 })
        try test.set("bytes.per.second", to: "65536")
        var random = SplitMix64(seed: UInt64(seed))
        for step in 0..<120 {
            if step % 20 == 10 { try test.request() }
            try test.produce("\(random.next() % 9)", random.next() % 4 == 0 ? nil : "\(step)")
            switch random.next() % 12 {
            case 0...3: test.clean(Int32.random(in: 1...3, using: &random))
            case 4:
                let partition = DeleteRecordsRequest.DeleteRecordsPartition(offset: Int64(step / 3))
                _ = try test.cluster.ask(
                    test.topic.leader,
                    DeleteRecordsRequest(topics: [.init(name: "t", partitions: [partition])]))
            case 5: try test.topic.reassign(to: [1, 2, 3].shuffled(using: &random))
            default: break
            }
            let end = test.cluster.clock.now.monotonicMs + 50
            try test.run { test.cluster.clock.now.monotonicMs >= end }
        }
        try test.run { test.isDone }
        #expect(test.isClean && !test.logged("differ"))
    }

    @Test(arguments: [false, true]) func aSlowComparisonEndsUnlessItsRequestIsDeleted(deletes: Bool)
        throws
    {
        let test = try ComparedTopic(on: [2, 3])
        try test.plant([2: denseLog(), 3: denseLog(changing: 299)])
        let cell = try #require(test.topic.cell(2))
        try test.set("bytes.per.second", to: "2048")
        try test.request()
        try test.run { cell.holds.isCompared }
        if deletes { try test.set("request", to: nil) }
        try test.run {
            test.cluster[2].view.scrub?.comparisons?.status.isComparing == false
                && !cell.holds.isCompared
        }
        #expect(test.isClean == deletes)
    }

    @Test func aSessionPausesTheCleanerUntilItsCoordinatorIsSilent() throws {
        let test = try ComparedTopic()
        let cell = try #require(test.topic.cell(2))
        let partition = ComparedPartition(name: cell.topicPartition, topicID: cell.topicID)
        func prepare(session: UInt64) throws -> ComparisonReply? {
            let step = ComparisonRequest(partition: partition, session: session, step: .prepare)
            let response = try test.cluster.ask(2, Self.request(step.text, to: 2))
            return response.results.first?.configs.first?.value.flatMap { ComparisonReply($0) }
        }
        _ = try prepare(session: 1)
        #expect(try prepare(session: 2) == .busy && cell.holds.pausesCleaner)
        try test.run { !cell.holds.pausesCleaner }
        #expect(try prepare(session: 2) != .busy)
    }

    private static func request(_ text: String, to broker: Int32) -> DescribeConfigsRequest {
        DescribeConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "\(broker)",
                configurationKeys: StatusKey.comparison.keys([text]))
        ])
    }

    @Test func requestsNeedClusterActionAndAreHarmlessToOtherPrograms() throws {
        var access = Authorizer.Settings()
        access.allowsWithoutRules = true
        let node = try TestNode(authorization: access)
        let name = TopicPartition(topic: "t", partition: 0)
        let text = ComparisonRequest(
            partition: .init(name: name, topicID: .init(high: 5, low: 6)), session: 1,
            step: .prepare
        ).text
        func error(_ text: String, to broker: Int32 = 1) throws -> KafkaError? {
            let response = try node.connect().call(Self.request(text, to: broker))
            return KafkaError(rawValue: response.results[0].errorCode)
        }
        #expect(try error(text) == KafkaError.none)
        #expect(try error("{}") == .invalidRequest && error(text, to: 2) == .invalidRequest)
        // This is the response of a broker that does not know the key.
        let plain = try node.view.controller.describeConfigs(Self.request(text, to: 1))
            .encoded(version: 4)
        #expect(
            ComparisonReply(.answered(version: 4, body: plain))
                == .failed(reason: ComparisonVerdict.Skipped.unsupported))
        // DESCRIBE_CONFIGS is not enough.
        let rules = CreateAclsRequest(creations: [
            .init(
                resourceType: 4, resourceName: "kafka-cluster", resourcePatternType: 3,
                principal: "User:*", host: "*", operation: 10, permissionType: 3)
        ])
        _ = try node.connect().call(rules)
        #expect(try error(text) == .clusterAuthorizationFailed)
    }
}
