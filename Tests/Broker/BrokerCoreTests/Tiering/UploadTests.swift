import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore

/// Tests when and how a leader uploads segments.
@Suite struct UploadTests {
    @Test func uploadsClosedSegmentsInAivensLayout() throws {
        let test = try UploadingNode(["local.retention.bytes": "-1"])
        try test.produce(4)
        test.run(seconds: 4)
        #expect(try test.uploaded == 0..<3 && test.starts == [0, 0])
        for segment in try test.catalog.segments {
            let local = try test.cell.locked { $0.log }.read(
                from: segment.offsets.lowerBound, maxBytes: 1 << 20, upTo: Offset(4),
                atLeastOneBatch: true)
            #expect(try test.stores.objects[segment.logKey] == local.slice?.bytes())
            let manifest = try SegmentManifest(
                parsing: try #require(test.stores.objects[segment.manifestKey]),
                segmentKey: segment.key)
            #expect(manifest.indexesBytes == test.stores.objects[segment.indexesKey]?.count)
            #expect(segment.indexChecksums?.isEmpty == false)
        }
        try test.stores.expectNoOrphans(test.topicID)
    }

    @Test func idlePartitionOnlySweepsAtGrowingIntervals() throws {
        let test = try UploadingNode()
        try test.produce(3)
        test.run(seconds: 20)
        test.stores.requests = []
        test.node.run(ms: 200_000, step: 1000)
        // Each of the sweeps at about 30, 62 and 126 s has two listings.
        #expect(test.requests.count == 6)
    }

    @Test func restartedLeaderClaimsOnlyWhenItHasSomethingToWrite() throws {
        let test = try UploadingNode()
        try test.produce(3)
        test.run(seconds: 6)
        try test.kill()
        test.stores.requests = []
        test.run(seconds: 10)
        #expect(!test.requests.isEmpty && !test.requests.contains { $0.writes("/") })
        try test.produce(1)
        test.run(seconds: 6)
        #expect(try test.uploaded == 0..<3 && test.segmentWrites == 1)
        try test.stores.expectNoOrphans(test.topicID)
    }

    @Test func busyPartitionDoesNotWaitForTheTaskInterval() throws {
        let test = try UploadingNode(broker: ["remote.log.manager.task.interval.ms": "30000"])
        try test.produce(1)
        for count in Int64(1)...5 {
            try test.produce(1)
            test.run(seconds: 2)
            #expect(try test.uploaded == 0..<count)
        }
    }

    @Test func limitsParallelUploads() throws {
        let test = try UploadingNode(broker: ["remote.log.manager.copier.thread.pool.size": "3"])
        test.stores.holds = { $0.writes(".log") }
        try test.produce(11)
        test.run(seconds: 5)
        #expect(try test.stores.held.count == 3 && test.uploaded.isEmpty)
        for _ in 0..<4 { test.node.releaseHeld() }
        #expect(try test.uploaded == 0..<10 && test.segmentWrites == 10)
    }

    @Test func catalogWaitsForTheOldestUpload() throws {
        let test = try UploadingNode()
        test.stores.holds = { $0.writes("/00000000000000000001-") }
        try test.produce(5)
        test.run(seconds: 10)
        #expect(try test.uploaded == 0..<1 && test.starts == [0, 1])
        test.stores.holds = { _ in false }
        test.node.releaseHeld()
        test.run(seconds: 5)
        #expect(try test.uploaded == 0..<4 && test.segmentWrites == 4)
        try test.stores.expectNoOrphans(test.topicID)
    }

    @Test func quotaSpacesUploads() throws {
        let test = try UploadingNode(broker: [
            "remote.log.manager.copy.max.bytes.per.second": "335",
            "remote.log.manager.copy.quota.window.num": "1",
        ])
        try test.produce(11)
        test.run(seconds: 10)
        #expect((5...6).contains(test.segmentWrites))
        test.run(seconds: 12)
        #expect(try test.uploaded == 0..<10)
    }

    @Test func copyLagDelaysUploadsUntilEitherLimit() throws {
        let test = try UploadingNode([
            "local.retention.bytes": "-1", "remote.copy.lag.ms": "20000",
            "remote.copy.lag.bytes": "2000",
        ])
        try test.produce(5)
        test.run(seconds: 19)
        #expect(try test.uploaded == 0..<2)
        test.run(seconds: 3)
        #expect(try test.uploaded == 0..<4)
    }

