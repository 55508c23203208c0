import KafkaWire
import LogStorage

/// One reader's position in a partition's remote segments, and the blocks that it has pinned.
final class ReaderCursor {
    /// The limits for a reader, which depend on the number of readers.
    struct Share {
        /// The maximum bytes to read ahead.
        let window: Int
        /// The number of readers that compete for downloads.
        let readers: Int
        /// The maximum size of a block in bytes.
        let maxBlockBytes: Int
    }

    /// The bytes that are read ahead for each byte that was read in order.
    private static let growth = 16

    let id: ReaderID
    private(set) var request: RemoteRequest
    /// Receives the result of `request`; `nil` once it has.
    var completion: ((Result<RemoteRecords, StoreError>) -> Void)?
    /// The monotonic time in ms after which the reader is closed.
    var expiryMs: Int64 = 0
    private let settings: CacheSettings
    private let blocks: BlockCache
    private let indexes: IndexCache

    /// The offset that is searched for. It is above the requested one after a gap.
    private var offset: Offset
    /// The position at or before the first batch that ends after `offset`.
    private var place: (segment: StoredSegment.ID, position: Int)?
    /// Whether `place` is from an index entry that no batch has confirmed yet.
    private var isUnconfirmed = false
    private var current: BlockCache.Entry?
    private var ahead: [BlockCache.Entry] = []
    /// The offset after the block that was returned last.
    private var servedEnd = Offset(-1)
    /// The size of the blocks that were read in order, and whether it includes `current`.
    private var run = (bytes: 0, includesCurrent: false)
    private var aborts: AbortSearch?

    init(
        _ id: ReaderID, _ request: RemoteRequest, _ settings: CacheSettings, _ blocks: BlockCache,
        _ indexes: IndexCache
    ) {
        self.id = id
        self.request = request
        self.settings = settings
        self.blocks = blocks
        self.indexes = indexes
        offset = request.offsets.lowerBound
    }

    /// Replaces the request. The reader keeps its blocks if it repeats or continues the last one.
    func seek(_ next: RemoteRequest) {
        let previous = request
        let wanted = next.offsets.lowerBound
        request = next
        if wanted == previous.offsets.lowerBound, next.notBefore == previous.notBefore {
            guard next.catalog !== previous.catalog, offset != wanted else { return }
            place = nil
        } else if wanted > previous.offsets.lowerBound, wanted <= servedEnd {
            if !run.includesCurrent { run = (run.bytes + (current?.charge ?? 0), true) }
        } else {
            close()
        }
        offset = wanted
    }

    /// Unpins all blocks and forgets the position.
    func close() {
        setCurrent(nil)
        setAhead([])
        place = nil
        servedEnd = Offset(-1)
        run = (0, false)
        aborts = nil
    }

    // MARK: Reading

    /// Returns the requested records, or starts the next download that they need.
    func records(_ share: Share) throws(ReadStall) -> RemoteRecords {
        let catalog = request.catalog
        let wanted = request.offsets.lowerBound
        while offset < request.offsets.upperBound, let index = catalog.segmentIndex(of: offset) {
            let source = request[index]
            guard let block = try block(in: source, share) else {
                offset = source.segment.used.upperBound
                place = nil
                continue
            }
            let start = min(wanted, max(block.confirmedOffset, source.segment.used.lowerBound))
            let offsets = start..<block.nextOffset
            let search = request.listsAborted && block.hasTransactions ? try search(offsets) : nil
            if let search, let current, source.segment.indexChecksums == nil {
                try confirm(search, with: current)
            }
            servedEnd = block.nextOffset
            return RemoteRecords(
                catalog: catalog, offsets: offsets, block: block,
                aborted: request.listsAborted ? search?.found ?? [] : nil,
                mayAbortLater: search?.isComplete == false)
        }
        return RemoteRecords(
            catalog: catalog, offsets: wanted..<offset, block: nil, aborted: [],
            mayAbortLater: false)
    }

    /// Returns the segment's first block with a batch that ends after `offset`, if it has one.
    private func block(in source: StoredSegment, _ share: Share) throws(ReadStall) -> CachedBlock? {
        if place?.segment != source.id { place = (source.id, try start(in: source)) }
        while let position = place?.position, position < source.segment.size {
            let entry = try entry(at: position, of: source, size: blockBytes(share))
            setCurrent(entry)
            let block = try blocks.block(of: entry, for: id)
            if isUnconfirmed, entry.range.lowerBound > 0, block.firstOffset > offset {
                place = nil
                let object = source.segment.indexesKey
                throw .failed(
                    StoreError(.corrupt, "the offset index in the object \(object) is corrupt"))
            }
            isUnconfirmed = false
            if block.nextOffset > offset { return block }
            place?.position = block.isLast ? source.segment.size : entry.range.upperBound
        }
        return nil
    }

    /// Returns a position at or before the batch that contains `offset`.
    private func start(in source: StoredSegment) throws(ReadStall) -> Int {
        let segment = source.segment
        isUnconfirmed = false
        if let timestamp = request.notBefore, segment.size > settings.minBlockBytes {
            let times = try indexes.index(.timestamp, of: source, for: id)
            // Without a checksum, an entry is used only if the next one confirms it.
            let margin = segment.indexChecksums == nil ? 1 : 0
            let latest = timestamp.saturatingDifference(1)
            if let earlier = times.value(atOrBelow: latest, margin: margin) {
                offset = max(offset, min(Offset(earlier), segment.used.upperBound - 1))
            }
        }
        if let cached = blocks.position(of: offset, in: source) { return cached }
        let position = try indexedPosition(of: offset, in: source)
        isUnconfirmed = position > 0
        return position
    }

