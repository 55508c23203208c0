import KafkaRecords
import KafkaWire
import LogStorage

/// Verifies the CRCs and offsets of a local segment's batches before an upload, in steps that each
/// occupy an I/O thread only briefly.
package struct SegmentCheck: Sendable {
    private let log: FileSlice
    private let offsets: Range<Offset>
    private var position: Int
    private var nextOffset = Offset.zero

    package init(_ log: FileSlice, offsets: Range<Offset>) {
        (self.log, self.offsets) = (log, offsets)
        position = log.position
    }

    /// Whether all batches have been verified.
    package var isFinished: Bool { position >= end }

    private var end: Int { log.position + log.count }

    /// Returns the state after the batches that start in the next `bytes`. Blocks.
    ///
    /// The error is `corrupt`, with the position, if a batch is damaged.
    package func advanced(bytes: Int = 8 << 20) -> Result<SegmentCheck, StoreError> {
        var next = self
        var batches = BatchBuffer(log.file, size: end)
        while !next.isFinished, next.position - position < bytes {
            do throws(StoreError) {
                try next.pass(try batches.verifiedHeader(at: next.position))
            } catch {
                return .failure(
                    StoreError(
                        error.kind,
                        "the local segment with base offset \(offsets.lowerBound) is unreadable at "
                            + "byte \(next.position): \(error); make another replica the leader, "
                            + "so that its copy is uploaded"))
            }
        }
        return .success(next)
    }

    /// The CRC does not cover a batch's base offset.
    private mutating func pass(_ header: RecordBatchHeader) throws(StoreError) {
        guard header.baseOffset >= nextOffset, offsets.contains(header.lastOffset) else {
            throw StoreError(.corrupt, "a batch has the unexpected offset \(header.baseOffset)")
        }
        nextOffset = header.nextOffset
        position += header.sizeInBytes
    }
}
