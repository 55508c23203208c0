import KafkaWire
import LogStorage
import Testing

@testable import RemoteLog

/// Tests the grace period of a deleted topic, and its races with a restore.
@Suite struct TopicRetentionTests {
    private static let token = OwnerToken(generation: 0, id: KafkaUUID(high: 7, low: 7))
    private static let id = KafkaUUID(high: 5, low: 5)
    private static let newID = KafkaUUID(high: 6, low: 6)
    private static let hourMs: Int64 = 3_600_000

    private let store = MemoryStore()
    private let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
    private let segment = RemoteSegment(
        key: BucketLayout(topicID: id, partition: 0)
            .segmentKey(topic: "t", baseOffset: .zero, id: id),
        offsets: Offset(0)..<Offset(1), used: Offset(0)..<Offset(1), size: 1, maxTimestamp: 0,
        indexes: .init(
            offset: 0..<1, timestamp: 1..<1, producerSnapshot: 1..<1, leaderEpoch: 1..<1,
            transaction: 1..<1))

    /// Deletes a topic with one segment, with a grace period of 3 hours.
    init() throws {
        store.objects[ClusterObjects.key(of: Self.token)] =
            StoreOwner(token: Self.token, clusterID: "c").bytes
        let encoding = CatalogEncoding(
            Catalog(
                topic: "t", topicID: Self.id, partition: 0,
                version: .init(generation: 0, epoch: LeaderEpoch(1), sequence: 1), writtenMs: 0,
                logStartOffset: .zero, epochs: [], segments: [segment]))
        store.objects[encoding.key] = encoding.bytes
        for key in segment.objectKeys { store.objects[key] = [1] }
        var backup = ClusterBackup(clusterID: "c", metadataOffset: 1)
        backup.topics = [.init(name: "t", id: Self.id, configs: ["a": "b"], partitions: [])]
        let first = controller()
        _ = try run { first.update(to: backup, then: $0) }
        try round(first)
    }

    private var isKept: Bool { store.objects[segment.logKey] != nil }

    private func controller(graceMs: Int64 = 3 * hourMs) -> BackupWriter {
        let writer = BackupWriter(scheduler.client(), owner: Self.token)
        writer.retention.graceMs = graceMs
        return writer
    }

    private func run<Value>(_ start: (@escaping StoreClient.Then<Value>) -> Void) throws -> Value {
        var result: Result<Value, StoreError>?
        start { result = $0 }
        store.drain(scheduler)
        return try #require(result).get()
    }

    /// Runs one round now, and one after a time.
    private func round(_ writer: BackupWriter, afterMs ms: Int64 = 0, wallMs: Int64 = 0) throws {
        for step in [0, ms] {
            scheduler.setTime(monotonicMs: scheduler.monotonicMs + step, wallMs: wallMs)
            _ = try run { writer.update(to: .init(clusterID: "c", metadataOffset: 2), then: $0) }
        }
    }

    private func plan(partitions: Int = 1) throws -> TopicRestore {
        let survey = try run { StoreSurvey.load(from: scheduler.client(), then: $0) }
        var source = try #require(survey.restorableTopics(named: "t").first)
        if partitions > 1 {
            source.partitions[Int32(partitions - 1)] = .init(writer: .restore(generation: 0))
        }
        let restore = TopicRestore(source, in: survey, as: "t", id: Self.newID, scheduler.client())
        try run { restore.plan(then: $0) }
        return restore
    }

    private func write(_ restore: TopicRestore) throws {
        let makeFile = { () throws(FileError) in try MemoryFileSystem().open("/f", .create) }
        try run { restore.write(makeFile: makeFile, then: $0) }
    }

    @Test func periodSurvivesRestartsAWrongClockAndAControllerWithoutTheConfig() throws {
        try round(controller(), afterMs: Self.hourMs, wallMs: 1 << 50)
        try round(controller(graceMs: 0), afterMs: Self.hourMs)
        let last = controller()
        try round(last, afterMs: Self.hourMs - 1)
        #expect(try isKept && plan().definition?.configs == ["a": "b"])
        try round(last, afterMs: 1)
        #expect(!isKept)
    }

    @Test func shorterPeriodAppliesToEarlierDeletions() throws {
        try round(controller(graceMs: 1), afterMs: 1)
        #expect(!isKept)
    }

    @Test func restoreFailsOnceThePeriodHasEnded() throws {
        let restore = try plan()
        store.objects[RetainedTopic.Entry.grace(ms: 0).key(of: Self.id)] = ClusterObjects.marker
        let error = #expect(throws: StoreError.self) { try write(restore) }
        #expect(error?.description.contains("grace period has ended") == true)
    }

    @Test func interruptedRestoreKeepsTheSegmentsUntilItExpires() throws {
        try write(plan())
        #expect(try plan().source.id == Self.id)
        // These keys are the stored format.
        let keys = store.objects.keys.filter { $0.hasPrefix("martlet/cluster/retained/") }
        #expect(
            keys.map { String($0.dropFirst(25)) }.sorted() == [
                "\(Self.id)/definition.1", "\(Self.id)/grace.10800000",
                "\(Self.id)/shared.\(Self.newID)", "\(Self.newID)/pending.604800000",
            ])
        let writer = controller()
        try round(writer, afterMs: TopicRestore.pendingMs - 1)
        #expect(isKept)
        for _ in 0..<2 { try round(writer, afterMs: 1) }
        #expect(store.objects.keys.allSatisfy { $0.hasPrefix(ClusterObjects.prefix) })
        #expect(!store.objects.keys.contains { $0.hasPrefix(RetainedTopic.prefix) })
    }

    @Test func archivedSegmentFailsThePlan() throws {
        let restore = try plan()
        var result: Result<Void, StoreError>?
        restore.plan { result = $0 }
        while case let effects = scheduler.takeEffects(), !effects.isEmpty {
            for effect in effects {
                switch effect {
                case .job(let ticket, let work): scheduler.finished(ticket, work())
                case .request(let ticket, _, let request):
                    scheduler.completed(ticket, store.perform(request).map(archived))
                }
            }
        }
        let outcome = try #require(result)
        let error = #expect(throws: StoreError.self) { try outcome.get() }
        #expect(error?.description.contains("offsets 0 to 0 of partition 0") == true)
    }

    private func archived(_ response: StoreResponse) -> StoreResponse {
        guard case .objects(let all) = response else { return response }
        return .objects(all.map { ListedObject(key: $0.key, size: $0.size, isArchived: true) })
    }

    @Test func partitionsAreLimited() throws {
        #expect(try plan(partitions: TopicRestore.maxPartitions).partitions.count == 10_000)
        #expect(throws: StoreError.self) { try plan(partitions: TopicRestore.maxPartitions + 1) }
    }
}
