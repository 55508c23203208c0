import KafkaRecords
import KafkaText
import KafkaWire
import LogStorage
import Testing

@testable import RemoteLog

/// A store with one partition's segments, laid out as Aiven's plug-in does.
final class KafkaBucket {
    static let topicID = KafkaUUID(high: 7, low: 7)
    static let folder = "orders-\(topicID)/0/"

    let store = MemoryStore()
    let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
    /// The keys that were read, in order.
    var reads: [String] = []
    /// The error with which reads fail.
    var readFailure: StoreError?
    private var random = SplitMix64(seed: 1)

    /// Returns a history from pairs of an epoch and its start offset.
    static func epochs(_ pairs: [(Int32, Int64)]) -> [EpochStart] {
        pairs.map { EpochStart(epoch: LeaderEpoch($0.0), startOffset: Offset($0.1)) }
    }

    /// Returns the `chunkIndex` member of a compressed segment.
    static func chunkIndex(chunk: Int, size: Int, stored: [Int]) throws -> JSONValue {
        func bytes(_ value: Int, _ width: Int) -> [UInt8] {
            (0..<width).reversed().map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
        }
        var packed = bytes(stored.count, 4)
        if let base = stored.dropLast().min() {
            packed += bytes(base, 4) + [3]
            for size in stored.dropLast() { packed += bytes(size - base, 3) }
        }
        packed += bytes(stored[stored.count - 1], 4)
        return [
            "type": "variable", "originalChunkSize": .integer(chunk),
            "originalFileSize": .integer(size),
            "transformedChunks": .string(Base64.encode(try zstd(packed))),
        ]
    }

    private static func zstd(_ bytes: [UInt8]) throws -> [UInt8] {
        // Bytes have no padding.
        try unsafe Compression.compress(bytes.span.bytes, as: .zstd)
    }

    /// Adds a segment that a leader with this history uploaded, and returns it.
    @discardableResult
    func add(
        _ range: Range<Int64>, _ history: [(Int32, Int64)] = [(0, 0)], byMartlet: Bool = false,
        content: [UInt8] = [1, 2, 3]
    ) -> RemoteSegment {
        let id =
            byMartlet ? SegmentManifest.newID(using: &random) : KafkaUUID.random(using: &random)
        let digits = String(range.lowerBound)
        let key = Self.folder + String(repeating: "0", count: 20 - digits.count) + digits + "-\(id)"
        let known = history.filter { $0.1 < range.upperBound }
        let checkpoint = "0\n\(known.count)\n" + known.map { "\($0.0) \($0.1)\n" }.joined()
        let end = checkpoint.utf8.count
        let offsets = Offset(range.lowerBound)..<Offset(range.upperBound)
        let segment = RemoteSegment(
            key: key, offsets: offsets, used: offsets, size: content.count, maxTimestamp: 5,
            indexes: RemoteSegment.Indexes(
                offset: 0..<0, timestamp: 0..<0, producerSnapshot: 0..<0, leaderEpoch: 0..<end,
                transaction: end..<end))
        store.objects[segment.logKey] = content
        store.objects[segment.indexesKey] = Array(checkpoint.utf8)
        store.objects[segment.manifestKey] =
            SegmentManifest(
                segment, id: id, topic: "orders", topicID: Self.topicID, partition: 0,
                broker: BrokerID(1), writtenMs: Int64(store.objects.count),
                epochs: Self.epochs(history)
            ).bytes
        return segment
    }

    /// Adds a segment whose content is compressed in chunks, and returns it.
    func addCompressed(_ content: [UInt8], chunk: Int) throws -> RemoteSegment {
        var segment = add(0..<10, content: content)
        let frames = try stride(from: 0, to: content.count, by: chunk).map { start in
            try Self.zstd(Array(content[start..<min(start + chunk, content.count)]))
        }
        let index = try Self.chunkIndex(
            chunk: chunk, size: content.count, stored: frames.map(\.count))
        try set("chunkIndex", to: index, in: segment)
        try set("compression", to: true, in: segment)
        store.objects[segment.logKey] = frames.flatMap { $0 }
        segment.isCompressed = true
        return segment
    }

    /// Sets a member of a segment's manifest.
    func set(_ name: String, to value: JSONValue, in segment: RemoteSegment) throws {
        let bytes = try #require(store.objects[segment.manifestKey])
        var manifest = try #require(JSONValue(parsing: bytes).object)
        manifest[name] = value
        store.objects[segment.manifestKey] = JSONValue.object(manifest).bytes
    }

    /// Runs an operation to completion, and checks that it completes once and changes no object.
    func run<Value>(_ start: (@escaping StoreClient.Then<Value>) -> Void) throws -> Value {
        var results: [Result<Value, StoreError>] = []
        start { results.append($0) }
        #expect(results.isEmpty)
        while case let effects = scheduler.takeEffects(), !effects.isEmpty {
            for effect in effects {
                switch effect {
                case .job(let ticket, let work): scheduler.finished(ticket, work())
                case .request(let ticket, _, let request):
                    scheduler.completed(ticket, perform(request))
                }
            }
        }
        try #require(results.count == 1)
        return try results[0].get()
    }

    private func perform(_ request: StoreRequest) -> StoreOutcome {
        switch request {
        case .put, .delete: Issue.record("the store was changed")
        case .list, .listFolders: break
        case .get(let key, _), .download(let key, _, _, _):
            reads.append(key)
            if let readFailure { return .failure(readFailure) }
        }
        return store.perform(request)
    }
}
