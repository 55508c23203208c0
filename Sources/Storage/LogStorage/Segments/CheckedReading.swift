import KafkaRecords
import KafkaWire

/// The reads whose results leave the log. They check every header that they pass, and throw
/// `FileError.damage` instead of treating damage as the end of the segment.
extension LogSegment {
    /// Calls `visit` for each batch from `position` until it returns false or the segment ends.
    ///
    /// A shift may show only after its batch was visited. `shifted` receives the position of a
    /// batch that may be the cause of the error.
    func walk(
        from position: Int, checking order: inout BatchOrder, shifted: (Int) -> Void = { _ in },
        _ visit: (Found) throws(FileError) -> Bool
    ) throws(FileError) {
        var isStopped = false
        var check = order.next < order.gaps.denseFrom ? ShiftCheck(try loadedIndexes().offset) : nil
        var shift: ShiftCheck.Shift?
        var previous = position
        let end = try walk(from: position, to: size) { header, position throws(FileError) in
            let next = order.next
            guard order.accept(header) else {
                if next <= order.gaps.denseFrom, header.baseOffset != next { shifted(previous) }
                return false
            }
            previous = position
            shift = try check?.accept(header, at: position, from: next)
            guard shift == nil else { return false }
            isStopped = try !visit(Found(header: header, position: position))
            return !isStopped
        }
        if end == size, order.isComplete { shift = try check?.finish(at: order.end) }
        if let shift {
            shifted(shift.position)
            throw .damage(in: path(.log), shift.reason)
        }
        guard isStopped || end == size || PlantedBug.skippedDamage.isPlanted else {
            throw .damage(in: path(.log), order.invalidBatch(at: end))
        }
    }

    /// Returns the first batch whose last offset is at least `offset`, or `nil` if the segment's
    /// batches end below it.
    func batch(holding offset: Offset, _ order: BatchOrder) throws(FileError) -> Found? {
        guard size > 0 else { return nil }
        do throws(FileError) {
            return try search(for: offset, order)
        } catch {
            guard error.isDamage || error.isUnreadable else { throw error }
            if error.isDamage, try rebuildIndexesIfIntact(order) {
                return try search(for: offset, order)
            }
            guard let found = try indexedBatch(holding: offset) else { throw error }
            return found
        }
    }

    /// Scans from an indexed batch that ends below `offset`, so that the result is compared with
    /// its predecessor.
    private func search(for offset: Offset, _ order: BatchOrder) throws(FileError) -> Found? {
        let index = try loadedIndexes().offset
        let entry = try index.entry(atOrBelow: offset - 1)
        var order = order
        var start = 0
        if entry >= 0 {
            start = try index.position(entry)
            guard let first = try header(at: start), first.baseOffset >= baseOffset,
                try first.lastOffset <= index.offset(entry)
            else { throw .damage(in: path(.log), order.invalidBatch(at: start)) }
            order.next = first.baseOffset
        }
        var found: Found?
        try walk(from: start, checking: &order) { batch in
            if batch.header.lastOffset >= offset { found = batch }
            return found == nil
        }
        return found
    }

    /// Returns the batch that contains `offset` if the index confirms it. It may follow damage.
    private func indexedBatch(holding offset: Offset) throws(FileError) -> Found? {
        let index = try loadedIndexes().offset
        let entry = try index.entry(atOrBelow: offset - 1) + 1
        guard entry < index.count else { return nil }
        let position = try index.position(entry)
        guard let header = try header(at: position), header.baseOffset <= offset,
            offset <= header.lastOffset, try header.lastOffset == index.offset(entry)
        else { return nil }
        return Found(header: header, position: position)
    }

    /// Decides whether a failed search was the fault of the indexes, and rebuilds them if so. Those
    /// of a damaged segment are kept, because they locate the batches after the damage.
    private func rebuildIndexesIfIntact(_ order: BatchOrder) throws(FileError) -> Bool {
        guard !isDamaged else { return false }
        var order = order
        try access.waiting { () throws(FileError) in
            isDamaged = try walk(from: 0, to: size) { header, _ in order.accept(header) } < size
            if !isDamaged { isDamaged = try firstShift(order) != nil }
        }
        if !isDamaged { try rebuildIndexes(end: order.end) }
        return !isDamaged
    }

    private func firstShift(_ order: BatchOrder) throws(FileError) -> ShiftCheck.Shift? {
        try firstShift(in: loadedIndexes().offset, below: order.gaps.denseFrom, end: order.end)
    }

