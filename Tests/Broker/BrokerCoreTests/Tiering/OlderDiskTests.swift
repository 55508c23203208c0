import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore
@testable import TieredStorage

/// Tests nodes that start from an older copy of their disks (ADR 52).
@Suite struct OlderDiskTests {
    private static let remedy = "remote-storage claim --after-rollback"

    private func claim(_ test: UploadingNode) throws {
        let objects = ClusterObjects(test.stores.objects.keys.map { .init(key: $0, size: 0) })
        let token = try #require(StoreConfigs(test.node.view.image).history?.takeover(of: objects))
        test.stores.objects[ClusterObjects.claimProbeKey] = ClusterObjects.marker
        test.stores.objects[ClusterObjects.key(of: token)] =
            StoreOwner(token: token, clusterID: test.node.view.settings.clusterID).bytes
    }

    /// The store is down during the first restarts, which pass its offsets and epochs. Version
    /// 0.2.0-dev writes no marks.
    @Test(arguments: [0, 4], [false, true])
    func rollbackChangesNeitherTierUntilTheStoreIsClaimed(restarts: Int, hasMarks: Bool) throws {
        let test = try UploadingNode()
        try test.produce(3)
        test.run(seconds: 3)
        let image = test.node.fileSystem.afterKill()
        try test.kill()
        try test.produce(6)
        test.run(seconds: 6)
        let undone = try test.catalog.segments
        let before = test.stores.objects.filter { hasMarks || !$0.key.contains("/history/") }
        test.stores.objects = before
        test.stores.fails = { _ in TestStores.down }
        try test.roll(backTo: image)
        try test.produce(4)
        for _ in 0..<restarts { try test.kill() }
        test.stores.fails = { _ in nil }
        test.run(seconds: 10)
        #expect(try test.starts == [0, 2] && test.stores.objects == before)
        #expect(test.hasReported(Self.remedy))

        try claim(test)
        test.run(seconds: 10)
        try test.kill()
        try test.produce(3)
        test.run(seconds: 10)
        let catalog = try test.catalog
        #expect(try test.starts == [0, 9] && catalog.segments.filter(undone.contains).count == 2)
        #expect(catalog.abandoned.flatMap(\.segments) == Array(undone[2...]))
        try test.stores.expectNoOrphans(test.topicID)

        try test.roll(backTo: image)
        test.run(seconds: 5)
        #expect(test.node.tiering?.ownership.token == nil && test.hasReported(Self.remedy))
    }

    /// The original is idle, so only its response to the probe distinguishes the copy from a
    /// restart.
    @Test(arguments: [false, true]) func copyOfARunningNodeYieldsToIt(restarts: Bool) throws {
        let test = try UploadingNode()
        try test.produce(4)
        test.run(seconds: 8)
        let stores = TestStores(own: test.stores.own)
        let options = test.node.options
        var copy = try TestNode(on: test.node.fileSystem.afterKill(), seed: 9, stores: stores) {
            $0 = options
        }
        if restarts { copy = try copy.restarted() }
        try copy.connect().produceSegments(3, to: "t")
        for _ in 0..<50 { for node in [copy, test.node] { node.run(ms: 100) } }
        #expect(copy.reports.all.contains { $0.contains(Self.remedy) })
        #expect(stores.requests.allSatisfy { !$0.writes("/") || $0.writes("/probe.") })
        try test.produce(1)
        test.run(seconds: 3)
        #expect(try test.uploaded == 0..<4)
    }

    /// Starts a copy of a stopped node, on the same store.
    private func copy(_ test: UploadingNode, inode: UInt, host: String) throws -> (
        TestNode, TestStores
    ) {
        let stores = TestStores(own: test.stores.own)
        stores.inode = inode
        var options = test.node.options
        options.listeners[0].host = host
        let copy = try TestNode(on: test.node.fileSystem.afterKill(), seed: 9, stores: stores) {
            $0 = options
        }
        try copy.connect().produceSegments(3, to: "t")
        copy.run(ms: 10_000, step: 250)
        return (copy, stores)
    }