    @Test func disabledCopyKeepsTheCatalogAndUploadsNothing() throws {
        let test = try UploadingNode(["local.retention.bytes": "-2"])
        try test.produce(3)
        test.run(seconds: 3)
        try test.alter(["remote.log.copy.disable": "true"])
        try test.produce(3)
        test.run(seconds: 5)
        #expect(try test.uploaded == 0..<2)
        try test.alter(["remote.log.copy.disable": "false"])
        test.run(seconds: 3)
        #expect(try test.uploaded == 0..<5)
    }

    @Test func openTransactionStopsUploads() throws {
        let test = try UploadingNode()
        try test.produce(2)
        let end = try test.openTransaction()
        try test.produce(3)
        test.run(seconds: 5)
        #expect(try test.uploaded == 0..<2)
        try #require(try test.node.connect().call(end).errorCode == 0)
        test.run(seconds: 3)
        #expect(try test.uploaded == 0..<5)
    }

    /// KAFKA-19530 and KAFKA-19995.
    @Test(arguments: [false, true]) func lagRisesWhileTheStoreIsDown(hangs: Bool) throws {
        let test = try UploadingNode()
        try test.produce(2)
        test.run(seconds: 3)
        #expect(test.gauges?.copyLagSegments == 0 && test.gauges?.remoteSegments == 1)
        if hangs {
            test.stores.holds = { _ in true }
        } else {
            test.stores.fails = { _ in TestStores.down }
        }
        var dueSince: Set<Int64?> = []
        for count in 1...3 {
            try test.produce(1)
            test.node.uploadAndTrim()
            #expect(test.gauges?.copyLagSegments == count)
            dueSince.insert(test.gauges?.copyDueSinceMs)
        }
        #expect(dueSince.count == 1 && !dueSince.contains(nil))
        #expect(try test.starts == [0, 1] && test.hasReported("the store is down") != hangs)
        test.stores.holds = { _ in false }
        test.stores.fails = { _ in nil }
        test.node.releaseHeld()
        test.run(seconds: 5)
        #expect(try test.starts == [0, 4] && test.gauges?.copyDueSinceMs == nil)
    }

    /// KAFKA-17062, KAFKA-17428 and KAFKA-15802: a crash at each write of an upload, which takes
    /// effect after the next process has finished.
    @Test(arguments: ["claim-", ".log", ".indexes", ".rsm-manifest", "catalog-"])
    func removesWhatACrashedUploadLeaves(object: String) throws {
        let test = try UploadingNode()
        try test.produce(2)
        test.run(seconds: 3)
        if object == "claim-" { try test.kill() }
        test.stores.holds = { $0.writes(object) }
        try test.produce(2)
        test.run(seconds: 3)
        #expect(try test.uploaded == 0..<1 && test.starts == [0, 1])
        test.stores.holds = { _ in false }
        let late = try test.stores.held.map { held -> StoreRequest in
            guard case .put(let key, let parts) = held.request else { return held.request }
            return .put(key, [.bytes(try MemoryStore.content(of: parts))])
        }
        try #require(!late.isEmpty)
        try test.kill()
        test.run(seconds: 10)
        for request in late { _ = try test.stores.perform(request).get() }
        test.run(seconds: 25)
        #expect(try test.uploaded == 0..<3 && test.starts == [0, 3])
        try test.stores.expectNoOrphans(test.topicID)
    }

    /// The second half follows the recovery procedure in docs/operations/restore.md.
    @Test func leaderThatLostItsLogKeepsTheUploadedSegments() throws {
        let test = try UploadingNode(broker: ["martlet.remote.resume.enable": "false"])
        try test.produce(5)
        test.run(seconds: 3)
        let uploaded = try test.catalog.segments
        try test.node.fileSystem.removeTree("/data/t-0")
        try test.kill()
        try test.produce(3)
        test.run(seconds: 10)
        #expect(try test.uploaded == 0..<2 && test.catalog.abandoned.map(\.segments) == [uploaded])
        #expect(test.hasReported("offsets 0 to 3 of t-0 are not in this leader's log"))
        try test.stores.expectNoOrphans(test.topicID)

        let disk = test.node.fileSystem
        for name in try disk.list("/data/t-0") where name != "partition.metadata" {
            try disk.remove("/data/t-0/\(name)")
        }
        for (base, segment) in uploaded.enumerated() {
            let bytes = try #require(test.stores.objects[segment.logKey])
            try disk.replaceFile("/data/t-0/0000000000000000000\(base).log", with: bytes)
        }
        try test.kill()
        test.run(seconds: 10)
        #expect(try test.catalog.segments == uploaded && test.starts == [0, 3])
    }