    /// Like `batch(holding:_:)`, but returns only the batch's extent.
    ///
    /// A reader that may block always reads the file, and so detects whether it is readable.
    func extent(holding offset: Offset, _ order: BatchOrder) throws(FileError) -> BatchExtent? {
        if !access.mayWait,
            let known = recent.batch(holding: offset) ?? upcoming.batch(holding: offset)
        {
            return known
        }
        return try batch(holding: offset, order).map { BatchExtent($0.header, at: $0.position) }
    }

    /// The end of a read: its last batch and, unless the segment's valid data ends there, the next.
    typealias ReadEnd = (last: BatchExtent, following: BatchExtent?)

    /// Returns the end of the batches from `first` that are below the offset `end` and within the
    /// position `limit`. `first` must be both. The result stops before any damage.
    ///
    /// - Parameter offset: where the reader is. A gap between it and `first` makes `first` suspect
    ///   if damage follows, unless the index confirms it.
    func readEnd(
        from first: BatchExtent, at offset: Offset, below end: Offset, limit: Int,
        _ order: BatchOrder
    ) throws(FileError) -> ReadEnd {
        if !access.mayWait, let known = recent.readEnd(from: first, below: end, limit: limit) {
            return known
        }
        var order = order
        order.next = first.baseOffset
        var previous: BatchExtent?
        var last: BatchExtent?
        var following: BatchExtent?
        var shifted: Int?
        do throws(FileError) {
            try walk(from: first.position, checking: &order, shifted: { shifted = $0 }) { found in
                let batch = BatchExtent(found.header, at: found.position)
                if batch.lastOffset < end, batch.end <= limit {
                    previous = last
                    last = batch
                } else {
                    following = batch
                }
                return following == nil
            }
            // The file may have been shortened since it was opened.
            let fileEnd = following == nil ? try file().size : size
            guard let last, last.end <= fileEnd else {
                throw .damage(in: path(.log), order.invalidBatch(at: (last ?? first).position))
            }
            if let following { upcoming.replace(first, with: following) }
            return (last, following)
        } catch {
            if access.hasMissed {
                // A gap needs the offset index.
                guard error.path == path(.log) else { throw error }
                // Prefetch from the first batch, to keep disk reads sequential.
                let count = min(size, limit + Self.walkBytes) - first.position
                let slice = FileSlice(file: try file(), position: first.position, count: count)
                throw access.miss(slice, of: path(.log))
            }
            guard error.isDamage || error.isUnreadable else { throw error }
            // The damage may start in the batch before the one at which it shows.
            if let previous { return (previous, nil) }
            guard let last else { throw error }
            var check = ShiftCheck(try loadedIndexes().offset)
            let isConfirmed = try check.indexedOffset(at: last.position) == last.lastOffset
            let isPlausible = last.baseOffset <= offset && last.position != shifted
            guard isConfirmed || isPlausible, try hasValidCRC(last) else { throw error }
            return (last, nil)
        }
    }

    /// Returns the position at which the valid headers end, with the offset that belongs there.
    func firstDamage(_ order: BatchOrder) throws(FileError) -> Found {
        var order = order
        var last: Found?
        do throws(FileError) {
            try walk(from: 0, to: firstShift(order)?.position ?? size) { header, position in
                guard order.accept(header) else { return false }
                last = Found(header: header, position: position)
                return true
            }
        } catch {
            guard error.isUnreadable else { throw error }
        }
        if let last, try !hasValidCRC(BatchExtent(last.header, at: last.position)) { return last }
        return Found(header: RecordBatchHeader(baseOffset: order.next), position: last?.end ?? 0)
    }

    private func hasValidCRC(_ batch: BatchExtent) throws(FileError) -> Bool {
        // A damaged length must not make the node load most of a segment.
        guard batch.end - batch.position <= LogConfig().maxDecompressedBatchBytes else {
            return false
        }
        var bytes = [UInt8](repeating: 0, count: batch.end - batch.position)
        do throws(FileError) {
            return try read(at: batch.position, into: &bytes) == bytes.count && Self.isBatch(bytes)
        } catch {
            guard error.isUnreadable else { throw error }
            return false
        }
    }

    /// Returns whether `bytes` start with a whole batch whose CRC is correct.
    static func isBatch(_ bytes: [UInt8]) -> Bool {
        do throws(AppendError) {
            // Bytes have no padding.
            return try unsafe BatchCheck.replicated(bytes.span.bytes, at: 0) != nil
        } catch {
            return false
        }
    }
}
