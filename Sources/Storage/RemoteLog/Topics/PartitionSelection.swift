import KafkaRecords
import KafkaWire
import LogStorage

/// The records of one partition that a restored topic starts with.
package struct PartitionSelection {
    package let partition: Int32
    package let startOffset: Offset
    package internal(set) var segments: [RemoteSegment]
    /// The first offset of each transaction that is open at the end, which the leader aborts.
    package private(set) var openTransactions: [ProducerID: Offset] = [:]
    /// The catalog that has the records; `nil` if the partition has none.
    package let source: Catalog?
    package let epochs: [EpochStart]
    /// The offsets that the deleted topic had after those in the store; `nil` if there were none,
    /// if they are unknown, or if a cut precedes them.
    package private(set) var lostOffsets: Range<Offset>?
    /// Whether the selection ends before a stored batch with a later timestamp.
    package private(set) var isCut = false
    /// The number of records after a cut whose batches are not later than its time.
    package private(set) var earlierRecords: Int64 = 0
    /// The first offset that was not searched for such records; `nil` if all were.
    package private(set) var unsearchedOffset: Offset?
    /// The largest selected timestamp of each last segment that is selected in part, by key.
    private var selectedTimestamps: [String: Int64] = [:]

    /// The size of the segments after a cut that are searched for earlier records, in bytes.
    private static let maxSearchedBytes = 256 << 20

    /// Selects a catalog's records or, if `isAbandoned`, the branch that it abandoned last.
    ///
    /// - Parameter deleted: The partition's offsets at its deletion, if they are known.
    init(partition: Int32, of catalog: Catalog?, isAbandoned: Bool, deleted: Range<Offset>? = nil) {
        self.partition = partition
        source = catalog
        let branch = catalog?.abandoned.last
        segments = (isAbandoned ? branch?.segments : catalog?.segments) ?? []
        epochs = (isAbandoned ? branch?.epochs : catalog?.epochs) ?? []
        let first = isAbandoned ? segments.first?.used.lowerBound : nil
        let start = max(
            catalog?.logStartOffset ?? .zero, first ?? .zero, deleted?.lowerBound ?? .zero)
        startOffset = start
        guard let deleted else { return }
        segments.removeAll { $0.used.upperBound <= start }
        if endOffset < deleted.upperBound { lostOffsets = endOffset..<deleted.upperBound }
    }

    /// The offset after the last record.
    package var endOffset: Offset { segments.last?.used.upperBound ?? startOffset }

    /// The segments with the timestamps by which they expire in the restored topic, whose leader
    /// keeps only the selected batches of the last ones.
    package var expiringSegments: [RemoteSegment] {
        segments.map { stored in
            var segment = stored
            segment.maxTimestamp = selectedTimestamps[stored.key] ?? stored.maxTimestamp
            return segment
        }
    }

    /// Returns the selection up to the first batch that has a timestamp after `timeMs`. It
    /// downloads the segment that has this batch, and later ones to count their earlier records.
    func cut(
        after timeMs: Int64, from index: Int = 0, _ client: StoreClient,
        then: @escaping StoreClient.Then<Self>
    ) {
        guard let index = segments[index...].firstIndex(where: { $0.maxTimestamp > timeMs }) else {
            return then(.success(self))
        }
        var end: Offset?
        var kept = self
        scan(segments[index], client) { header in
            guard end == nil else { return kept.count(header, ifNotAfter: timeMs) }
            if header.maxTimestamp > timeMs, header.nextOffset > startOffset {
                end = header.baseOffset
            }
        } then: { result in
            result.continuing(then) {
                guard let end else {
                    return cut(after: timeMs, from: index + 1, client, then: then)
                }
                kept.isCut = true
                kept.lostOffsets = nil
                kept.segments = segments.filter { max($0.used.lowerBound, startOffset) < end }
                if kept.segments.count > index {
                    kept.segments[index].used = segments[index].used.lowerBound..<end
                    kept.segments[index].fingerprint = nil
                }
                kept.counting(notAfter: timeMs, in: segments[(index + 1)...], client, then: then)
            }
        }
    }

    /// Returns the selection with the earlier records of omitted segments counted. An unreadable
    /// segment is not an error, because a cut is the way to restore the records before it.
    private func counting(
        notAfter timeMs: Int64, in omitted: ArraySlice<RemoteSegment>, _ client: StoreClient,
        then: @escaping StoreClient.Then<Self>
    ) {
        var found = self
        var bytes = 0
        inParallel(Array(omitted), limit: 1) { segment, done in
            let skip = {
                found.unsearchedOffset = found.unsearchedOffset ?? segment.used.lowerBound
            }
            guard bytes < Self.maxSearchedBytes else {
                skip()
                return done(.success(()))
            }
            bytes += Int(segment.size)
            scan(segment, client, visit: { found.count($0, ifNotAfter: timeMs) }) { result in
                if case .failure = result { skip() }
                done(.success(()))
            }
        } then: { result in
            then(result.map { found })
        }
    }

    private mutating func count(_ header: RecordBatchHeader, ifNotAfter timeMs: Int64) {
        guard !header.isControl, header.maxTimestamp <= timeMs else { return }
        earlierRecords += Int64(header.recordCount)
    }

    /// Returns the selection with `openTransactions` and `expiringSegments` set.
    func inspectingEnd(_ client: StoreClient, then: @escaping StoreClient.Then<Self>) {
        var found = self
        let first = segments.lastIndex { $0.used.upperBound == $0.offsets.upperBound } ?? 0
        inParallel(Array(segments[first...]), limit: 1) { segment, done in
            guard segment.used.upperBound < segment.offsets.upperBound else {
                return client.producerSnapshot(of: segment) { result in
                    done(result.map { found.openTransactions = $0?.openTransactions ?? [:] })
                }
            }
            scan(segment, client, visit: { found.track($0, in: segment) }, then: done)
        } then: { result in
            then(result.map { found })
        }
    }

    private mutating func track(_ header: RecordBatchHeader, in segment: RemoteSegment) {
        if header.maxTimestamp > selectedTimestamps[segment.key] ?? RecordBatchHeader.noTimestamp {
            selectedTimestamps[segment.key] = header.maxTimestamp
        }
        guard header.isTransactional else { return }
        let first = openTransactions[header.producerID] ?? header.baseOffset
        openTransactions[header.producerID] = header.isControl ? nil : first
    }

    private func scan(
        _ segment: RemoteSegment, _ client: StoreClient,
        visit: @escaping (RecordBatchHeader) -> Void, then: @escaping StoreClient.Then<Void>
    ) {
        let visitUsed = { (chunk: SegmentBatches.Chunk) throws(StoreError) -> Void in
            for batch in chunk.batches where segment.used.contains(batch.header.lastOffset) {
                visit(batch.header)
            }
        }
        SegmentBatches(segment, from: client).read(visit: visitUsed, then: then)
    }
}
