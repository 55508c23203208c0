import KafkaProtocol
import KafkaRecords
import KafkaSecurity
import KafkaWire
import LogStorage
import NodeStatus
import RemoteLog
import Testing

@testable import BrokerCore
@testable import TieredStorage

/// Tests the recovery points of a single node.
@Suite struct RecoveryPointTests {
    private static let everyTenSeconds = ["martlet.remote.upload.interval.ms": "10000"]
    private static let onRequest = ["martlet.remote.recovery.point.interval.ms": "0"]
    private static let compacted = ["cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"]

    @Test func backupCoversWhatPrecededIt() throws {
        let test = try UploadingNode()
        try test.produce(2)
        test.stores.holds = { $0.writes(".log") }
        _ = try test.status("first")
        test.run(seconds: 3)
        let waiting = try test.status("first")
        #expect(
            !waiting.isBackedUp && waiting.pendingPartitions == 1 && waiting.pendingBytes > 1200)
        #expect(try test.stores.recoveryPoints().isEmpty)
        let described = try test.node.connect().describeBroker(StatusKey.backup.keys(["first"]))
        #expect(described.configs.last?.value == "t-0")
        // The round in progress does not serve a later request.
        try test.produce(1)
        _ = try test.status("second")
        test.releaseUploads()
        try test.backUp("second")
        let ends = try test.stores.recoveryPoints().map { $0.topics[test.topicID]?[0].offsets }
        #expect(ends == [Offset(0)..<Offset(2), Offset(0)..<Offset(3)])
        #expect(try test.status("first").isBackedUp && test.uploaded == 0..<3)
    }

    @Test func idleClusterWritesNothing() throws {
        let test = try UploadingNode(Self.everyTenSeconds)
        try test.produce(1)
        test.run(seconds: 15)
        test.stores.requests = []
        test.run(seconds: 40)
        #expect(!test.stores.requests.contains { $0.writes("") })
        let status = try test.status()
        #expect(status.hasPoint && status.ageMs <= 10_000 && status.intervalMs == 10_000)
        #expect(try test.stores.pointEnd(of: "t") == 1)
    }

    @Test func intervalZeroTakesPointsOnlyOnRequest() throws {
        let test = try UploadingNode(
            Self.everyTenSeconds, broker: ["martlet.remote.recovery.point.interval.ms": "0"])
        test.run(seconds: 20)
        #expect(try !test.status().hasPoint)
        try test.backUp()
        #expect(try test.stores.pointEnd(of: "t") == 0)
    }

    @Test func restartsDoNotPostponePoints() throws {
        let test = try UploadingNode(Self.everyTenSeconds)
        for _ in 0..<6 {
            try test.node.connect().produce(["x"], to: "t")
            test.run(seconds: 4)
            try test.kill()
        }
        #expect(try test.stores.pointEnd(of: "t") == 6 && test.uploaded == 0..<6)
    }

    @Test func ageRisesWhileUploadsFail() throws {
        let test = try UploadingNode(Self.everyTenSeconds)
        try test.backUp()
        test.stores.fails = { $0.writes(".log") ? TestStores.down : nil }
        try test.produce(1)
        test.run(seconds: 75)
        #expect(try test.status().problem?.contains("t-0 cannot be uploaded") == true)
        #expect(test.hasReported("cannot take a recovery point"))
        try test.kill()
        test.run(seconds: 5)
        #expect(try test.status().ageMs >= 80_000)
        test.stores.fails = { _ in nil }
        test.run(seconds: 12)
        #expect(try test.status().ageMs <= 10_000 && test.stores.pointEnd(of: "t") == 1)
    }

    @Test func onlyARequestOverridesTheCopyLag() throws {
        let test = try UploadingNode(
            ["remote.copy.lag.ms": "600000", "local.retention.bytes": "-2"],
            broker: Self.everyTenSeconds)
        try test.produce(2)
        test.run(seconds: 15)
        #expect(try test.stores.recoveryPoints().map(\.topics) == [[:]] && test.uploaded.isEmpty)
        try test.backUp()
        #expect(try test.stores.pointEnd(of: "t") == 2)
    }

    @Test func schemasDoNotWaitForAPoint() throws {
        let test = try UploadingNode()
        let id = try test.node.connect().createTopic("_schemas")
        try test.node.connect().produce(["schema"], to: "_schemas")
        test.run(seconds: 5)
        #expect(try test.stores.catalog(id)?.endOffset == Offset(1))
    }

    @Test func earlyPointsAreRateLimited() throws {
        let test = try UploadingNode(["martlet.remote.upload.interval.ms": "80000"])
        for _ in 0..<2 {
            try test.produce(1)
            test.node.onTiering { $0.points.hasten() }
            test.run(seconds: 5)
            #expect(try test.stores.pointEnd(of: "t") == 1)
        }
        test.run(seconds: 15)
        #expect(try test.stores.pointEnd(of: "t") == 2)
    }

    // MARK: Transactions

    @Test(arguments: [false, true]) func openTransactionIsUploadedButNotServed(commits: Bool) throws
    {
        let test = try UploadingNode()
        try test.produce(1)
        var end = try test.openTransaction()
        try test.produce(3)
        test.run(seconds: 3)
        #expect(try test.uploaded == 0..<1 && test.gauges?.copyDueSinceMs != nil)
        try test.backUp()
        test.node.uploadAndTrim()
        #expect(try test.stores.pointEnd(of: "t") == 5)
        #expect(try test.starts == [0, 4])
        try test.kill()
        test.run(seconds: 3)
        #expect(try test.readCommitted(from: 0).offsets == [0])
        #expect(try test.readCommitted(from: 1).offsets.isEmpty)
        end.committed = commits
        try #require(try test.node.connect().call(end).errorCode == 0)
        let read = try test.readCommitted(from: 1)
        #expect(read.offsets.first == 1 && read.aborted == (commits ? [] : [1]))
    }

    @Test(arguments: [1, 3]) func commitWaitsBrieflyForTheCapture(seconds: Int64) throws {
        let test = try UploadingNode()
        var end = try test.openTransaction()
        end.committed = true
        test.run(seconds: 2)
        #expect(try test.step(.prepare) == nil && test.step(.hold) == nil)
        let producer = test.node.connect()
        try producer.send(end, version: 5)
        test.run(seconds: seconds)
        #expect(try test.cell.locked { $0.log.logEndOffset.rawValue } == (seconds == 1 ? 1 : 2))
        let error = seconds == 1 ? nil : "a transaction was committed during the capture"
        #expect(try test.step(.release) == error)
        test.node.advance(ms: 5)
        #expect(try producer.receive(EndTxnResponse.self, version: 5)?.message.errorCode == 0)
    }

    // MARK: Compacted and purged logs

    @Test(arguments: [false, true]) func pointKeepsTheValuesOfItsMoment(restarts: Bool) throws {
        let test = try UploadingNode(Self.compacted)
        try test.produce(keys: ["a", "b"])
        test.stores.holds = { $0.writes(".log") }
        _ = try test.status("first")
        test.run(seconds: 2)
        try test.produce(keys: ["a", "b", "c"])
        test.clean()
        test.releaseUploads()
        try test.backUp("first")
        // A restart takes another point, which leaves this one as the previous.
        let pinned = try test.pinnedCatalog(of: "t")
        if restarts { try test.kill() }
        test.clean()
        test.run(seconds: 15)
        #expect(try test.offsets(in: test.catalog).first == 2)
        #expect(try test.offsets(in: pinned).starts(with: [0, 1]))
        // Two later points release the objects.
        try test.backUp("second")
        try test.node.connect().createTopic("other")
        try test.backUp("third")
        test.run(seconds: 5)
        try test.stores.expectNoOrphans(test.topicID)
    }

    /// An old copy of the store serves only the listing of the pins, or the read of their catalog.
    @Test(arguments: [false, true]) func briefWrongMountSparesThePoint(isListing: Bool) throws {
        let test = try UploadingNode(Self.compacted, broker: Self.onRequest)
        test.run(seconds: 2)
        let copy = test.stores.objects
        try test.produce(keys: ["a", "b"])
        try test.backUp("first")
        test.run(seconds: 15)
        let pinned = try test.pinnedCatalog(of: "t")
        test.stores.holds = { request in
            switch request {
            case .list(ClusterObjects.prefix): isListing
            case .get(pinned.layout.catalogKey(pinned.version), _): !isListing
            default: false
            }
        }
        // The end of a round makes the node list the pins again.
        #expect(try test.step(.prepare) == nil && test.step(.end) == nil)
        try test.produce(keys: ["a", "b", "c"])
        test.clean()
        test.run(seconds: 15)
        try #require(try test.offsets(in: test.catalog).first == 2 && !test.stores.held.isEmpty)
        let current = test.stores.objects
        test.stores.objects = copy
        test.releaseUploads()
        test.stores.objects = current
        test.run(seconds: 15)
        #expect(try test.offsets(in: test.pinnedCatalog(of: "t")).starts(with: [0, 1]))
        try expectRelease(test)
    }

    /// The node starts twice before the newest point, or any, has been copied.
    @Test(arguments: [false, true]) func halfCopiedStoreKeepsPinnedObjects(hasOlderPoint: Bool)
        throws
    {
        let test = try UploadingNode(Self.compacted, broker: Self.onRequest)
        try test.produce(keys: ["a"])
        try test.backUp("older")
        let arrived = hasOlderPoint ? Set(test.stores.objects.keys) : []
        try test.produce(keys: ["b", "c"])
        try test.backUp("first")
        let late = test.stores.objects.filter {
            $0.key.hasPrefix(ClusterObjects.Point.prefix) && !arrived.contains($0.key)
        }
        for key in late.keys { test.stores.objects[key] = nil }
        for _ in 0..<2 {
            try test.kill()
            try test.produce(keys: ["a", "b", "c", "d"])
            test.clean()
            test.run(seconds: 15)
        }
        try #require(try test.offsets(in: test.catalog).first ?? 0 > 2)
        test.stores.objects.merge(late) { $1 }
        #expect(try test.offsets(in: test.pinnedCatalog(of: "t")) == [0, 1, 2])
        try expectRelease(test)
    }

    @Test func leaderDeletesItsOwnUploadsWithoutAPoint() throws {
        let test = try UploadingNode(Self.compacted, broker: Self.onRequest)
        try test.backUp("first")
        try test.produce(keys: ["a", "b", "c"])
        test.run(seconds: 3)
        let inherited = test.stores.keys(endingIn: ".log")
        try test.kill()
        for _ in 0..<4 {
            try test.produce(keys: ["a", "b", "c"])
            test.clean()
            test.run(seconds: 10)
        }
        let current = try test.catalog.segments.map(\.logKey)
        #expect(Set(test.stores.keys(endingIn: ".log")) == Set(inherited + current))
    }

    @Test func pointFromBeforeTieringWasDisabledPinsNothing() throws {
        let test = try UploadingNode(Self.compacted, broker: Self.onRequest)
        try test.produce(keys: ["a", "b"])
        try test.backUp("first")
        try test.alter(["remote.storage.enable": "false", "remote.log.delete.on.disable": "true"])
        test.run(seconds: 10)
        try test.alter(["remote.storage.enable": "true"])
        for _ in 0..<2 {
            try test.produce(keys: ["a", "b", "c"])
            test.clean()
            test.run(seconds: 10)
        }
        try test.stores.expectNoOrphans(test.topicID)
    }

    /// The write of a point fails, and takes effect after a restart, compaction and a long time.
    @Test func latePointIsComplete() throws {
        let (test, write) = try failWrite(ofPins: false)
        try test.kill()
        try test.produce(keys: ["a", "b", "c"])
        test.clean()
        test.run(seconds: 120)
        #expect(try test.offsets(in: test.catalog).first == 2)
        _ = test.stores.perform(write)
        #expect(try test.offsets(in: test.pinnedCatalog(of: "t")).starts(with: [0, 1]))
        try expectRelease(test)
    }

    @Test func latePinsAreNotAPoint() throws {
        let (test, write) = try failWrite(ofPins: true)
        try test.produce(keys: ["a", "b", "c"])
        test.clean()
        test.run(seconds: 15)
        try test.stores.expectNoOrphans(test.topicID)
        _ = test.stores.perform(write)
        #expect(try test.stores.recoveryPoints().isEmpty)
        try expectRelease(test)
    }

    /// The broker has not learned that it was replaced, so only the store shows the later leader.
    @Test func deposedLeaderYieldsNoPoint() throws {
        let test = try UploadingNode(Self.compacted, broker: Self.onRequest)
        try test.produce(keys: ["a", "b"])
        test.stores.holds = { $0.writes(".pins") }
        _ = try test.status("first")
        test.run(seconds: 3)
        let later = WriterID(generation: 0, epoch: LeaderEpoch(9))
        let key = BucketLayout(topicID: test.topicID, partition: 0).claimKey(later)
        _ = test.stores.perform(.put(key, [.bytes(ClusterObjects.marker)]))
        test.releaseUploads()
        test.run(seconds: 5)
        #expect(try test.stores.recoveryPoints().isEmpty && !test.status("first").isBackedUp)
        #expect(test.stores.objects.keys.contains { $0.hasSuffix(".pins") })
    }

    /// Returns a node on which these writes keep failing, and the first of them.
    private func failWrite(ofPins: Bool) throws -> (UploadingNode, StoreRequest) {
        let test = try UploadingNode(Self.compacted, broker: Self.onRequest)
        try test.produce(keys: ["a", "b"])
        test.run(seconds: 2)
        let matches = { (request: StoreRequest) in
            request.writes(ClusterObjects.Point.prefix) && request.writes(".pins") == ofPins
        }
        test.stores.requests = []
        test.stores.fails = { matches($0) ? TestStores.down : nil }
        _ = try test.status("first")
        test.run(seconds: 3)
        return (test, try #require(test.stores.requests.first(where: matches)))
    }

    /// Expects that two later points remove all earlier pins, and the objects that those kept.
    private func expectRelease(_ test: UploadingNode) throws {
        test.stores.fails = { _ in nil }
        try test.backUp("second")
        try test.node.connect().createTopic("other")
        try test.backUp("third")
        test.run(seconds: 15)
        #expect(test.stores.objects.keys.count { $0.hasSuffix(".pins") } == 2)
        try test.stores.expectNoOrphans(test.topicID)
    }

    /// A restore aborts the transaction, and then needs the value that it has replaced.
    @Test func pointKeepsAValueThatALaterCommitReplaces() throws {
        let test = try UploadingNode(Self.compacted)
        try test.produce(keys: ["a"])
        var end = try test.openTransaction(key: "a")
        test.stores.holds = { $0.writes(".log") }
        _ = try test.status("first")
        test.run(seconds: 3)
        end.committed = true
        try #require(try test.node.connect().call(end).errorCode == 0)
        test.run(seconds: 1)
        test.clean()
        test.releaseUploads()
        try test.backUp("first")
        #expect(try test.stores.pointEnd(of: "t") == 2)
        #expect(try test.offsets(in: test.pinnedCatalog(of: "t")).starts(with: [0, 1]))
    }

    @Test func purgeWaitsForTheUploadAndSparesThePoint() throws {
        let test = try UploadingNode()
        let client = test.node.connect()
        let topic = "app-repartition"
        let id = try client.createTieredTopic(topic)
        try client.produceSegments(2, to: topic)
        func purge() throws -> KafkaError? {
            let request = DeleteRecordsRequest(
                topics: [.init(name: topic, partitions: [.init(partitionIndex: 0, offset: 2)])],
                timeoutMs: 1000)
            return KafkaError(rawValue: try client.call(request).topics[0].partitions[0].errorCode)
        }
        test.stores.holds = { $0.writes(".log") }
        _ = try test.status("first")
        test.run(seconds: 2)
        #expect(try purge() == .operationNotAttempted)
        test.releaseUploads()
        try test.backUp("first")
        #expect(try purge() == KafkaError.none)
        test.run(seconds: 15)
        #expect(try test.stores.catalog(id)?.segments == [])
        #expect(try test.offsets(in: test.pinnedCatalog(of: topic)) == [0, 1])
    }

    @Test func lostCoordinatorDoesNotStopTheCleaner() throws {
        let test = try UploadingNode(Self.compacted)
        test.run(seconds: 2)
        #expect(try test.step(.prepare) == nil)
        #expect(try test.step(.capture, PointScope.Stage.compacted.rawValue) == nil)
        try test.produce(keys: ["a", "a", "b"])
        for (seconds, first) in [(PointParticipant.leaseMs / 1000 - 1, Int64(0)), (2, 1)] {
            test.run(seconds: seconds)
            test.clean()
            #expect(try test.node.connect().fetch("t").first?.offset.rawValue == first)
        }
    }

    /// Each pass of the cleaner rewrites more than the quota admits until the next one.
    @Test func compactedBackupAdvancesUnderAQuota() throws {
        let test = try UploadingNode(
            Self.compacted, broker: ["remote.log.manager.copy.max.bytes.per.second": "1500"])
        var random = SplitMix64(seed: 1)
        try test.produce(keys: (0..<40).map { "\($0)" }, bytes: 100)
        for _ in 0..<40 {
            try test.produce(keys: (0..<5).map { _ in "\(random.next() % 40)" }, bytes: 100)
            test.clean()
            test.run(seconds: 1)
        }
        #expect(try test.uploaded.upperBound >= 140)
        #expect(try test.cell.locked { $0.log.sizeInBytes } < 25_000)
    }

    // MARK: Requests

    @Test func requestsAreLimited() throws {
        let test = try UploadingNode()
        let client = test.node.connect()
        func error(_ id: String) throws -> KafkaError? {
            let result = try client.describeBroker(StatusKey.backup.keys([id]))
            return KafkaError(rawValue: result.errorCode)
        }
        let longest = String(repeating: "x", count: RecoveryPoints.maxRequestIDBytes)
        #expect(try error(longest) == KafkaError.none && error(longest + "x") == .invalidRequest)
        #expect(
            try (1..<RecoveryPoints.maxRequests).allSatisfy {
                try error("\($0)") == KafkaError.none
            })
        #expect(try error("more") == .operationNotAttempted)
        test.node.advance(ms: 60_000)
        #expect(try error("more") == KafkaError.none)
        let malformed = try client.describeBroker(StatusKey.pointStep.keys(["hold"]))
        #expect(malformed.errorCode == KafkaError.invalidRequest.rawValue)
        #expect(try test.step(.hold) == "it has restarted or abandoned this attempt")
    }

    @Test(arguments: [ACLOperation.describeConfigs, .alter, .clusterAction])
    func requestsNeedTheirPermission(granted: ACLOperation) throws {
        var settings = Authorizer.Settings()
        settings.superUsers = [.anonymous]
        let node = try TestNode(authorization: settings, stores: TestStores())
        let acl = CreateAclsRequest(creations: [
            .init(
                resourceType: 4, resourceName: "kafka-cluster", resourcePatternType: 3,
                principal: "User:ann", host: "*", operation: granted.rawValue, permissionType: 3)
        ])
        try #require(try node.connect().call(acl).results[0].errorCode == 0)
        let requests: [ACLOperation: [String]] = [
            .describeConfigs: StatusKey.recoveryPoint.keys(),
            .alter: StatusKey.backup.keys(["id"]),
            .clusterAction: PointStep(kind: .hasten, coordinator: 1, round: 0).keys,
        ]
        for (needed, keys) in requests {
            let expected: KafkaError = needed == granted ? .none : .clusterAuthorizationFailed
            let result = try node.connect(as: Principal(user: "ann")).describeBroker(keys)
            #expect(result.errorCode == expected.rawValue)
        }
    }
}