    @Test(arguments: ["checksum", "header", "cut", "emptied", "removed"])
    func soleReplicaUploadsNoDamagedSegment(damage: String) throws {
        let test = try UploadingNode()
        test.stores.fails = { _ in TestStores.down }
        try test.produce(5)
        test.node.stop()
        let disk = test.node.fileSystem
        let path = "/data/t-0/00000000000000000002.log"
        var bytes = try #require(try disk.readFile(path, limit: 1024))
        switch damage {
        case "checksum": bytes[100] ^= 1
        case "header": bytes[16] = 9
        case "cut": bytes.removeLast(10)
        default: bytes = []
        }
        if damage == "removed" {
            try disk.remove(path)
        } else {
            try disk.replaceFile(path, with: bytes)
        }
        test.stores.fails = { _ in nil }
        try test.kill()
        test.run(seconds: 6)
        #expect(try test.uploaded == 0..<(damage == "removed" ? 1 : 2))
        #expect(test.hasReported("martlet scrub status shows its repair"))
        try test.deleteRecords(before: 3)
        test.run(seconds: 6)
        #expect(try test.uploaded == 3..<4)
    }

    @Test func firstUploadWaitsForTheFirstCatalog() throws {
        let test = try UploadingNode()
        test.stores.fails = { $0.writes("catalog-") ? TestStores.down : nil }
        try test.produce(3)
        test.run(seconds: 5)
        #expect(test.segmentWrites == 0)
        test.stores.fails = { _ in nil }
        test.run(seconds: 5)
        #expect(try test.uploaded == 0..<2)
    }

    @Test func emptyLeaderKeepsSegmentsWhoseCatalogIsLost() throws {
        let test = try UploadingNode()
        try test.produce(5)
        test.run(seconds: 6)
        let catalog = try test.catalog
        let key = catalog.layout.catalogKey(catalog.version)
        let bytes = test.stores.objects[key]
        test.stores.objects[key] = nil
        try test.node.fileSystem.removeTree("/data/t-0")
        try test.kill()
        try test.produce(3)
        test.run(seconds: 20)
        #expect(test.stores.keys(endingIn: ".log") == catalog.segments.map(\.logKey))
        #expect(test.hasReported("has no catalog; restore the catalog"))
        test.stores.objects[key] = bytes
        test.run(seconds: 5)
        #expect(try test.catalog.abandoned.map(\.segments) == [catalog.segments])
    }

    @Test func emptyLeaderKeepsSegmentsWhoseNewestCatalogIsLost() throws {
        let test = try UploadingNode(broker: ["martlet.remote.resume.enable": "false"])
        try test.produce(3)
        test.run(seconds: 6)
        let older = test.stores.objects.filter { $0.key.contains("/catalog-") }
        try test.produce(2)
        test.run(seconds: 6)
        let catalog = try test.catalog
        test.stores.objects[catalog.layout.catalogKey(catalog.version)] = nil
        test.stores.objects.merge(older) { $1 }
        try test.node.fileSystem.removeTree("/data/t-0")
        try test.kill()
        let keys = Set(catalog.segments.flatMap(\.objectKeys))
        // The new log first ends below the segments, and then has other records at their offsets.
        for count in [0, 6] {
            try test.produce(count)
            test.run(seconds: 30)
            #expect(keys.isSubset(of: test.stores.objects.keys))
        }
        #expect(test.hasReported("2 segments of t-0, starting with \(catalog.segments[2].logKey)"))
        try test.deleteRecords(before: 4)
        test.run(seconds: 80)
        try test.stores.expectNoOrphans(test.topicID)
    }

