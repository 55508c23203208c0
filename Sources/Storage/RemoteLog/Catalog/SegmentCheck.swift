import KafkaRecords
import KafkaWire
import LogStorage

/// Verifies the CRCs and offsets of a local segment's batches before an upload, in steps that each
/// occupy an I/O thread only briefly.
package struct SegmentCheck: Sendable {
    private let log: FileSlice
    private let offsets: Range<Offset>
    private var position: Int
    private var order: BatchOrder

    package init(_ export: SegmentExport) {
        log = export.log
        offsets = export.segment.offsets
        order = export.order
        position = log.position
    }

    /// Whether all batches have been verified, and none is missing.
    package var isFinished: Bool { position >= end && order.isComplete }

    private var end: Int { log.position + log.count }

    /// Returns the state after the batches that start in the next `bytes`. Blocks.
    ///
    /// The error is `corrupt`, with the position, if a batch is damaged or missing.
    package func advanced(bytes: Int = 8 << 20) -> Result<SegmentCheck, StoreError> {
        var next = self
        var batches = BatchBuffer(log.file, size: end)
        while !next.isFinished, next.position - position < bytes {
            do throws(StoreError) {
                guard next.position < end else {
                    throw StoreError(
                        .corrupt, "the file was shortened, or the next segment is missing")
                }
                try next.pass(try batches.verifiedHeader(at: next.position))
            } catch {
                return .failure(
                    StoreError(
                        error.kind,
                        "the local segment with base offset \(offsets.lowerBound) is unreadable at "
                            + "byte \(next.position): \(error); martlet scrub status shows its "
                            + "repair"))
            }
        }
        return .success(next)
    }

    /// The CRC does not cover a batch's base offset.
    private mutating func pass(_ header: RecordBatchHeader) throws(StoreError) {
        guard order.accept(header) else {
            throw StoreError(.corrupt, "a batch has the unexpected offset \(header.baseOffset)")
        }
        position += header.sizeInBytes
    }
}