extension UploadingNode {
    fileprivate func status(_ backup: String? = nil) throws -> RecoveryPointStatus {
        try #require(try node.connect().pointStatus(backup: backup))
    }

    fileprivate func backUp(_ id: String = "id") throws {
        for _ in 0..<100 {
            if try status(id).isBackedUp { return }
            node.run(ms: 100)
        }
        Issue.record("the backup did not finish: \(try status(id))")
    }

    fileprivate func releaseUploads() {
        stores.holds = { _ in false }
        node.releaseHeld()
    }

    /// Sends a step as the coordinator does, and returns its error.
    fileprivate func step(_ kind: PointStep.Kind, _ argument: Int64? = nil) throws -> String? {
        let digest = PointScope(
            NodeTierHost(node.view, node.controller.environment), includesDelayed: false
        ).digest
        let step = PointStep(kind: kind, coordinator: 1, round: 7, argument: argument ?? digest)
        return try node.connect().describeBroker(step.keys).errorMessage
    }

    fileprivate func produce(keys: [String], bytes: Int = 600) throws {
        for key in keys { try node.connect().produce(key: key, bytes: bytes, to: "t") }
    }

    fileprivate func readCommitted(from offset: Int64) throws -> (
        offsets: [Int64], aborted: [Int64]
    ) {
        let request = TestClient.fetchRequest(
            "t", from: offset, maxWaitMs: 500, readCommitted: true)
        let client = node.connect()
        try client.send(request, version: 12)
        run(seconds: 1)
        let response = try #require(try client.receive(FetchResponse.self, version: 12))
        let data = response.message.responses[0].partitions[0]
        try #require(data.errorCode == 0)
        let offsets = try response.records(data.records).map(\.offset.rawValue)
        return (offsets, data.abortedTransactions?.map(\.firstOffset) ?? [])
    }

    fileprivate func pinnedCatalog(of topic: String) throws -> Catalog {
        let id = try #require(node.view.topic(named: topic)?[0]?.topicID)
        let version = try #require(try stores.pointEntry(of: topic)?.pinned)
        let key = BucketLayout(topicID: id, partition: 0).catalogKey(version)
        return try CatalogDecoding(try #require(stores.objects[key]), key: key).catalog(pages: [:])
    }

    fileprivate func offsets(in catalog: Catalog) throws -> [Int64] {
        try catalog.segments.flatMap { segment in
            try TestRecords.decode(try #require(stores.objects[segment.logKey]))
        }.map(\.offset.rawValue)
    }
}