    /// Acts as `martlet remote-storage claim` on the files with this inode.
    private func claimSite(_ test: UploadingNode, inode: UInt) throws {
        let objects = ClusterObjects(test.stores.objects.keys.map { .init(key: $0, size: 0) })
        let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
        var result: Result<Void, StoreError>?
        let site = SiteMarker(node: 1, files: inode, addresses: [])
        scheduler.client().claim(site, of: try #require(objects.newestOwner), in: objects) {
            result = $0
        }
        test.stores.own?.drain(scheduler)
        try #require(result).get()
        test.stores.objects[ClusterObjects.claimProbeKey] = ClusterObjects.marker
    }

    @Test(arguments: [false, true]) func copyOfAStoppedNodeWaitsForAClaim(isClaimed: Bool) throws {
        let test = try UploadingNode()
        try test.produce(4)
        test.run(seconds: 8)
        // A claim on the original does not vouch for its copies.
        try claimSite(test, inode: 1)
        let before = test.stores.objects
        var (copy, stores) = try copy(test, inode: 2, host: "staging")
        #expect(copy.reports.all.contains { $0.contains("runs on a copy of the files") })
        #expect(stores.objects == before)
        if isClaimed {
            try claimSite(test, inode: 2)
            copy.run(ms: 10_000, step: 250)
            // One claim is enough for all later starts.
            copy = try copy.restartedAfterKill()
            try copy.connect().produceSegments(1, to: "t")
            copy.run(ms: 10_000, step: 250)
            #expect(stores.objects.keys.count { $0.hasPrefix(SiteMarker.prefix) } == 1)
        } else {
            try test.kill()
            try test.produce(1)
            test.run(seconds: 10)
        }
        #expect(try test.uploaded == (isClaimed ? 0..<7 : 0..<4))
    }

    /// Only the addresses or the files are new, or the store is from before 0.3.0.
    @Test(arguments: [(UInt(1), "other", true), (2, "localhost", true), (2, "other", false)])
    func movedNodeContinuesWithoutAClaim(inode: UInt, host: String, hasMarker: Bool) throws {
        let test = try UploadingNode()
        try test.produce(4)
        test.run(seconds: 8)
        test.stores.objects = test.stores.objects.filter {
            hasMarker || !$0.key.hasPrefix(SiteMarker.prefix)
        }
        _ = try copy(test, inode: inode, host: host)
        #expect(try test.uploaded == 0..<6)
        #expect(test.stores.objects.keys.contains { $0.hasPrefix(SiteMarker.prefix) } == hasMarker)
    }

    @Test func siteMarkerKeepsItsFormat() throws {
        let owner = try #require(OwnerToken("0000000000.AAAAAAAAAAAAAAAAAAAAAQ"))
        let site = SiteMarker(node: 1, files: 42, addresses: ["b:9093", "a:9092"])
        let key = "martlet/cluster/sites/0000000000.AAAAAAAAAAAAAAAAAAAAAQ/1.779959755.157013305"
        #expect(site.key(of: owner) == key)
        #expect(ClusterObjects([ListedObject(key: key, size: 0)]).sites == [owner: [site]])
    }

    @Test func oneNodeOfThreeCatchesUpAndResumes() throws {
        let topic = try ReplicatedTopic(tieredOn: [2, 3], in: MemoryStore(), voters: 3)
        let cluster = topic.cluster
        for sequence in Int32(0)..<3 { try topic.produce(sequence) }
        let image = cluster[3].fileSystem.afterKill()
        for id in Int32(1)...3 { cluster.kill(id) }
        for id in Int32(1)...3 { try cluster.start(id) }
        try topic.run(ms: 15_000)
        try topic.awaitSync(of: [2, 3])
        for sequence in Int32(3)..<7 { try topic.produce(sequence) }
        try cluster.run { try topic.log(2).localStartOffset >= Offset(5) }
        cluster.kill(3)
        try topic.awaitSync(of: [2])
        cluster.roll(3, backTo: image)
        try cluster.start(3)
        try topic.awaitSync(of: [2, 3])
        cluster.kill(2)
        try topic.awaitSync(of: [3])
        for sequence in Int32(7)..<12 { try topic.produce(sequence) }
        try cluster.run { try topic.log(3).localStartOffset >= Offset(10) }
        #expect(try topic.values(0..<12) == (0..<12).map { "7:\($0)" })
        #expect(!topic.hasReported(Self.remedy, on: 3))
    }
}
