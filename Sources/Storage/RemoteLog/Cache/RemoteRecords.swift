import KafkaWire
import LogStorage

/// A request for the batches at an offset of a partition's remote segments.
package struct RemoteRequest {
    package let catalog: Catalog
    package let store: StoreRole
    /// The first wanted offset, and the offset from which nothing needs to be downloaded.
    package var offsets: Range<Offset>
    /// Whether the aborted transactions are needed.
    package var listsAborted = false
    /// The monotonic time in ms until which the requester waits.
    package var deadlineMs: Int64
    /// Allows skipping records with earlier timestamps.
    var notBefore: Int64?

    package init(catalog: Catalog, store: StoreRole, offsets: Range<Offset>, deadlineMs: Int64) {
        self.catalog = catalog
        self.store = store
        self.offsets = offsets
        self.deadlineMs = deadlineMs
    }

    /// Returns a segment of the catalog.
    subscript(index: Int) -> StoredSegment {
        StoredSegment(
            segment: catalog.segments[index], store: store,
            partition: TopicPartition(topic: catalog.topic, partition: catalog.partition))
    }
}

/// The result of a `RemoteRequest`.
package struct RemoteRecords: Sendable {
    /// The catalog that the result is based on.
    package let catalog: Catalog
    /// A range that starts at or before the requested offset, and whose records are all in `block`.
    package let offsets: Range<Offset>
    /// The batches; `nil` if compaction has left none in `offsets`.
    package let block: CachedBlock?
    /// The aborted transactions that may have records in `offsets`; `nil` if not requested.
    package let aborted: [AbortedTransaction]?
    /// Set if transactions in `offsets` may be aborted by markers after the catalog's end, which
    /// only the local log has.
    package let mayAbortLater: Bool

    /// The offset from which the local log must continue the remote segments for this result to be
    /// usable; `nil` if it does not depend on the local log.
    package var localOffset: Offset? {
        block == nil ? offsets.upperBound : mayAbortLater ? catalog.endOffset : nil
    }
}

/// Collects the aborted transactions that overlap a range of offsets. An abort is indexed in the
/// segment of its marker, which may be many segments later (KAFKA-17801).
struct AbortSearch {
    let catalog: Catalog
    let offsets: Range<Offset>
    private(set) var found: [AbortedTransaction] = []
    /// Whether all transactions that started within `offsets` are known to have ended.
    private(set) var isComplete = false
    /// The next segment to search, and the next part of its index.
    private var index: Int
    private var part = 0

    init(_ offsets: Range<Offset>, in catalog: Catalog) {
        self.catalog = catalog
        self.offsets = offsets
        index = catalog.segments.partitionPoint { $0.used.upperBound <= offsets.lowerBound }
    }

    /// Continues the search until it is complete or reaches the catalog's end.
    mutating func resume(
        _ request: RemoteRequest, _ indexes: IndexCache, for reader: ReaderID
    ) throws(ReadStall) {
        while !isComplete, index < catalog.segments.count {
            let used = catalog.segments[index].used
            if PlantedBug.tierUnlistedAbort.isPlanted, used.lowerBound >= offsets.upperBound {
                isComplete = true
            } else if catalog.segments[index].indexes.transaction.isEmpty {
                index = catalog.firstWithAborts(from: index)
            } else {
                let entries = try indexes.index(
                    .transaction, of: request[index], part: part, for: reader
                ).aborted
                add(entries, used: used)
                (index, part) =
                    entries.count == IndexCache.partEntries ? (index, part + 1) : (index + 1, 0)
            }
        }
    }

    /// - Parameter used: markers outside this range are duplicates, or were lost in an election.
    private mutating func add(_ entries: [AbortedTransaction], used: Range<Offset>) {
        let start = max(offsets.lowerBound, used.lowerBound)
        for entry in entries[entries.partitionPoint(where: { $0.lastOffset < start })...] {
            guard !isComplete, entry.lastOffset < used.upperBound else { return }
            if entry.firstOffset < offsets.upperBound { found.append(entry) }
            isComplete = entry.lastStableOffset >= offsets.upperBound
        }
    }
}
