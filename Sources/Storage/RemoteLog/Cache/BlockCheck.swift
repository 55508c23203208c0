import KafkaRecords
import KafkaWire
import LogStorage

extension CachedBlock {
    /// The size of a batch's first field, its base offset.
    private static let offsetBytes = 8

    /// Returns the bytes to download for a block. They include the next batch's base offset, which
    /// confirms the offsets of the block's last batch.
    static func download(for range: Range<Int>, of segment: RemoteSegment) -> Range<Int> {
        range.lowerBound..<min(segment.size, range.upperBound + offsetBytes)
    }

    /// Verifies the batches in `range` of a segment, whose download is at the start of `file`.
    /// Blocks.
    ///
    /// The block ends before the first damaged batch, so that the records before it can be read.
    /// - Parameter store: for another cluster's store, each batch's leader epoch is set to 0,
    ///   because consumers reject epochs above that of the local topic.
    /// - Throws: `corrupt` if the first batch is damaged.
    static func verified(
        _ file: any StorageFile, range: Range<Int>, of segment: RemoteSegment, store: StoreRole
    ) throws(StoreError) -> CachedBlock {
        var batches = BatchBuffer(file, size: range.count)
        var marks: [Boundary] = []
        var end = Boundary(position: 0, offset: Offset(-1))
        var previous = end
        var firstOffset = segment.used.upperBound
        var isLast = false
        var hasTransactions = false
        var confirmedOffset = firstOffset
        while end.position < range.count {
            let header: RecordBatchHeader
            var following: Offset?
            do throws(StoreError) {
                header = try batches.verifiedHeader(at: end.position)
                try checkOffsets(of: header, in: segment)
                guard header.baseOffset >= end.offset else {
                    // Either batch may have the damaged offset, which would make a reader skip.
                    end = previous
                    marks.removeAll { $0.position > end.position }
                    throw outOfOrder
                }
                let next = end.position + header.sizeInBytes
                let isFinal = next == range.count || header.lastOffset >= segment.used.upperBound
                if isFinal || end.position == 0 {
                    following = try baseOffset(in: file, at: next, range, of: segment)
                }
                if isFinal, let following, following < header.nextOffset { throw outOfOrder }
            } catch {
                guard error.kind == .corrupt else { throw error }
                guard end.position == 0 else { break }
                throw StoreError(
                    .corrupt,
                    "the object \(segment.logKey) is corrupt at byte \(range.lowerBound): \(error)")
            }
            isLast = header.lastOffset >= segment.used.upperBound
            if isLast { break }
            if marks.isEmpty {
                firstOffset = header.baseOffset
                let gapEnd = following.flatMap { $0 > header.nextOffset ? $0 : nil }
                confirmedOffset = range.lowerBound == 0 ? firstOffset : gapEnd ?? firstOffset
                marks.append(Boundary(position: 0, offset: firstOffset))
            }
            if store == .source, header.magic == 2 { batches.clearEpoch(at: end.position) }
            hasTransactions = hasTransactions || header.isTransactional
            previous = end
            end = Boundary(position: end.position + header.sizeInBytes, offset: header.nextOffset)
            if end.position - marks[marks.count - 1].position >= markBytes { marks.append(end) }
        }
        try batches.writeChanges()
        if let last = marks.last, last.position < end.position { marks.append(end) }
        return CachedBlock(
            file: file, marks: marks, firstOffset: firstOffset, confirmedOffset: confirmedOffset,
            isLast: isLast, hasTransactions: hasTransactions)
    }

    private static var outOfOrder: StoreError {
        StoreError(.corrupt, "the offsets of two batches are out of order")
    }

    /// Returns the base offset of the batch at `position` of the download of `range`, or the
    /// segment's end offset if no batch follows.
    private static func baseOffset(
        in file: any StorageFile, at position: Int, _ range: Range<Int>, of segment: RemoteSegment
    ) throws(StoreError) -> Offset {
        guard range.lowerBound + position + offsetBytes <= segment.size else {
            return segment.offsets.upperBound
        }
        do throws(FileError) {
            let bytes = try file.readBytes(at: position, count: offsetBytes)
            return Offset(bytes.reduce(Int64(0)) { $0 << 8 | Int64($1) })
        } catch {
            throw StoreError(.localFile, error.description)
        }
    }

    /// Checks a batch's offsets, of which the CRC does not cover the base.
    private static func checkOffsets(
        of header: RecordBatchHeader, in segment: RemoteSegment
    ) throws(StoreError) {
        let first = header.baseOffset
        let last = header.lastOffset
        let cut = segment.used.upperBound
        guard first >= segment.offsets.lowerBound, first <= last, segment.offsets.contains(last),
            last < cut || first >= cut
        else {
            throw StoreError(.corrupt, "a batch has the unexpected offsets \(first) to \(last)")
        }
    }
}
