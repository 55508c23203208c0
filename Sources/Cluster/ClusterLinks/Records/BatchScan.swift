import KafkaRecords
import KafkaWire

/// A summary of the headers of fetched batches.
struct BatchScan {
    /// The size of the complete batches.
    private(set) var bytes = 0
    /// Whether the first batch starts before the expected offset.
    private(set) var overlaps = false
    /// Whether compaction has removed records. The legacy formats do not reveal that.
    private(set) var hasGap = false
    /// Whether a batch has no leader epoch, as in the legacy formats.
    private(set) var lacksEpoch = false
    private(set) var maxTimestamp: Int64 = 0

    init(_ records: RawSpan, after end: Offset) {
        var next = end
        while let header = try? RecordBatchHeader(records, at: bytes),
            header.sizeInBytes <= records.byteCount - bytes
        {
            if bytes == 0 { overlaps = header.baseOffset < end }
            let isSparse = Int64(header.recordCount) <= Int64(header.lastOffsetDelta)
            if header.magic >= 2, header.baseOffset > next || isSparse { hasGap = true }
            if header.partitionLeaderEpoch == .none { lacksEpoch = true }
            next = header.nextOffset
            maxTimestamp = max(maxTimestamp, header.maxTimestamp)
            bytes += header.sizeInBytes
        }
    }
}

/// Limits the copied bytes that are not yet synced and replicated. Fetches do not wait for that,
/// but a leader that ran far ahead would fill the page cache and drop its followers from the ISR.
struct Backlog {
    /// The size of a window. At most two are uncommitted, plus one response each.
    static let windowBytes = 32 << 20

    private var bytes = 0
    private var windowStart = Offset.zero

    mutating func add(_ count: Int) { bytes += count }

    /// Returns whether the log, which ends at `end`, may take another response.
    mutating func admits(end: Offset, _ highWatermark: () -> Offset?) -> Bool {
        guard bytes >= Self.windowBytes else { return true }
        guard let committed = highWatermark(), committed >= windowStart else { return false }
        bytes = 0
        windowStart = end
        return true
    }
}
