import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog

/// The part of one uploaded partition that a restore uses.
struct RestoredLog {
    /// The maximum decompressed size of a batch, in bytes.
    private static let decompressedLimit = 256 << 20

    /// The source of the records. It is empty if the store has no catalog of the partition.
    var catalog: Catalog
    /// The log start offset and the end.
    var offsets: Range<Offset>
    /// The end at the recovery point, if later records follow it.
    var pointEnd: Offset?
    /// The records that each replica appends.
    var appended: [ClusterBackup.AppendedRecord] = []

    /// Uses all of a catalog.
    init(_ catalog: Catalog) {
        self.catalog = catalog
        offsets = catalog.logStartOffset..<catalog.endOffset
    }

    var name: String { "\(catalog.topic)-\(catalog.partition)" }
    var segments: [RemoteSegment] { catalog.segments(within: offsets) }

    /// Drops the records from `offset` on.
    mutating func end(at offset: Offset) {
        offsets = offsets.lowerBound..<max(offsets.lowerBound, min(offset, offsets.upperBound))
    }

    /// Passes each batch within `range` to `visit`, until that returns false.
    func read(
        _ range: Range<Offset>, from client: StoreClient,
        visit: @escaping (RecordBatchHeader, [UInt8]) throws -> Bool,
        then: @escaping StoreClient.Then<Void>
    ) {
        var continues = true
        func next(
            _ reader: SegmentBatches, _ used: Range<Offset>,
            _ done: @escaping StoreClient.Then<Void>
        ) {
            guard continues else { return done(.success(())) }
            reader.next { result in
                result.continuing(done) { chunk in
                    guard let chunk else { return done(.success(())) }
                    for batch in chunk.batches
                    where continues && used.contains(batch.header.lastOffset) {
                        do {
                            continues = try visit(batch.header, Array(chunk.bytes[batch.range]))
                        } catch {
                            let place = "the batch at offset \(batch.header.baseOffset) of \(name)"
                            return done(.failure(.init(.corrupt, "\(place) is corrupt: \(error)")))
                        }
                    }
                    next(reader, used, done)
                }
            }
        }
        inParallel(
            catalog.segments(within: range), limit: 1,
            { next(SegmentBatches($0, from: client), $0.used.clamped(to: range), $1) }, then: then)
    }

    /// Returns the records of a batch; none for a transaction marker.
    static func records(_ header: RecordBatchHeader, _ bytes: [UInt8]) throws -> [Record] {
        guard !header.isControl else { return [] }
        // Bytes have no padding.
        return try BatchReader.records(unsafe bytes.span.bytes, limit: decompressedLimit)
    }
}

extension SynchronousStore {
    /// Runs `work` for each item, several at a time.
    func forEach<Item>(
        _ items: [Item],
        _ work: @escaping (Item, StoreClient, @escaping StoreClient.Then<Void>) -> Void
    ) throws {
        try run { client, done in inParallel(items, limit: 8, { work($0, client, $1) }, then: done)
        }
    }
}
