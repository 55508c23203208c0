public import KafkaWire

/// A range of complete batches in a `.log` file. The file stays readable while the slice is held,
/// even if its segment is deleted.
public struct FileSlice: Sendable {
    public let file: any StorageFile
    public let position: Int
    /// The length in bytes.
    public let count: Int

    public init(file: any StorageFile, position: Int, count: Int) {
        self.file = file
        self.position = position
        self.count = count
    }

    /// Whether the file still contains the whole slice. The log may have been truncated since the
    /// read.
    public var isWhole: Bool {
        do throws(FileError) { return try file.size >= position + count } catch { return false }
    }

    /// Reads the slice's bytes, or as many as the file still contains.
    public func bytes() throws(FileError) -> [UInt8] {
        try file.readBytes(at: position, count: count)
    }

    /// Loads the bytes into the page cache. Blocks.
    public func prefetch() throws(FileError) { try file.prefetch(at: position, count: count) }
}

/// The result of a read.
public struct LogRead: Sendable {
    /// The batches; `nil` if there are none to return.
    public var slice: FileSlice?
    /// The offset for the next read: after the last batch of the slice, or where this read started.
    public var nextOffset: Offset
    /// The range to prefetch before this read can be served without waiting for the disk.
    public var cold: FileSlice?
    /// The aborted transactions whose records may be in the slice, if requested.
    public var aborted: [AbortedTransaction] = []

    public init(slice: FileSlice?, nextOffset: Offset, cold: FileSlice? = nil) {
        self.slice = slice
        self.nextOffset = nextOffset
        self.cold = cold
    }
}

extension PartitionLog {
    /// Reads batches, starting with the one that contains `offset`. The result is limited to one
    /// segment, to offsets below `upTo`, and to `maxBytes`.
    ///
    /// The first batch may start below `offset`. With `atLeastOneBatch`, it is returned regardless
    /// of its size. With `cachedOnly`, the call never waits for the disk: uncached data is returned
    /// in `cold`, for the caller to prefetch without the lock.
    /// - Throws: `offsetOutOfRange` below the local start offset or above the log end offset.
    public func read(
        from offset: Offset, maxBytes: Int, upTo: Offset, atLeastOneBatch: Bool,
        listingAborted: Bool = false, cachedOnly: Bool = false
    ) throws(LogError) -> LogRead {
        guard offset >= localStartOffset, offset <= logEndOffset else {
            throw .offsetOutOfRange(requested: offset, start: localStartOffset, end: logEndOffset)
        }
        let end = min(upTo, logEndOffset)
        func lookUp() throws(LogError) -> LogRead {
            var read = try reading { () throws(FileError) in
                var read = try readBatches(offset, maxBytes, end, atLeastOneBatch)
                if cachedOnly, let slice = read.slice,
                    try !slice.file.isCached(at: slice.position, count: slice.count)
                {
                    read.cold = slice
                }
                return read
            }
            if listingAborted, read.slice != nil {
                read.aborted = try abortedTransactions(from: offset, upTo: read.nextOffset)
            }
            return read
        }
        guard cachedOnly, offset < end else { return try lookUp() }
        switch try access.withoutWaiting(readAhead: maxBytes, lookUp) {
        case .success(let read): return read
        case .failure(let missing):
            return LogRead(slice: nil, nextOffset: offset, cold: missing.slice)
        }
    }

    private func readBatches(
        _ offset: Offset, _ maxBytes: Int, _ end: Offset, _ atLeastOneBatch: Bool
    ) throws(FileError) -> LogRead {
        let nothing = LogRead(slice: nil, nextOffset: offset)
        guard offset < end else { return nothing }
        var index = segmentIndex(of: offset)
        while index < segments.count {
            let segment = segments[index]
            guard let first = try segment.extent(holding: offset) else {
                // Compaction removed all records at or above `offset` from this segment.
                index += 1
                continue
            }
            guard first.lastOffset < end else { return nothing }
            let segmentEnd =
                index + 1 < segments.count ? segments[index + 1].baseOffset : logEndOffset
            return try slice(
                segment, segmentEnd, from: first, offset, maxBytes, end, atLeastOneBatch)
        }
        return nothing
    }

    private func slice(
        _ segment: LogSegment, _ segmentEnd: Offset, from first: BatchExtent,
        _ offset: Offset, _ maxBytes: Int, _ end: Offset, _ atLeastOneBatch: Bool
    ) throws(FileError) -> LogRead {
        var limit = segment.size
        var nextOffset = segmentEnd
        if end < segmentEnd {
            if let bound = try segment.extent(holding: end) { limit = bound.position }
            nextOffset = end
        }
        if first.end - first.position > maxBytes {
            guard atLeastOneBatch else { return LogRead(slice: nil, nextOffset: offset) }
            limit = first.end
            nextOffset = first.nextOffset
        } else if limit - first.position > maxBytes {
            (limit, nextOffset) = try segment.lastEnd(
                from: first, limit: first.position + maxBytes)
        }
        let slice = FileSlice(
            file: try segment.file(), position: first.position, count: limit - first.position)
        return LogRead(slice: slice, nextOffset: nextOffset)
    }

    /// Returns the aborted transactions that may have records between `from` and `upTo`
    /// (exclusive). A `read_committed` consumer must skip those records.
    public func abortedTransactions(
        from: Offset, upTo: Offset
    ) throws(LogError) -> [AbortedTransaction] {
        try reading { () throws(FileError) in
            var found: [AbortedTransaction] = []
            for index in segmentIndex(of: from)..<segments.count {
                let transactions = try segments[index].transactionIndex()
                for entry in try transactions.count(below: from)..<transactions.count {
                    let aborted = try transactions.entry(entry)
                    if aborted.firstOffset < upTo { found.append(aborted) }
                    if aborted.lastStableOffset >= upTo { return found }
                }
            }
            return found
        }
    }

    /// Returns the epoch of the record at `offset`, or `.none` if unknown.
    public func epoch(of offset: Offset) -> LeaderEpoch { epochs.epoch(of: offset) }

    /// Returns the largest epoch not above `epoch` and its end offset, or (-1, -1) if unknown.
    /// `current` is treated as starting at the log end offset, unless it started earlier.
    public func endOffset(
        forEpoch epoch: LeaderEpoch, leading current: LeaderEpoch = .none
    ) -> (LeaderEpoch, Offset) {
        var epochs = epochs
        epochs.assign(current, at: logEndOffset)
        return epochs.endOffset(for: epoch, logEnd: logEndOffset)
    }
}
