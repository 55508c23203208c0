import KafkaProtocol
import KafkaWire
import Testing

@testable import RemoteLog

/// Tests the backups of the metadata and the removal of deleted topics, on a store in memory.
@Suite struct BackupWriterTests {
    private static let token = OwnerToken(generation: 0, id: KafkaUUID(high: 7, low: 7))
    private static let id = KafkaUUID(high: 5, low: 5)
    private static let layout = BucketLayout(topicID: id, partition: 0)
    private static let segment =
        layout.segmentKey(topic: "a-b", baseOffset: .zero, id: KafkaUUID(high: 1, low: 1)) + ".log"

    private let store = MemoryStore()
    private let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 1000)
    private let writer: BackupWriter

    init() {
        writer = BackupWriter(scheduler.client(), owner: Self.token)
        add(StoreOwner(token: Self.token, clusterID: "c"))
    }

    private func add(_ owner: StoreOwner) {
        store.objects[ClusterObjects.key(of: owner.token)] = owner.bytes
    }

    private func claim(at offset: Int64, generation: Int32 = 0) {
        let writer = WriterID(generation: generation, epoch: LeaderEpoch(0), brokerEpoch: 3)
        store.objects[Self.layout.claimKey(writer)] =
            Claim(topic: "a-b", topicID: Self.id, metadataOffset: Offset(offset)).bytes
        store.objects[Self.segment] = [1]
    }

    private func backup(at offset: Int64, hasTopic: Bool = false) -> ClusterBackup {
        var backup = ClusterBackup(clusterID: "c", metadataOffset: offset)
        let partitions = [ClusterBackup.Partition(replicas: [1], leaderEpoch: 0)]
        if hasTopic {
            backup.topics = [.init(name: "a-b", id: Self.id, configs: [:], partitions: partitions)]
        }
        return backup
    }

    /// Runs a round in which the requests that `fails` selects have no effect.
    @discardableResult
    private func update(
        _ backup: ClusterBackup, by other: BackupWriter? = nil,
        fails: (StoreRequest) -> Bool = { _ in false }
    ) throws -> [BackupWriter.Removal] {
        var result: Result<[BackupWriter.Removal], StoreError>?
        (other ?? writer).update(to: backup) { result = $0 }
        while case let effects = scheduler.takeEffects(), !effects.isEmpty {
            for effect in effects {
                switch effect {
                case .request(let ticket, _, let request):
                    let down = StoreOutcome.failure(StoreError(.unavailable, "down"))
                    scheduler.completed(ticket, fails(request) ? down : store.perform(request))
                case .job(let ticket, let work): scheduler.finished(ticket, work())
                }
            }
        }
        return try #require(result).get()
    }

    private var successor: BackupWriter { BackupWriter(scheduler.client(), owner: Self.token) }
    private var objects: ClusterObjects {
        ClusterObjects(store.objects.keys.map { ListedObject(key: $0, size: 0) })
    }

    @Test func writesOnlyChangedMetadataAndKeepsTheLastBackups() throws {
        try update(backup(at: 1))
        try update(backup(at: 2))
        try update(backup(at: 3), by: successor)
        #expect(objects.backups.map(\.offset) == [1])
        for offset in Int64(4)...8 { try update(backup(at: offset, hasTopic: offset % 2 == 0)) }
        #expect(objects.backups.map(\.offset) == [6, 7, 8])
    }

    /// KAFKA-17062: the objects go although no leader is there to delete them, also late ones.
    @Test func removesDeletedTopicAndItsLateWrites() throws {
        claim(at: 10)
        #expect(try update(backup(at: 10)) == [.init(topicID: Self.id, objects: 2)])
        store.objects[Self.segment] = [1]
        try update(backup(at: 11), by: successor)
        #expect(store.objects.keys.allSatisfy { $0.hasPrefix(ClusterObjects.prefix) })

        scheduler.setTime(monotonicMs: 0, wallMs: 1000 + BackupWriter.deletionRetentionMs)
        try update(backup(at: 11))
        #expect(objects.deletions.count == 1)
        scheduler.setTime(monotonicMs: 0, wallMs: 1001 + BackupWriter.deletionRetentionMs)
        try update(backup(at: 11))
        #expect(objects.deletions.isEmpty)
    }

    @Test func keepsObjectsWithoutEvidenceOfDeletion() throws {
        store.objects[Self.segment] = [1]
        #expect(try update(backup(at: 10)).isEmpty)
        claim(at: 1, generation: 1)
        #expect(try update(backup(at: 10)).isEmpty)
        claim(at: 11)
        #expect(try update(backup(at: 10)).isEmpty)
        #expect(try update(backup(at: 12, hasTopic: true)).isEmpty)
        #expect(store.objects[Self.segment] != nil && objects.deletions.isEmpty)
    }

    /// A topic that is created and deleted while the store fails has no claim and is in no backup.
    @Test func removesDeletedTopicThatHasOnlyAReport() throws {
        func report(at offset: Int64?, generation: Int32 = 0) throws -> String {
            var report = DeletionReport()
            report.metadataOffset = offset.map { Offset($0) }
            let key = DeletionReport.key(
                of: Self.id, generation: generation, brokerEpoch: 3, sequence: 1)
            store.objects[key] = try report.parts()[0].encoded()
            return key
        }
        _ = try report(at: 1, generation: 1)
        #expect(try update(backup(at: 10)).isEmpty)
        store.objects[try report(at: 1)] = [1]
        #expect(try update(backup(at: 10)).isEmpty)
        _ = try report(at: nil)
        #expect(try update(backup(at: 10)).isEmpty)
        _ = try report(at: 11)
        #expect(try update(backup(at: 10)).isEmpty)
        #expect(objects.deletions.isEmpty)
        #expect(try update(backup(at: 11)) == [.init(topicID: Self.id, objects: 2)])
    }

    @Test func deposedControllerChangesNothing() throws {
        store.objects[Self.segment] = [1]
        try update(backup(at: 20, hasTopic: true), by: successor)
        let before = store.objects
        #expect(try update(backup(at: 19)).isEmpty)
        #expect(store.objects == before)
    }

    /// An adopted topic may have no claim, so the previous backup is the only evidence.
    @Test(arguments: ["deleted/", "metadata/"])
    func evidenceSurvivesFailedWrite(_ folder: String) throws {
        store.objects[Self.segment] = [1]
        try update(backup(at: 5, hasTopic: true))
        #expect(throws: StoreError.self) {
            try update(backup(at: 6)) { request in
                guard case .put(let key, _) = request else { return false }
                return key.hasPrefix(ClusterObjects.prefix + folder)
            }
        }
        try update(backup(at: 7), by: successor)
        #expect(store.objects[Self.segment] == nil)
    }

    @Test func replacedClusterChangesNothing() throws {
        claim(at: 1)
        add(StoreOwner(token: OwnerToken(generation: 1, id: Self.id), clusterID: "d"))
        let before = store.objects
        #expect(throws: StoreError.self) { try update(backup(at: 5)) }
        #expect(store.objects == before)
    }

    @Test func newBackupSupersedesDamagedOne() throws {
        try update(backup(at: 1))
        store.objects[objects.backups[0].key] = [0]
        try update(backup(at: 2), by: successor)
        #expect(objects.newestBackup?.offset == 2)
    }

    @Test func backupSurvivesRoundTripAndDetectsDamage() throws {
        var plan = backup(at: 0, hasTopic: true)
        plan.topics[0].configs = ["retention.ms": "-1"]
        plan.topics[0].partitions[0].source = .init(
            version: CatalogVersion(generation: 1, epoch: LeaderEpoch(2), sequence: 3),
            offsets: Offset(4)..<Offset(9), maxTimestamp: 8)
        plan.records = [OwnerConfig(Self.token).record]
        plan.brokers = [1, 2]
        plan.nextProducerID = 1 << 41
        plan.omitted = ["é"]
        var bytes = try plan.encoded()
        #expect(try ClusterBackup(decoding: bytes, key: "k") == plan)
        bytes[try #require(bytes.firstIndex(of: UInt8(ascii: "9")))] = UInt8(ascii: "7")
        #expect(throws: StoreError.self) { try ClusterBackup(decoding: bytes, key: "k") }
    }

    @Test func ownerConfigIsParsedStrictly() {
        for config in [OwnerConfig(Self.token), OwnerConfig(Self.token, isPending: true)] {
            #expect(OwnerConfig(config.description) == config)
            #expect(OwnerConfig(config.record) == config)
        }
        for text in ["", ":pending", "0.\(Self.id)", "-000000001.\(Self.id)", "0000000000.x"] {
            #expect(OwnerConfig(text) == nil)
        }
    }
}
