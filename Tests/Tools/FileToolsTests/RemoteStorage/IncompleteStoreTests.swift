import BrokerCore
import Foundation
import KafkaWire
import RemoteLog
import Testing

@testable import TieredStorage

/// Tests the verdict on a store that lacks objects, and the restore of what exists.
@Suite struct IncompleteStoreTests {
    private let cluster: LostCluster
    private let catalog: Catalog

    init() throws {
        cluster = try LostCluster()
        catalog = try cluster.tier("t", [batches(0, 1), batches(2, 3), batches(4, 5)])
    }

    private func remove(_ key: String) throws {
        try FileManager.default.removeItem(atPath: cluster.path(of: key))
    }

    @Test(arguments: [0, 1, 2], [true, false])
    func unusableSegmentNeedsADecision(index: Int, isShort: Bool) throws {
        let key = catalog.segments[index].logKey
        if isShort { try cluster.put(key, [1]) } else { try remove(key) }
        let before = try cluster.keys
        let offsets = "offsets \(2 * index) to \(2 * index + 1)"
        let (code, text) = cluster.run("verify")
        #expect(code == 1 && text.contains(offsets) && text.contains("--incomplete"))
        expectFailure(offsets) { try cluster.restore() }
        #expect(try cluster.keys == before)

        try cluster.restore(1, "--incomplete", "truncate")
        #expect(try cluster.end("t") == Int64(2 * index))
        try cluster.wipe()
        let output = try cluster.restore(1, "--incomplete", "keep", "--new-plan")
        #expect(try output.contains(offsets) && cluster.end("t") == (index == 2 ? 4 : 6))
    }

    @Test func olderPointReplacesOneThatTheCatalogDoesNotReach() throws {
        let state = try cluster.backUp("state", batches(0, 1))
        try cluster.takePoint([(catalog, 4), (state, 1)])
        try cluster.takePoint([(catalog, 9), (state, 2)])
        let (code, text) = cluster.run("verify")
        #expect(code == 1 && text.contains("offsets 6 to 8 of t-0"))
        expectFailure("offsets 6 to 8 of t-0") { try cluster.restore() }
        #expect(try !cluster.restore(1, "--incomplete", "truncate").contains("Warning"))
        #expect(try cluster.end("t") == 6 && cluster.end("state") == 1)
    }

    @Test func truncationBelowEveryPointIsAWarning() throws {
        try cluster.takePoint([(catalog, 6)])
        try remove(catalog.segments[1].indexesKey)
        let output = try cluster.restore(1, "--incomplete", "truncate")
        #expect(output.contains("t-0 lacks offsets 2 to 5 of the recovery point"))
    }

    @Test func damagedPointIsNotIgnored() throws {
        let key = try cluster.takePoint([(catalog, 6)])
        try cluster.put(key, [1])
        #expect(cluster.run("verify").code == 1)
        expectFailure("corrupt: \(key)") { try cluster.restore() }
        #expect(try cluster.restore(1, "--incomplete", "keep").contains("Warning"))
    }

    @Test func archivedObjectIsUnusable() throws {
        let store = ArchivingStore(archived: catalog.segments[0].logKey)
        for key in try cluster.keys { store.memory.objects[key] = try cluster.get(key) }
        let survey = try store.survey()
        let line = "archived: \(store.archived): offsets 0 to 1"
        let report = try store.run { StoreVerification($0).run(survey, then: $1) }
        #expect(report.findings.map(\.description) == [line])
        let restore = ClusterRestore(store: store, nodeID: 1, staticConfigs: [:], nowMs: 2000)
        var random = SystemRandomNumberGenerator()
        expectFailure(line) { _ = try restore.createPlan(using: &random) }
    }
}

/// A store that lists one object as archived.
private struct ArchivingStore: SynchronousStore {
    let archived: String
    let memory = MemoryStore()
    let location = "archive"

    func run<Value>(
        _ start: (StoreClient, @escaping StoreClient.Then<Value>) -> Void
    ) throws -> Value {
        let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
        var result: Result<Value, StoreError>?
        start(scheduler.client()) { result = $0 }
        while scheduler.isBusy {
            for effect in scheduler.takeEffects() {
                switch effect {
                case .job(let ticket, let work): scheduler.finished(ticket, work())
                case .request(let ticket, _, let request):
                    scheduler.completed(ticket, memory.perform(request).map(marked))
                }
            }
        }
        return try #require(result).get()
    }

    private func marked(_ response: StoreResponse) -> StoreResponse {
        guard case .objects(let all) = response else { return response }
        return .objects(
            all.map { .init(key: $0.key, size: $0.size, isArchived: $0.key == archived) })
    }
}
