/// The write of a segment's unwritten batches. It is created under the log's lock, may run without
/// it, and is completed under it.
///
/// Appends, reads and other writes may overlap it, because they write the same bytes at the same
/// positions. A truncation must not, so the owner treats it like a flush.
package struct TailWrite {
    fileprivate let segment: LogSegment
    fileprivate let file: any StorageFile
    fileprivate let block: TailBlock
    fileprivate let positions: Range<Int>

    /// Writes the batches, without syncing them. Blocks. After a failure, the next write has the
    /// same bytes at the same position.
    package func run() throws(FileError) {
        try block.withBytes(positions) { bytes throws(FileError) in
            try file.write(bytes, at: positions.lowerBound)
        }
    }
}

extension LogSegment {
    /// Whether the file lacks the last batches.
    var hasUnwritten: Bool { tail.unwrittenCount > 0 }

    /// A copy of the last batches that the file lacks.
    var unwritten: [UInt8] {
        var copy: [UInt8] = []
        tail.file(withLast: tail.unwrittenCount)?.withBytes(size - tail.unwrittenCount..<size) {
            // The bytes are copied before the closure returns.
            copy = unsafe $0.withUnsafeBytes { unsafe Array($0) }
        }
        return copy
    }

    /// Returns `nil` if the file has all batches.
    fileprivate func beginWrite() throws(FileError) -> TailWrite? {
        guard hasUnwritten, let block = tail.file(withLast: tail.unwrittenCount) else { return nil }
        return TailWrite(
            segment: self, file: try openFile(), block: block,
            positions: size - tail.unwrittenCount..<size)
    }

    /// Writes the batches that the file lacks.
    func writeDeferred() throws(FileError) {
        guard let write = try beginWrite() else { return }
        try write.run()
        tail.written(except: 0)
    }

    /// Returns a slice of whole batches. It refers to memory if that has them, unless the file has
    /// them too and they are worth a `sendfile`.
    func slice(_ positions: Range<Int>) throws(FileError) -> FileSlice {
        let isWritten = positions.upperBound <= size - tail.unwrittenCount
        let source: any StorageFile
        // Without a journal, a batch must not be read before its write has succeeded.
        if !isWritten || positions.count <= SegmentTail.maxUnbudgetedBytes,
            let block = tail.file(withLast: size - positions.lowerBound), block.isBudgeted
        {
            source = block
        } else {
            source = try isWritten ? openFile() : file()
        }
        return FileSlice(file: source, position: positions.lowerBound, count: positions.count)
    }
}

extension PartitionLog {
    /// Whether any appended batches have not yet been written to the file.
    public var hasDeferredWrite: Bool { active.hasUnwritten }
    /// Whether the log keeps batches in memory.
    package var holdsTail: Bool { active.tail.isAllocated }

    /// Writes the deferred batches. They still count as appended if the write fails.
    public func writeDeferred() throws(FileError) {
        if !isRetired { try active.writeDeferred() }
    }

    /// Returns the write of the deferred batches; `nil` if there are none or the log has failed.
    package func beginTailWrite() throws(FileError) -> TailWrite? {
        failure == nil ? try active.beginWrite() : nil
    }

    /// Records that a write has succeeded.
    package func complete(_ write: TailWrite) {
        write.segment.tail.written(except: write.segment.size - write.positions.upperBound)
    }

    /// Frees the memory of the last batches, if they are written and durable or being synced.
    package func releaseTail() { active.tail.releaseIfUnused() }
}
