import ClusterController
import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum
import RemoteLog
import Testing

@testable import BrokerCore
@testable import TieredStorage

/// Tests that only the store's owner writes to it, and what the active controller writes there.
@Suite struct StoreOwnershipTests {
    private let stores = TestStores()

    private var objects: ClusterObjects {
        ClusterObjects(stores.objects.keys.map { ListedObject(key: $0, size: 0) })
    }

    private func newestBackup() throws -> ClusterBackup {
        let key = try #require(objects.newestBackup).key
        return try ClusterBackup(decoding: stores.objects[key] ?? [], key: key)
    }

    private func started(on disk: MemoryFileSystem = MemoryFileSystem(), seed: UInt64 = 1) throws
        -> TestNode
    {
        let node = try TestNode(on: disk, seed: seed, stores: stores)
        node.run(ms: 500)
        return node
    }

    /// Returns the reason that a node with these options would not start on `disk`.
    private func startFailure(_ options: NodeOptions, on disk: MemoryFileSystem) throws -> String? {
        let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
        var result: Result<String?, StoreError>?
        StoreOwnerCheck.run(options, disk, location: "/store", client: scheduler.client()) {
            result = $0
        }
        stores.own?.drain(scheduler)
        return try #require(result).get()
    }

    @Test func claimsEmptyStoreAndKeepsItAcrossRestarts() throws {
        let node = try started()
        let token = try #require(node.tiering?.ownership.token)
        #expect(objects.owners == [token] && token.generation == 0)
        #expect(node.view.image.configs[.allBrokers][OwnerConfig.key] == "\(token)")
        #expect(try startFailure(node.options, on: node.fileSystem) == nil)
        let again = try node.restartedAfterPowerCut()
        again.run(ms: 1500)
        #expect(again.tiering?.ownership.token == token && objects.owners == [token])
    }

    @Test func finishesClaimAfterCrashWithLateWrite() throws {
        stores.holds = { if case .put = $0 { true } else { false } }
        let node = try started()
        #expect(node.tiering?.ownership.token == nil)
        stores.holds = { _ in false }
        let again = try node.restartedAfterPowerCut()
        for request in stores.abandoned { _ = stores.perform(request) }
        again.run(ms: 500)
        #expect(objects.owners == [try #require(again.tiering?.ownership.token)])
    }

    /// The same seed gives the second node the same cluster id, but not the first one's metadata.
    @Test(arguments: [(UInt64(1), "with the same cluster ID"), (2, "belongs to cluster")])
    func wipedClusterNeitherWritesNorDeletes(seed: UInt64, cause: String) throws {
        let first = try started()
        try first.connect().createTieredTopic("t")
        try first.connect().produceSegments(3, to: "t")
        first.run(ms: 3000)
        first.stop()
        let before = stores.objects
        let failure = try startFailure(first.options, on: MemoryFileSystem())
        #expect(failure?.contains("remote-storage restore") == true)

        let second = try started(seed: seed)
        try second.connect().createTieredTopic("u")
        try second.connect().produceSegments(3, to: "u")
        second.run(ms: 5000)
        #expect(stores.objects == before)
        #expect(second.reports.all.contains { $0.contains(cause) })
        #expect(try startFailure(second.options, on: second.fileSystem)?.contains(cause) == true)
    }

    @Test func stopsWritingToEmptyMountPointAndResumes() throws {
        let node = try started()
        let saved = stores.objects
        stores.objects = [:]
        let again = try node.restarted()
        again.run(ms: 3000)
        #expect(again.tiering?.ownership.token == nil && stores.objects.isEmpty)
        #expect(again.reports.all.contains { $0.contains("a shared directory is mounted") })
        stores.objects = saved
        again.run(ms: 1500)
        #expect(again.tiering?.ownership.generation == 0)
    }

    @Test func replacedClusterLosesTheStore() throws {
        let node = try started()
        let owner = StoreOwner(
            token: OwnerToken(generation: 1, id: KafkaUUID(high: 9, low: 9)), clusterID: "new")
        stores.objects[ClusterObjects.key(of: owner.token)] = owner.bytes
        node.run(ms: 11_000, step: 500)
        #expect(node.tiering?.ownership.token == nil)
        let failure = try startFailure(node.options, on: node.fileSystem)
        #expect(failure?.contains("cluster new was restored") == true)
    }

