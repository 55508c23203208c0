import KafkaWire
import LogStorage
import Testing

@testable import RemoteLog

@Suite struct AdoptionCheckTests {
    private let bucket = KafkaBucket()

    private func replica(_ partition: Int32 = 0, isStale: Bool = false) -> UnadoptedReplica {
        UnadoptedReplica(
            partition: TopicPartition(topic: "orders", partition: partition),
            topicID: KafkaBucket.topicID, path: "/data/orders-\(partition)",
            remoteOffsets: Offset(0)..<Offset(20), epochs: KafkaBucket.epochs([(0, 0)]),
            mayHaveStaleStart: isStale)
    }

    private func warnings(_ replicas: [UnadoptedReplica]) throws -> [String] {
        try bucket.run { AdoptionCheck(replicas).run(bucket.scheduler.client(), then: $0) }
    }

    private func failure(_ replicas: [UnadoptedReplica]) -> String {
        #expect(throws: StoreError.self) { try warnings(replicas) }?.description ?? ""
    }

    @Test func acceptsOnlyAStoreWithAllRemoteRecords() throws {
        bucket.add(0..<10)
        let text = failure([replica(isStale: true), replica(1)])
        #expect(
            text.hasPrefix("cannot adopt the remote segments of /data/orders-0: offsets 10 to 19"))
        #expect(text.contains("(and 1 more like it). No file was changed."))
        bucket.add(10..<20)
        #expect(try warnings([replica()]).isEmpty)
    }

    @Test func toleratesAMissingStartOnlyIfTheReplicasStartMayBeStale() throws {
        bucket.add(10..<20)
        let missing = "/data/orders-0: offsets 0 to 9 are not in the remote store"
        #expect(failure([replica()]).contains(missing))
        #expect(try warnings([replica(isStale: true)]).map { $0.hasPrefix(missing) } == [true])
    }

    @Test func toleratesAPartitionWithoutObjectsOnlyInAStoreThatIsInUse() throws {
        let empty = replica(1, isStale: true)
        #expect(failure([empty]).contains("has no complete segment"))
        bucket.add(0..<20)
        #expect(try warnings([replica(), empty]).count == 1)
        bucket.store.objects[BucketLayout.clusterPrefix + "owner"] = []
        #expect(try warnings([empty]).count == 1)
        #expect(failure([replica(1)]).contains("has no complete segment"))
    }

    @Test func acceptsAPartitionThatALeaderHasAdopted() throws {
        let layout = BucketLayout(topicID: KafkaBucket.topicID, partition: 0)
        let version = CatalogVersion(generation: 0, epoch: LeaderEpoch(1), sequence: 1)
        bucket.store.objects[layout.catalogKey(version)] = []
        #expect(try warnings([replica()]).isEmpty)
    }

    @Test func reportsAnOutageAsSuch() {
        bucket.add(0..<20)
        bucket.readFailure = StoreError(.unavailable, "503")
        #expect(failure([replica()]) == "503")
    }

    @Test func findsReplicasWithRemoteRecordsUntilMartletHasOpenedThem() throws {
        let files = MemoryFileSystem()
        func write(_ path: String, _ text: String) throws {
            try files.replaceFile("/data/" + path, with: Array(text.utf8))
        }
        for name in ["orders-0", "orders-1", "orders-2", "other-0"] {
            try files.createDirectory("/data/" + name)
            try write(name + "/partition.metadata", "version: 0\ntopic_id: \(KafkaBucket.topicID)")
            try write(name + "/leader-epoch-checkpoint", "0\n1\n0 4\n")
            try write(name + "/00000000000000000020.log", "")
        }
        try write("log-start-offset-checkpoint", "0\n2\norders 1 7\norders 2 20\n")
        func found() -> [UnadoptedReplica] {
            UnadoptedReplica.all(in: "/data", files) { $0 == "orders" }
        }
        #expect(found().map(\.remoteOffsets) == [Offset(4)..<Offset(20), Offset(7)..<Offset(20)])
        #expect(found().map(\.mayHaveStaleStart) == [true, true])
        try write(".kafka_cleanshutdown", "")
        try write("orders-0/remote-log-start-checkpoint", "0\n1\n4\n")
        #expect(found().map(\.path) == ["/data/orders-1"])
        #expect(found().map(\.mayHaveStaleStart) == [false])
    }
}
