import KafkaRecords
import KafkaWire

/// Decides, batch by batch, which records compaction retains.
///
/// Offsets never change. A batch that loses records keeps its first and last offset, and therefore
/// its producer's sequence numbers.
struct BatchCleaner {
    /// Parameters that are constant for a whole cleaning pass.
    struct Rules: Sendable {
        /// Milliseconds since the epoch.
        var now: Int64
        /// `delete.retention.ms`.
        var deleteRetentionMs: Int64
        /// The maximum decompressed size of one batch's records, in bytes.
        var decompressionLimit: Int
        var highWatermark: Offset
        /// The active producers. The last batch of each is retained even if it becomes empty.
        var producers: ProducerStates
        /// The time by which delete horizons have passed, if `now` is not trusted for that. New
        /// horizons count from `now`, which is later.
        var expiryMs: Int64?
        /// The offsets that the pass does not map, because the checkpoint has them as cleaned.
        var unmapped = Offset.zero..<Offset.zero
    }

    /// The result of cleaning a batch.
    enum Outcome: Equatable {
        case dropped
        /// Copied byte for byte.
        case kept
        /// Rebuilt with `count` remaining records, which may be 0.
        case rewritten([UInt8], count: Int)
    }

    let rules: Rules
    var transactions = CleanedTransactions()
    /// Batches in message formats 0 and 1 cannot store a delete horizon, so tombstone retention is
    /// decided per segment, by its age.
    var keepsLegacyTombstones = true
    /// Aborted transactions to add to the cleaned segment's transaction index. The caller drains
    /// this array.
    var listed: [AbortedTransaction] = []
    /// The first tombstone that no pass has mapped, although it is below the cleaner's checkpoint,
    /// which has no checksum. Its key's earlier records may remain, so it gets no delete horizon,
    /// and the next pass must start with it.
    private(set) var firstUnmappedTombstone: Offset?

    init(rules: Rules) { self.rules = rules }

    /// Cleans the batch in `bytes` and returns the outcome.
    mutating func clean(
        _ bytes: RawSpan, _ header: RecordBatchHeader, _ map: OffsetMap
    ) throws(BatchError) -> Outcome {
        let batch = try classify(bytes, header)
        let stays = isNeededEmpty(header)
        if batch.dropsAllRecords && !stays { return .dropped }
        // Batches beyond the range of the offset map are kept unchanged.
        if !batch.dropsAllRecords && header.magic == 2 && header.baseOffset > map.latestOffset {
            return .kept
        }
        let kept: Kept =
            batch.dropsAllRecords ? Kept(changed: true) : try filter(bytes, header, batch, map)
        firstUnmappedTombstone = firstUnmappedTombstone ?? kept.unmappedTombstone
        guard kept.records.isEmpty else { return try rewrite(header, batch, kept) }
        // The legacy formats have no producer IDs and cannot represent an empty batch.
        guard stays, header.magic == 2 else { return .dropped }
        return header.recordCount == 0
            ? .kept : .rewritten(RecordBatchBuilder.emptyBatch(like: header), count: 0)
    }

    // MARK: Transactions

    private struct Class {
        /// Whether all records are dropped: aborted data, or a marker past its delete horizon.
        var dropsAllRecords: Bool
        /// Whether this is a transaction marker whose transaction has no records left, so that its
        /// delete horizon can be set.
        var isEmptyMarker = false
    }

    private mutating func classify(
        _ bytes: RawSpan, _ header: RecordBatchHeader
    ) throws(BatchError) -> Class {
        guard header.isControl else {
            return Class(dropsAllRecords: transactions.isAborted(header))
        }
        let marker = transactions.end(header, type: try Self.controlType(bytes, header))
        if let listed = marker.listed { self.listed.append(listed) }
        let isPastHorizon =
            header.deleteHorizonMs.map { $0 <= rules.expiryMs ?? rules.now } ?? false
        if PlantedBug.droppedMarker.isPlanted { return Class(dropsAllRecords: true) }
        return Class(
            dropsAllRecords: marker.isEmpty && isPastHorizon, isEmptyMarker: marker.isEmpty)
    }

