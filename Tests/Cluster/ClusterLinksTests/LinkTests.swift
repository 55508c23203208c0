import KafkaProtocol
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterController
@testable import ClusterLinks
@testable import LogStorage

@Suite struct LinkTests {
    /// Returns a broker that has copied five records of leader epoch 40.
    private func copied(nextProducerID: Int64 = 0) throws -> LinkedBroker {
        let broker = try LinkedBroker(nextProducerID: nextProducerID)
        broker.source.epoch = 40
        try broker.source.append(5)
        broker.run(ms: 3000)
        return broker
    }

    @Test func copiesOffsetsEpochsAndConfigs() throws {
        let broker = try copied()
        let image = broker.controller.image
        let log = try #require(broker.replica?.log)
        #expect(log.logEndOffset == Offset(5) && log.latestEpoch == LeaderEpoch(40))
        #expect(image.topics[broker.source.topicID]?[0]?.leaderEpoch == 140)
        #expect(image.configs[.topic("orders")]["retention.ms"] == "77")
        #expect(image.nextProducerID >= 2 << 40 && broker.published.partitions.map(\.lag) == [0])
        broker.source.start = 3
        broker.run(ms: 1000)
        #expect(log.logStartOffset == Offset(3))
    }

    @Test(arguments: [("earliest", Int64(2)), ("latest", 5)])
    func startsAtThePosition(start: String, expected: Int64) throws {
        let broker = try LinkedBroker(["start": start])
        try broker.source.append(5)
        broker.source.start = 2
        broker.run(ms: 3000)
        try broker.source.append(1)
        broker.run(ms: 1000)
        #expect(
            broker.published.partitions.map { [$0.logStartOffset, $0.highWatermark] } == [
                [expected, 6]
            ])
    }

    @Test func recordsBeforeAStartInsideABatchStayHidden() throws {
        let broker = try LinkedBroker(["retention": "own"])
        try broker.source.appendBatch(of: 5)
        broker.source.start = 2
        broker.run(ms: 3000)
        let status = try #require(broker.published.partitions.first)
        #expect(status.logStartOffset == 2 && status.highWatermark == 5 && status.problem == nil)
    }

    @Test func aTransactionWithoutRecordsInTheCopyHoldsNothingBack() throws {
        let broker = try copied()
        try broker.source.append(1, producer: 9)
        try broker.source.append(2)
        broker.run(ms: 1000)
        let replica = try #require(broker.replica)
        replica.log.config.access = .copy(link: "east", isPromoting: false)
        #expect(replica.visibleEnd(readCommitted: true) == Offset(5))
        replica.log.raiseStart(to: Offset(6))
        #expect(replica.visibleEnd(readCommitted: true) == Offset(8))
    }

    @Test func promotionWaitsForTheSourceToStandStill() throws {
        let broker = try copied()
        #expect(broker.command(.delete) == .invalidRequest && broker.command(.promote) == .none)
        for _ in 0..<5 {
            try broker.source.append(1)
            broker.run(ms: 2000)
        }
        #expect(broker.state?.phase == .draining)
        broker.run(ms: 8000)
        #expect(broker.state?.phase == .promoted && broker.state?.isForced == false)
        #expect(broker.report?.uncopied == [.init(partition: 0, start: 10, end: 10, broker: 1)])
        broker.run(ms: 6000)
        try broker.source.append(1)
        broker.run(ms: 6000)
        #expect(broker.published.findings.map(\.kind) == [.sourceWritten])
        #expect(broker.command(.delete) == .none && !broker.controller.image.hasLinks)
    }

    @Test func failoverSurvivesACrashInEachPhase() throws {
        let broker = try copied(nextProducerID: 1000)
        try broker.source.append(1, producer: 9)
        broker.run(ms: 1000)
        broker.source.isDown = true
        var phases: [LinkedTopic.Phase?] = []
        for _ in 0..<400 {
            #expect(broker.command(.failover) == .none)
            if phases.last != broker.state?.phase {
                phases.append(broker.state?.phase)
                broker.restartAgent()
            }
            if broker.state?.phase == .promoted { break }
            broker.run(ms: 5)
        }
        #expect(phases == [.stopping, .sealing, .finishing, .promoted])
        #expect(broker.report?.aborted == [.init(partition: 0, producerID: 9, firstOffset: 5)])
        let log = try #require(broker.replica?.log)
        #expect(log.lastStableOffset(highWatermark: log.logEndOffset) == Offset(8))
        #expect(
            log.producer(ProducerID(9))?.producerEpoch == -1 && log.latestEpoch.rawValue == 1140)
    }

    @Test(arguments: [LinkFinding.Kind.diverged, .expired, .compacted, .recreated, .clusterChanged])
    func stopsWithoutLosingTheCopy(cause: LinkFinding.Kind) throws {
        let broker = try copied()
        switch cause {
        case .diverged: broker.source.truncate(to: 3)
        case .expired:
            broker.source.start = 7
            broker.source.end = 7
        case .compacted:
            broker.source.end = 7
            broker.source.isCompacted = true
            broker.replica?.log.config.compact = true
            broker.replica?.log.config.deleteRetentionMs = 0
        case .recreated:
            broker.source.topicID.low = 8
            broker.source.epoch = 0
        default:
            broker.source.clusterID = "other"
            broker.source.epoch = 0
        }
        try broker.source.append(4)
        broker.run(ms: 5000)
        let log = try #require(broker.replica?.log)
        #expect(
            broker.problem == cause && log.logStartOffset == .zero && log.logEndOffset == Offset(5))
        guard [.diverged, .expired, .compacted].contains(cause) else { return }
        log.config.deleteRetentionMs = 60_000
        #expect(
            broker.command(cause == .compacted ? .recopy : .truncate, topics: ["orders"]) == .none)
        broker.run(ms: 8000)
        #expect(broker.problem == nil && log.logEndOffset.rawValue == broker.source.end)
        #expect(
            broker.report?.setAside.map { [$0.start, $0.end] } == [[cause == .diverged ? 3 : 0, 5]])
    }

    @Test func aRecopyForgetsTheSourcesEarlierTombstoneLifetime() throws {
        let broker = try copied()
        broker.source.isDown = true
        broker.run(ms: 3000)
        broker.source.configs = ["cleanup.policy": "compact", "delete.retention.ms": "1"]
        broker.source.end = 7
        try broker.source.append(4)
        broker.source.isDown = false
        broker.run(ms: 20_000)
        #expect(broker.problem == .compacted)
        broker.source.configs["delete.retention.ms"] = "60000"
        #expect(broker.command(.recopy, topics: ["orders"]) == .none)
        broker.run(ms: 8000)
        #expect(broker.problem == nil && broker.replica?.log.logEndOffset == Offset(11))
    }

    /// The log has the offsets 0 to 9, of which those below 4 are only in the remote store.
    @Test(arguments: [(Int64(0), Int64(4), true), (0, 3, false), (12, 12, false)])
    func cutsOnlyLocalRecords(sourceStart: Int64, sourceEnd: Int64, isCut: Bool) {
        let alignment = LogAlignment(
            partition: .init(topic: "orders", partition: 0), local: .zero..<Offset(10),
            sharedEnd: Offset(10), sourceStart: Offset(sourceStart), sourceEnd: Offset(sourceEnd),
            permission: .truncate, localStart: Offset(4))
        guard case .stop(let cause) = alignment.action else {
            return #expect(isCut && alignment.action == .cut(.truncate(Offset(4))))
        }
        #expect(!isCut && cause.message.contains("to 3 are only in the remote store"))
    }

    @Test func doesNotRecopyATieredTopic() throws {
        let broker = try copied()
        try broker.controller.image.replay([
            .configRecord(ConfigRecord(.topic("orders"), "remote.storage.enable", "true"))
        ])
        #expect(broker.command(.recopy, topics: ["orders"]) == .invalidRequest)
        #expect(broker.state?.phase == .copying)
    }

    @Test func anImmediateFailoverPassesTheSourcesEpoch() throws {
        let broker = try LinkedBroker()
        broker.source.epoch = 5000
        for _ in 0..<3000 where broker.state == nil { broker.run(ms: 1) }
        broker.source.isDown = true
        #expect(broker.command(.failover) == .none)
        broker.run(ms: 5000)
        #expect(broker.state?.phase == .promoted)
        #expect(broker.controller.image.topics["orders"]?[0]?.leaderEpoch == 6000)
    }

    @Test func aFailoverReleasesALocalTopicWhoseCopyHasNotBegun() throws {
        let broker = try LinkedBroker(storesVerdicts: true)
        broker.run(ms: 5000)
        var state = try #require(broker.state)
        state.phase = .aligning
        state.alignment = .requireEmpty
        try broker.controller.image.replay([
            .configRecord(ConfigRecord(.topic("orders"), "martlet.link.state", state.json))
        ])
        #expect(broker.command(.failover) == .none && broker.state == nil)
        #expect(broker.configured.links["east"]?.verdict.settled.items == [.topic("orders")])
    }

    @Test(arguments: [Int32(1), 2])
    func aFailoverMarksItsEndIfAReplicaIsAbsent(replicas: Int32) throws {
        let broker = try copied()
        broker.replicas = (1...replicas).map { BrokerID($0) }
        #expect(broker.command(.failover) == .none)
        for _ in 0..<3000 where broker.report == nil { broker.run(ms: 1) }
        let replica = try #require(broker.replica)
        #expect(replica.highWatermark == Offset(replicas == 1 ? 5 : 6))
        broker.run(ms: 5000)
        #expect(broker.state?.phase == .promoted && broker.report?.uncopied.map(\.start) == [5])
        #expect(replica.log.logEndOffset == Offset(replicas == 1 ? 5 : 6))
        #expect(replica.lastRecordEpoch == LeaderEpoch(replicas == 1 ? 40 : 1140))
    }

    @Test func aCutWaitsForAnAbsentReplica() throws {
        let broker = try copied()
        broker.replicas = [BrokerID(1), BrokerID(2)]
        broker.source.truncate(to: 3)
        #expect(broker.command(.truncate, topics: ["orders"]) == .none)
        broker.run(ms: 5000)
        #expect(broker.state?.phase == .aligning && broker.replica?.highWatermark == Offset(3))
        #expect(broker.published.findings.contains { $0.message.contains("reassign") })
    }

    @Test func aDelayedResponseVouchesOnlyForTheTimeOfItsRequest() throws {
        let broker = try copied()
        let requestedMs = broker.now.wallMs
        broker.latencyMs = 10_000
        broker.run(ms: 10_700)
        let status = try #require(broker.published.partitions.first)
        #expect(status.contactMs ?? 0 >= requestedMs + 10_000)
        #expect(requestedMs...requestedMs + 80 ~= status.syncedMs ?? 0)
    }

    @Test func anAlignedPartitionIgnoresALateRoutingProblem() throws {
        let broker = try copied()
        var state = try #require(broker.state)
        state.phase = .aligning
        state.alignment = .truncate
        state.alignedPartitions = [1]
        let leader = LocalLeader(
            partition: .init(topic: "orders", partition: 0), topicID: broker.source.topicID,
            epoch: LeaderEpoch(140))
        let context = LinkContext(try #require(broker.configured.links["east"]), host: broker)
        let partition = CopiedPartition(leader, state, context)
        partition.route(to: .failure(LinkFinding(.unavailable, "", "It has no leader.")))
        let status = try #require(partition.maintain())
        #expect(status.isSettled && status.problem == nil)
    }

    @Test func aReversalReportsOpenTransactions() throws {
        let broker = try copied()
        try broker.source.append(1, producer: 9)
        broker.run(ms: 1000)
        var state = try #require(broker.state)
        state.sharedPartitions = 1
        try broker.controller.image.replay([
            .configRecord(ConfigRecord(.topic("orders"), "martlet.link.state", state.json))
        ])
        broker.source.truncate(to: 5)
        #expect(broker.command(.truncate, topics: ["orders"]) == .none)
        broker.run(ms: 8000)
        #expect(broker.state?.phase == .copying && broker.report?.setAside.map(\.start) == [5])
        #expect(broker.report?.aborted == [.init(partition: 0, producerID: 9, firstOffset: 5)])
    }

    @Test func invalidStoredSettingsAreReportedAndCanBeCorrected() throws {
        let broker = try copied()
        try broker.controller.image.replay([
            .configRecord(ConfigRecord(.allBrokers, "martlet.link.east.acls", "newer"))
        ])
        #expect(broker.configured.unreadable["east"]?.message.contains("newer") == true)
        #expect(broker.command(.create, ["bootstrap.servers": "other:1"]) == .duplicateResource)
        #expect(broker.command(.delete) == .invalidConfig)
        #expect(broker.command(.failover, ["acls": "none"]) == .none)
        broker.run(ms: 5000)
        #expect(broker.configured.unreadable.isEmpty && broker.state?.phase == .promoted)
    }

    @Test func rejectsSecretsStaleStepsAndOtherWriters() throws {
        let broker = try copied()
        let controller = broker.controller
        #expect(broker.command(.cancel, ["ssl.key.password": "secret"]) == .invalidConfig)
        #expect(broker.command(.cancel, ["ssl.key.password": "${file:/a:b}"]) == .none)
        #expect(broker.command(.create, ["bootstrap.servers": "other:1"]) == .duplicateResource)
        let topic = try #require(controller.image.topics["orders"])
        let step = LinkStep((topic, try #require(broker.state)), to: .promoted)
        let response = broker.decide(
            LinkStep.request([step], of: try #require(broker.configured.links["east"])))
        #expect(response.responses.map(\.errorCode) == [KafkaError.invalidUpdateVersion.rawValue])
        let wipe = AlterConfigsRequest(resources: [.init(resourceType: 2, resourceName: "orders")])
        var image = controller.image
        try image.replay(controller.alterConfigs(wipe).records)
        #expect(image.isLinked("orders") && controller.linkObstacle(toNodeWith: []) != nil)
    }
}