    @Test func olderCatalogIsAGapUntilTheOperatorAcceptsTheLoss() throws {
        let test = try UploadingNode()
        try test.produce(3)
        test.run(seconds: 6)
        let older = test.stores.objects
        try test.produce(2)
        test.run(seconds: 6)
        test.stores.objects = older
        try test.kill()
        test.run(seconds: 10)
        #expect(test.hasReported("offsets 2 to 3 are neither on this node nor in a catalog"))
        #expect(try test.starts == [0, 4] && test.stores.keys(endingIn: ".log").count == 2)
        try test.deleteRecords(before: 4)
        try test.produce(1)
        test.run(seconds: 8)
        #expect(try test.uploaded == 4..<5)
        try test.stores.expectNoOrphans(test.topicID)
    }

    @Test func acceptedLossOfTheStoreRaisesTheStart() throws {
        let test = try UploadingNode()
        try test.produce(3)
        test.run(seconds: 6)
        let layout = try test.catalog.layout
        let loss = CatalogEncoding(.acceptingLoss(topic: "t", layout, generation: 0))
        test.stores.objects = test.stores.objects.filter { !$0.key.contains("\(test.topicID)") }
        test.stores.objects[loss.key] = loss.bytes
        try test.kill()
        test.run(seconds: 10)
        #expect(try test.starts == [2, 2])
        #expect(test.hasReported("raised the log start offset of t-0 past offsets 0 to 1"))
    }

    @Test(arguments: ["removed", "truncated", "unindexed"], [false, true])
    func sweepReportsMissingSegments(fault: String, restarts: Bool) throws {
        let test = try UploadingNode()
        try test.produce(3)
        test.run(seconds: 6)
        let segment = try test.catalog.segments[0]
        let key = fault == "unindexed" ? segment.indexesKey : segment.logKey
        let bytes = test.stores.objects[key]
        test.stores.objects[key] = fault == "truncated" ? [] : nil
        if restarts { try test.kill() }
        test.run(seconds: 20)
        let problem = try #require(test.gauges?.problem)
        #expect(problem.contains("starting with \(segment.key);"))
        #expect(problem.contains("before offset 1 with"))
        test.stores.objects[key] = bytes
        test.run(seconds: 5)
        #expect(test.gauges?.problem == nil)
    }

    @Test func leaderKeepsItsCopyOfAMissingSegment() throws {
        let test = try UploadingNode(["local.retention.bytes": "100000"])
        try test.produce(4)
        test.run(seconds: 6)
        test.stores.objects[try test.catalog.segments[1].logKey] = nil
        test.run(seconds: 20)
        #expect(test.gauges?.problem?.hasSuffix("its own copy of their records") == true)
        try test.alter(["local.retention.bytes": "1"])
        test.node.uploadAndTrim()
        #expect(try test.starts == [0, 1])
    }

    /// KAFKA-16711.
    @Test func continuesAfterAMoveToAnotherDirectory() throws {
        let test = try UploadingNode(directories: ["/a", "/b"])
        try test.produce(3)
        test.run(seconds: 3)
        let target = try test.cell.logDirectory == "/a" ? "/b" : "/a"
        #expect(try ReplicaMoveTests.alter(test.node, to: target, topic: "t") == KafkaError.none)
        let mover = ReplicaMover(environment: test.node.controller.environment)
        for _ in 0..<5 { ReplicaMoveTests.run(test.node, mover) }
        try #require(try test.cell.logDirectory == target)
        try test.produce(3)
        test.run(seconds: 3)
        #expect(try test.uploaded == 0..<5 && test.starts == [0, 5] && test.segmentWrites == 5)
    }

    @Test(arguments: [false, true])
    func lostOrCorruptCatalogStopsUploadsAndDeletesNothing(isLost: Bool) throws {
        let test = try UploadingNode()
        try test.produce(4)
        test.run(seconds: 6)
        let catalog = try test.catalog
        let key = catalog.layout.catalogKey(catalog.version)
        let bytes = test.stores.objects[key]
        test.stores.objects[key] = isLost ? nil : Array("{}".utf8)
        let before = test.stores.objects.filter { $0.key.contains("\(test.topicID)/") }
        try test.kill()
        try test.produce(2)
        test.run(seconds: 15)
        #expect(test.stores.objects.filter { $0.key.contains("\(test.topicID)/") } == before)
        #expect(try test.starts == [0, 3])
        #expect(test.hasReported(isLost ? "the records before offset 3" : "\(key) is corrupt"))
        test.stores.objects[key] = bytes
        test.run(seconds: 5)
        #expect(try test.uploaded == 0..<5)
    }
}
