import KafkaWire
import LogStorage
import RemoteLog
import Testing

/// Builds catalogs of one partition from plain numbers.
enum CatalogSamples {
    static let topicID = KafkaUUID(high: 7, low: 9)
    static let layout = BucketLayout(topicID: topicID, partition: 3)

    static func offsets(_ range: Range<Int64>) -> Range<Offset> {
        Offset(range.lowerBound)..<Offset(range.upperBound)
    }

    /// Returns a segment with 10 bytes for each offset, whose largest timestamp is its end offset.
    static func segment(_ range: Range<Int64>, id: UInt64 = 1) -> RemoteSegment {
        RemoteSegment(
            key: layout.segmentKey(
                topic: "t", baseOffset: Offset(range.lowerBound), id: KafkaUUID(high: id, low: 2)),
            offsets: offsets(range), used: offsets(range), size: 10 * range.count,
            maxTimestamp: range.upperBound,
            indexes: .init(
                offset: 0..<8, timestamp: 8..<20, producerSnapshot: 20..<30, leaderEpoch: 30..<38,
                transaction: 38..<38))
    }

    /// Returns segments of 10 offsets each.
    static func segments(_ range: Range<Int64>, id: UInt64 = 1) -> [RemoteSegment] {
        stride(from: range.lowerBound, to: range.upperBound, by: 10).map {
            segment($0..<$0 + 10, id: id)
        }
    }

    /// Converts the start offset of each epoch.
    static func epochs(_ starts: [Int32: Int64]) -> [EpochStart] {
        starts.sorted { $0.key < $1.key }.map {
            EpochStart(epoch: LeaderEpoch($0.key), startOffset: Offset($0.value))
        }
    }

    static func catalog(
        _ segments: [RemoteSegment], start: Int64? = nil, epochs starts: [Int32: Int64] = [0: 0],
        sequence: Int64 = 1, abandoned: [CatalogBranch] = [], isBackup: Bool = false
    ) -> Catalog {
        Catalog(
            topic: "t", topicID: topicID, partition: 3,
            version: CatalogVersion(generation: 0, epoch: LeaderEpoch(0), sequence: sequence),
            writtenMs: 1234,
            logStartOffset: start.map { Offset($0) } ?? segments.first?.used.lowerBound ?? .zero,
            epochs: epochs(starts), segments: segments, abandoned: abandoned, isBackup: isBackup)
    }

    static func log(
        start: Int64 = 0, local: Int64? = nil, end: Int64, epochs starts: [Int32: Int64] = [0: 0]
    ) -> Lineage {
        Lineage(
            logStartOffset: Offset(start), localStartOffset: Offset(local ?? start),
            endOffset: Offset(end), epochs: epochs(starts))
    }
}

/// One process's connection to a store in memory, whose requests a test can interleave with others.
final class CatalogProcess {
    let store: MemoryStore
    let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
    /// Called before each request. An error fails the request, which then has no effect.
    var intercept: (StoreRequest) throws -> StoreError? = { _ in nil }
    private(set) var requests: [StoreRequest] = []

    init(_ store: MemoryStore) { self.store = store }

    var loader: CatalogLoader {
        CatalogLoader(scheduler.client(), topicID: CatalogSamples.topicID, partition: 3)
    }

    /// Runs an operation to completion.
    func run<Value>(_ start: (@escaping StoreClient.Then<Value>) -> Void) throws -> Value {
        var result: Result<Value, StoreError>?
        start { result = $0 }
        while case let effects = scheduler.takeEffects(), !effects.isEmpty {
            for effect in effects {
                switch effect {
                case .job(let ticket, let work): scheduler.finished(ticket, work())
                case .request(let ticket, _, let request):
                    requests.append(request)
                    let error = try intercept(request)
                    scheduler.completed(
                        ticket, error.map { .failure($0) } ?? store.perform(request))
                }
            }
        }
        return try #require(result).get()
    }

    func newest() throws -> Catalog? { try run { loader.newest(then: $0) } }

    /// Returns the newest catalog, or `nil` if it cannot be confirmed.
    func confirmed() throws -> Catalog? {
        let found = try run { loader.inspect(then: $0) }
        return found.isConfirmed ? found.catalog : nil
    }
}

extension [RemoteSegment] {
    /// The offsets in use, as plain numbers.
    var usedNumbers: [Range<Int64>] {
        map { $0.used.lowerBound.rawValue..<$0.used.upperBound.rawValue }
    }
}