    /// Returns the marker type of a control batch, or `nil` for an emptied batch or an unknown
    /// type.
    static func controlType(
        _ bytes: RawSpan, _ header: RecordBatchHeader
    ) throws(BatchError) -> ControlRecordType? {
        guard header.recordCount > 0 else { return nil }
        let records = try BatchReader.records(bytes, limit: controlBatchLimit)
        guard let first = records.first else { return nil }
        return try ControlRecordType.parse(first)
    }
    /// The maximum size of a control batch in bytes. Real ones are a few dozen bytes long.
    private static let controlBatchLimit = 1 << 20

    /// Returns whether the batch must be retained even if empty, because it preserves a producer's
    /// last sequence or epoch, or ends at the high watermark.
    private func isNeededEmpty(_ header: RecordBatchHeader) -> Bool {
        if header.nextOffset == rules.highWatermark { return true }
        guard header.hasProducerID, let last = rules.producers[header.producerID] else {
            return false
        }
        if let offset = last.lastBatch?.lastOffset { return header.lastOffset == offset }
        return header.isControl && header.producerEpoch == last.producerEpoch
    }

    // MARK: Records

    private struct Kept {
        var records: [Record] = []
        /// Whether records were dropped or the batch uses a legacy format.
        var changed: Bool
        var hasTombstone = false
        var unmappedTombstone: Offset?
    }

    private func filter(
        _ bytes: RawSpan, _ header: RecordBatchHeader, _ batch: Class, _ map: OffsetMap
    ) throws(BatchError) -> Kept {
        var kept = Kept(changed: header.magic < 2)
        var previous = Offset(-1)
        for record in try BatchReader.records(bytes, limit: rules.decompressionLimit) {
            guard record.offset > previous, record.offset <= header.lastOffset else {
                throw .invalid("the record at offset \(record.offset) is out of order in its batch")
            }
            previous = record.offset
            if header.isControl || retains(record, header, map) {
                let isTombstone = record.value == nil && record.offset <= map.latestOffset
                kept.hasTombstone = kept.hasTombstone || isTombstone
                // The pass that maps a tombstone gives it a delete horizon.
                if isTombstone, header.magic == 2, header.deleteHorizonMs == nil, !header.isControl,
                    rules.unmapped.contains(record.offset)
                {
                    kept.unmappedTombstone = kept.unmappedTombstone ?? record.offset
                }
                kept.records.append(record)
            } else {
                kept.changed = true
            }
        }
        return kept
    }

    private func retains(
        _ record: Record, _ header: RecordBatchHeader, _ map: OffsetMap
    ) -> Bool {
        guard record.offset <= map.latestOffset else { return true }
        // Drop a record without a key, which is invalid in a compacted log.
        guard let key = record.key else { return false }
        if PlantedBug.earlyTombstone.isPlanted { return record.value != nil }
        if PlantedBug.droppedValue.isPlanted, map.get(key) == record.offset { return false }
        if let latest = map.get(key), latest > record.offset { return false }
        if record.value != nil { return true }
        guard header.magic == 2 else { return keepsLegacyTombstones }
        let isKept = header.deleteHorizonMs.map { rules.expiryMs ?? rules.now < $0 } ?? true
        sometimes(.tombstoneExpired, when: !isKept)
        return isKept
    }

    /// Rebuilds the batch with the retained records. Tombstones and empty markers get their delete
    /// horizon in the first cleaning pass that sees them (KIP-534).
    private func rewrite(
        _ header: RecordBatchHeader, _ batch: Class, _ kept: Kept
    ) throws(BatchError) -> Outcome {
        let begins =
            header.deleteHorizonMs == nil && kept.unmappedTombstone == nil
            && (batch.isEmptyMarker || (kept.hasTombstone && !header.isControl))
        if !kept.changed && !begins { return .kept }
        var options = RecordBatchBuilder.Options(like: header)
        if begins {
            sometimes(.deleteHorizonSet)
            options.deleteHorizonMs = rules.now.saturatingSum(rules.deleteRetentionMs)
        }
        if header.magic < 2, let first = kept.records.first { options.baseOffset = first.offset }
        var builder = RecordBatchBuilder(options)
        for record in kept.records { builder.append(record) }
        do throws(CompressionError) {
            let bytes = try builder.finish(lastOffset: header.magic == 2 ? header.lastOffset : nil)
            return .rewritten(bytes, count: kept.records.count)
        } catch {
            throw .compression(error)
        }
    }
}
