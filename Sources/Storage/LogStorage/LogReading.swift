public import KafkaWire

/// A range of complete batches in a `.log` file, or in the memory that holds its end. It stays
/// readable while the slice is held, even if its segment is deleted.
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
    /// in `cold`, for the caller to prefetch without the lock. With `verifying`, batches that may
    /// have been read from the disk must pass `StoredReadCheck`.
    /// - Throws: `offsetOutOfRange` below the local start offset or above the log end offset;
    ///   `corrupt` if the records at `offset` are damaged or missing. A read stops before damage.
    public func read(
        from offset: Offset, maxBytes: Int, upTo: Offset, atLeastOneBatch: Bool,
        listingAborted: Bool = false, cachedOnly: Bool = false, verifying: Bool = false
    ) throws(LogError) -> LogRead {
        guard offset >= localStartOffset, offset <= logEndOffset else {
            throw .offsetOutOfRange(requested: offset, start: localStartOffset, end: logEndOffset)
        }
        var end = min(upTo, logEndOffset)
        if hasDamage { end = try damage.readableEnd(from: offset, upTo: end) }
        func lookUp() throws(LogError) -> LogRead {
            var index = 0
            var read = try reading { () throws(FileError) in
                var read = try readBatches(offset, maxBytes, end, atLeastOneBatch, segment: &index)
                if cachedOnly, let slice = read.slice,
                    try !slice.file.isCached(at: slice.position, count: slice.count)
                {
                    read.cold = slice
                    segments[index].markEvicted()
                }
                return read
            }
            guard let position = read.slice?.position else { return read }
            if listingAborted {
                read.aborted = try abortedTransactions(from: offset, upTo: read.nextOffset)
            }
            guard verifying, position < segments[index].storedBytes, read.cold == nil else {
                return read
            }
            var check = StoredReadCheck(
                self, segment: index, aborted: listingAborted ? read.aborted : nil)
            return try reading { () throws(FileError) in try check.verified(read) }
        }
        guard cachedOnly, offset < end else { return try lookUp() }
        switch try access.withoutWaiting(readAhead: maxBytes, lookUp) {
        case .success(let read): return read
        case .failure(let missing):
            return LogRead(slice: nil, nextOffset: offset, cold: missing.slice)
        }
    }

    /// - Parameter found: receives the index of the slice's segment.
    private func readBatches(
        _ offset: Offset, _ maxBytes: Int, _ end: Offset, _ atLeastOneBatch: Bool,
        segment found: inout Int
    ) throws(FileError) -> LogRead {
        let nothing = LogRead(slice: nil, nextOffset: offset)
        guard offset < end else { return nothing }
        for index in segmentIndex(of: offset)..<segments.count {
            let segment = segments[index]
            var order = order(ofSegment: index)
            guard let first = try segment.extent(holding: offset, order) else {
                order.next = max(order.next, offset)
                guard order.isComplete else {
                    throw order.missingRecords(after: segment.path(.log))
                }
                continue
            }
            let firstBytes = first.end - first.position
            guard first.lastOffset < end, atLeastOneBatch || firstBytes <= maxBytes else {
                return nothing
            }
            let limit = first.position + max(firstBytes, min(maxBytes, segment.size))
            let (last, following) = try segment.readEnd(
                from: first, at: max(offset, segment.baseOffset), below: end, limit: limit, order)
            order.next = last.nextOffset
            // The next read may start after the offsets that compaction has removed.
            let isExhausted =
                following.map { $0.lastOffset >= end }
                ?? (last.end == segment.size && order.isComplete)
            let slice = try segment.slice(first.position..<last.end)
            found = index
            return LogRead(slice: slice, nextOffset: isExhausted ? min(end, order.end) : order.next)
        }
        return nothing
    }

    /// Returns the aborted transactions that may have records between `from` and `upTo`
    /// (exclusive). A `read_committed` consumer must skip those records.
    public func abortedTransactions(
        from: Offset, upTo: Offset
    ) throws(LogError) -> [AbortedTransaction] {
        try reading { () throws(FileError) in
            var found: [AbortedTransaction] = []
            /// Returns whether no later segment can add to the result.
            func collect(_ segment: LogSegment) throws(FileError) -> Bool {
                let transactions = try segment.transactionIndex()
                for entry in try transactions.count(below: from)..<transactions.count {
                    let aborted = try transactions.entry(entry)
                    if aborted.firstOffset < upTo { found.append(aborted) }
                    if aborted.lastStableOffset >= upTo { return true }
                }
                return false
            }
            for index in segments.closedWithAborts(from: segmentIndex(of: from)) {
                if try collect(segments[index]) { return found }
            }
            _ = try collect(active)
            return found
        }
    }

    /// Returns the epoch of the record at `offset`, or `.none` if unknown.
    public func epoch(of offset: Offset) -> LeaderEpoch { epochs.cache.epoch(of: offset) }

    /// Returns the largest epoch not above `epoch` and its end offset, or (-1, -1) if unknown.
    /// `current` is treated as starting at the log end offset, unless it started earlier.
    public func endOffset(
        forEpoch epoch: LeaderEpoch, leading current: LeaderEpoch = .none
    ) -> (LeaderEpoch, Offset) {
        var epochs = epochs.cache
        epochs.assign(current, at: logEndOffset)
        return epochs.endOffset(for: epoch, logEnd: logEndOffset)
    }
}
