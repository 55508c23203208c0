import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore

/// Tests a node that sees another store than the real one, or only a part of it.
@Suite struct WrongStoreViewTests {
    /// The objects that the wrong store has.
    enum View: CaseIterable {
        case empty, owner, cluster, stale

        /// - Parameter old: the objects at an earlier time.
        func store(_ real: MemoryStore?, old: [String: [UInt8]]) -> MemoryStore {
            let store = MemoryStore()
            let prefix = self == .owner ? ClusterObjects.ownerPrefix : ClusterObjects.prefix
            if self != .empty {
                store.objects = real?.objects.filter { $0.key.hasPrefix(prefix) } ?? [:]
            }
            if self == .stale { store.objects.merge(old) { $1 } }
            return store
        }
    }

    /// The stale store has the partition's first catalog, which is empty.
    @Test(arguments: View.allCases, [false, true])
    func leaderKeepsBothTiersAndResumes(view: View, restarts: Bool) throws {
        let test = try UploadingNode()
        test.stores.fails = { $0.writes(".log") ? TestStores.down : nil }
        try test.produce(5)
        test.run(seconds: 2)
        let old = test.stores.objects
        let real = test.stores.own
        test.stores.fails = { _ in nil }
        test.run(seconds: 6)
        test.stores.own = view.store(real, old: old)
        if restarts { try test.kill() }
        try test.produce(3)
        test.run(seconds: 12)
        #expect(try test.starts == [0, 4] && test.gauges?.problem != nil)
        test.stores.own = real
        if restarts { try test.kill() }
        test.run(seconds: 15)
        #expect(try test.starts == [0, 7] && test.uploaded == 0..<7 && test.gauges?.problem == nil)
        try test.stores.expectNoOrphans(test.topicID)
    }

    @Test(arguments: [".log", ".indexes", ".rsm-manifest", "catalog-"])
    func writeThatWentElsewhereIsRepeated(object: String) throws {
        let test = try UploadingNode()
        try test.produce(2)
        test.run(seconds: 3)
        let real = test.stores.own
        test.stores.fails = { [unowned test] request in
            test.stores.own = request.writes(object) ? MemoryStore() : real
            return nil
        }
        try test.produce(2)
        test.run(seconds: 3)
        #expect(try test.starts == [0, 1])
        test.stores.fails = { _ in nil }
        test.stores.own = real
        test.run(seconds: 12)
        #expect(try test.starts == [0, 3])
        try test.stores.expectNoOrphans(test.topicID)
    }

    @Test(arguments: [false, true]) func ownMarkDoesNotVouchForAStore(restarts: Bool) throws {
        let test = try UploadingNode()
        test.run(seconds: 3)
        let real = test.stores.own
        let wrong = View.owner.store(real, old: [:])
        test.stores.fails = { [unowned test] request in
            if request.writes(ClusterObjects.historyPrefix) { test.stores.own = wrong }
            return nil
        }
        try test.alter(["retention.bytes": "1000000"])
        test.run(seconds: 3)
        if restarts { try test.kill() }
        try test.produce(3)
        test.run(seconds: 5)
        #expect(try test.starts == [0, 0] && test.hasReported("lacks this cluster's newest"))
        test.stores.fails = { _ in nil }
        test.stores.own = real
        test.run(seconds: 6)
        #expect(try test.starts == [0, 2])
    }

    @Test func deletionThatWasDecidedInACopySparesTheRealStore() throws {
        let test = try UploadingNode(["local.retention.bytes": "-1"])
        try test.produce(3)
        test.run(seconds: 6)
        let real = test.stores.own
        let catalog = try test.catalog
        test.stores.own = View.stale.store(real, old: test.stores.objects)
        try test.produce(1)
        test.run(seconds: 1)
        try #require(try test.uploaded == 0..<3)
        test.stores.own = real
        test.run(seconds: 10)
        #expect(catalog.referencedKeys.isSubset(of: test.stores.objects.keys))
    }

    @Test func segmentStaysLocalWhileItsObjectIsMissing() throws {
        let test = try UploadingNode(["local.retention.bytes": "-1"])
        try test.produce(5)
        test.run(seconds: 3)
        let key = try test.catalog.segments[2].logKey
        let bytes = test.stores.objects.removeValue(forKey: key)
        try test.kill()
        try test.alter(["local.retention.bytes": "1"])
        try test.produce(1)
        test.run(seconds: 5)
        #expect(try test.starts == [0, 2] && test.hasReported("no longer has the whole segment"))
        test.stores.objects[key] = bytes
        test.run(seconds: 10)
        #expect(try test.starts == [0, 5])
    }

    @Test(arguments: [View.empty, .cluster]) func newLeaderDoesNotSpreadItsView(view: View) throws {
        let bucket = MemoryStore()
        let topic = try ReplicatedTopic(tieredOn: [2, 3], in: bucket)
        for sequence in Int32(0)..<7 { try topic.produce(sequence) }
        try topic.cluster.run { try topic.log(3).localStartOffset == Offset(6) }
        try topic.stores(3).own = view.store(bucket, old: [:])
        topic.cluster.kill(2)
        try topic.awaitSync(of: [3])
        for sequence in Int32(7)..<11 { try topic.produce(sequence) }
        try topic.cluster.start(2)
        try topic.awaitSync(of: [2, 3])
        try topic.run(ms: 3000)
        #expect(try topic.offset(-2) == .success(0))
        #expect(try topic.offset(1) == .failure(.kafkaStorageError))
        topic.cluster.kill(3)
        try topic.awaitSync(of: [2])
        try topic.run(ms: 4000)
        #expect(try topic.values(0..<11) == (0..<11).map { "7:\($0)" })
    }
}