    /// An empty replica that became a partition's first leader would make the others truncate.
    @Test func formattedNodeOfRestoredClusterDoesNotStart() throws {
        let node = try started()
        let token = try #require(node.tiering?.ownership.token)
        stores.objects[ClusterObjects.key(of: token)] =
            StoreOwner(token: token, clusterID: node.view.settings.clusterID, brokers: [1]).bytes
        let failure = try startFailure(node.options, on: node.fileSystem)
        #expect(failure?.contains("instead of martlet storage format") == true)
        // A node that has passed the check at startup stops when it verifies the owner.
        let running = try node.restarted()
        running.run(ms: 500)
        #expect(running.failure?.contains("instead of martlet storage format") == true)
        #expect(running.tiering?.ownership.token == nil)
        stores.objects[ClusterObjects.restoredKey(1, by: token)] = ClusterObjects.marker
        #expect(try startFailure(node.options, on: node.fileSystem) == nil)
    }

    @Test func newTopicIsBackedUpPromptlyAndRemovedWithItsLateWrites() throws {
        let node = try started()
        let id = try node.connect().createTieredTopic("t")
        try node.connect().produceSegments(3, to: "t")
        node.run(ms: 2500)
        #expect(try newestBackup().topics.map(\.id) == [id])
        let uploaded = try #require(stores.keys(endingIn: ".log").first)

        var request = DeleteTopicsRequest()
        request.topics = [.init(name: "t")]
        #expect(try node.connect().call(request).responses.map(\.errorCode) == [0])
        node.run(ms: 2500)
        #expect(try newestBackup().topics.isEmpty)
        #expect(stores.objects.keys.allSatisfy { $0.hasPrefix(ClusterObjects.prefix) })
        stores.objects[uploaded] = [1]
        node.run(ms: 33_000, step: 1000)
        #expect(stores.objects[uploaded] == nil)
    }

    /// Returns a disk whose bootstrap records have a partition, as after a restore.
    private func bootstrapped(at version: MetadataVersion) throws -> MemoryFileSystem {
        let id = KafkaUUID(high: 4, low: 4)
        var partition = PartitionRecord()
        partition.topicID = id
        partition.partitionID = 0
        partition.replicas = [1, 2]
        partition.leader = -1
        partition.leaderEpoch = 1000
        partition.lastKnownElr = [1]
        let disk = MemoryFileSystem()
        try TestNode(on: disk).stop()
        let records = try BootstrapRecords.records(
            at: version,
            additional: [.topicRecord(.init(name: "t", topicID: id)), .partitionRecord(partition)])
        try QuorumFormat.write([], bootstrap: records, in: "/data", fileSystem: disk) {
            MetadataVersion.latestProduction.version(of: $0)
        }
        try disk.removeTree("/data/__cluster_metadata-0")
        return disk
    }

    /// A restore's partitions have fields that the minimum `metadata.version` lacks.
    @Test func bootstrapRecordsElectTheFirstReplica() throws {
        let node = try TestNode(on: try bootstrapped(at: .latestProduction))
        let elected = node.view.image.topics.sorted.first?[0]
        #expect(elected?.leader == 1 && elected?.leaderEpoch == 1001 && elected?.isr == [1])
    }

    @Test func controllerStopsIfItsBootstrapRecordsCannotBeAppended() throws {
        let disk = try bootstrapped(at: .minimum)
        let error = #expect(throws: NodeError.self) { _ = try TestNode(on: disk) }
        #expect(error?.description.contains("cannot be appended") == true)
    }

    @Test func backupHasNoSecrets() throws {
        func config(_ broker: String, _ key: String, _ value: String) -> MetadataRecord {
            .configRecord(
                ConfigRecord(resourceType: 4, resourceName: broker, name: key, value: value))
        }
        let secret = Array("secret".utf8)
        let kept: [MetadataRecord] = [
            config("", "log.retention.ms", "5"),
            .accessControlEntryRecord(.init(id: KafkaUUID(high: 1, low: 1), principal: "User:a")),
        ]
        var image = MetadataImage.empty
        try image.replay(try BootstrapRecords.records(at: .latestProduction) + kept)
        let withoutSecrets = ClusterBackup(image, clusterID: "c", offset: 1)
        try image.replay([
            config("1", "listener.name.tls.ssl.keystore.password", "secret"),
            config("1", "listener.name.sasl.plain.sasl.jaas.config", "secret"),
            config("", "plugin.token", "secret"),
            .userScramCredentialRecord(
                .init(name: "a", mechanism: 1, salt: secret, storedKey: secret, serverKey: secret)),
            .delegationTokenRecord(.init(owner: "User:a", tokenID: "secret")),
        ])
        var backup = ClusterBackup(image, clusterID: "c", offset: 1)
        #expect(backup.omitted.count == 5 && !backup.omitted.joined().contains("secret"))
        #expect(backup.omitted.contains("the SCRAM-SHA-256 credential of user a"))
        backup.omitted = []
        #expect(backup == withoutSecrets && Array(backup.records.suffix(2)) == kept)
    }
}