    private func indexedPosition(
        of offset: Offset, in source: StoredSegment
    ) throws(ReadStall) -> Int {
        guard offset > source.segment.offsets.lowerBound else { return 0 }
        let index = try indexes.index(.offset, of: source, for: id)
        // An entry has its batch's last offset. Starting below `offset` skips the first batch,
        // whose base offset no predecessor confirms.
        return Int(index.value(atOrBelow: offset.rawValue - 1) ?? 0)
    }

    /// Returns the entry that contains `position`, or queues one of about `size` bytes from there.
    private func entry(
        at position: Int, of source: StoredSegment, size: Int
    ) throws(ReadStall) -> BlockCache.Entry {
        let (before, next) = blocks.entries(around: position, of: source)
        if let before, before.range.contains(position) { return before }
        // A compressed object is read in whole chunks, of 4 MiB by default.
        let size = source.segment.isCompressed ? max(size, 4 * settings.minBlockBytes) : size
        var end = next
        if end - position > size + size / 2 {
            let index = try indexes.index(.offset, of: source, for: id)
            end = min(end, Int(index.firstValue(from: Int64(position + size)) ?? .max))
        }
        return blocks.add(position..<end, of: source)
    }

    private func search(_ offsets: Range<Offset>) throws(ReadStall) -> AbortSearch {
        var search = aborts ?? AbortSearch(offsets, in: request.catalog)
        if search.catalog !== request.catalog || search.offsets != offsets {
            search = AbortSearch(offsets, in: request.catalog)
        }
        defer { aborts = search }
        try search.resume(request, indexes, for: id)
        return search
    }

    private func confirm(_ search: AbortSearch, with entry: BlockCache.Entry) throws(ReadStall) {
        do throws(ReadStall) { try blocks.confirm(search, with: entry, for: id) } catch {
            if case .failed = error {
                // The operator may replace the object.
                aborts = nil
                indexes.expireSoon()
            }
            throw error
        }
    }

    // MARK: Reading ahead

    private func window(_ share: Share) -> Int {
        min(run.bytes.saturatingProduct(Self.growth), share.window)
    }

    /// Returns a block size with which the readers' windows keep all downloads busy.
    private func blockBytes(_ share: Share) -> Int {
        let size = window(share) / Self.growth * min(share.readers, Self.growth / 2)
        return max(settings.minBlockBytes, min(size, share.maxBlockBytes))
    }

    /// Pins the blocks after the current one, and queues those that are missing. All readers
    /// together read ahead by at most half of the cache.
    func readAhead(_ share: Share) {
        // While the next segment's index is downloading, `current` is still in the previous one.
        guard let current, let place, place.segment == current.source.id,
            var index = request.catalog.segmentIndex(of: offset), request[index].id == place.segment
        else { return }
        switch current.state {
        case .failed, .removed: return setAhead([])
        case .queued, .loading, .delayed, .ready: break
        }
        let segments = request.catalog.segments
        let size = blockBytes(share)
        var position: Int? = end(of: current)
        var rest = window(share)
        var room = blocks.capacity / 2 - blocks.pinnedBytes + ahead.reduce(0) { $0 + $1.charge }
        var planned: [BlockCache.Entry] = []
        while min(rest, room) >= size, index < segments.count,
            segments[index].used.lowerBound < request.offsets.upperBound
        {
            let source = request[index]
            var charge = 0
            do throws(ReadStall) {
                let start = if let position { position } else { try enter(source) }
                if start < source.segment.size {
                    let entry = try entry(at: start, of: source, size: size)
                    if case .failed = entry.state { break }
                    planned.append(entry)
                    position = end(of: entry)
                    charge = entry.charge
                } else {
                    index += 1
                    position = nil
                }
            } catch {
                guard case .pending = error else { break }
                // Plan the next segments meanwhile, so that their indexes arrive in parallel.
                charge = max(size, source.segment.size - (position ?? 0))
                index += 1
                position = nil
            }
            rest -= charge
            room -= charge
        }
        setAhead(planned)
        prefetchIndexes(from: index, share)
    }

    /// Downloads the offset indexes for one more window, so that no block waits for its index.
    private func prefetchIndexes(from first: Int, _ share: Share) {
        let segments = request.catalog.segments
        let size = blockBytes(share)
        var rest = window(share)
        guard rest == share.window, rest >= size else { return }
        for index in segments.indices.dropFirst(first + 1).prefix(Self.growth) {
            guard rest > 0, segments[index].used.lowerBound < request.offsets.upperBound else {
                return
            }
            rest -= segments[index].size
            guard segments[index].size > size + size / 2 else { continue }
            // This only starts the download. A read that needs the index reports a failure.
            _ = try? indexes.index(.offset, of: request[index], for: id)
        }
    }

    /// Returns the position from which a segment is read ahead.
    private func enter(_ source: StoredSegment) throws(ReadStall) -> Int {
        if request.listsAborted, aborts != nil {
            // This only starts the download. The search reports a failure.
            _ = try? indexes.index(.transaction, of: source, for: id)
        }
        return try indexedPosition(of: source.segment.used.lowerBound, in: source)
    }

    private func end(of entry: BlockCache.Entry) -> Int {
        entry.block?.isLast == true ? entry.source.segment.size : entry.range.upperBound
    }

    private func setCurrent(_ entry: BlockCache.Entry?) {
        guard entry !== current else { return }
        if let entry { blocks.pin(entry) }
        if let current { blocks.unpin(current) }
        current = entry
        run.includesCurrent = false
    }

    private func setAhead(_ entries: [BlockCache.Entry]) {
        for entry in entries { blocks.pin(entry) }
        for entry in ahead { blocks.unpin(entry) }
        ahead = entries
    }
}
