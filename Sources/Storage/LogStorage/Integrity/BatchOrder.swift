import KafkaRecords
import KafkaWire

/// Decides which gaps in a log's offsets compaction may explain.
struct GapRules: Sendable {
    /// Every offset from this one on must have a record.
    var denseFrom: Offset
    /// The segments that are missing or shortened, according to the manifest.
    var lost: [LogManifest.Segment] = []

    /// Returns whether the offsets from `start` up to `end` may have no records.
    func allows(from start: Offset, upTo end: Offset) -> Bool {
        start >= end || PlantedBug.skippedDamage.isPlanted
            || end <= denseFrom && !lost.contains { start < $0.end && $0.end <= end }
    }
}

/// Checks the offsets of one segment's batches in sequence. A batch's CRC covers neither its base
/// offset nor its length, so only its neighbors reveal damage to them.
package struct BatchOrder: Sendable {
    let gaps: GapRules
    /// The offset after the last accepted batch.
    var next: Offset
    /// The base offset of the next segment, or the log end offset.
    let end: Offset

    /// Advances past a batch if it can follow the previous one. Returns whether it can.
    package mutating func accept(_ header: RecordBatchHeader) -> Bool {
        guard header.baseOffset >= next, header.lastOffsetDelta >= 0, header.nextOffset <= end,
            header.nextOffset <= gaps.denseFrom || header.isDense(from: next)
        else { return false }
        next = header.nextOffset
        return true
    }

    /// Whether the segment may end after the accepted batches.
    package var isComplete: Bool { gaps.allows(from: next, upTo: end) }

    /// Returns the error for the segment at `path` if it is not complete. The error names a later
    /// file if the manifest shows that one to be lost.
    func missingRecords(after path: String) -> FileError {
        let lost = gaps.lost.first { next < $0.end && $0.end <= end }
            .map { SegmentFileName(baseOffset: $0.base, kind: .log).text }
        return .damage(
            in: lost.map { SmallFile.path(SmallFile.parent(of: path), $0) } ?? path,
            "records below offset \(end) are missing, because the file was shortened or "
                + (lost == nil ? "the next one was removed" : "removed"))
    }

    /// Describes a batch that is unreadable or was not accepted.
    func invalidBatch(at position: Int) -> String {
        "the batch at position \(position) is invalid or out of order; the next segment or the "
            + "log end is at offset \(end)"
    }
}

extension RecordBatchHeader {
    /// Returns whether the batch has a record for each offset from `offset` to its last one. The
    /// legacy formats do not reveal that.
    func isDense(from offset: Offset) -> Bool {
        magic >= 2 && baseOffset == offset && Int64(recordCount) == Int64(lastOffsetDelta) + 1
    }
}

extension FileError {
    /// Returns the error for a file that is readable but has wrong contents.
    static func damage(in path: String, _ reason: String) -> FileError {
        FileError(operation: "verify", path: path, code: ErrorNumber.none, message: reason)
    }

    /// Whether the error reports a file's contents instead of a failed system call.
    var isDamage: Bool { code == ErrorNumber.none && operation == "verify" }
}

extension PartitionLog {
    /// Returns the check for the batches of the segment at `index`, from its start.
    func order(ofSegment index: Int) -> BatchOrder {
        BatchOrder(
            gaps: manifest.gaps, next: segments[index].baseOffset,
            end: index + 1 < segments.count ? segments[index + 1].baseOffset : logEndOffset)
    }

    /// Returns whether records between a closed segment's last readable batch and the next segment
    /// are damaged or missing, so that its largest timestamp may be too low.
    func lacksRecords(afterSegment index: Int) throws(FileError) -> Bool {
        guard index + 1 < segments.count else { return false }
        _ = try segments[index].maxTimestamp()
        var order = order(ofSegment: index)
        order.next = max(order.next, segments[index].timestampedEnd, logStartOffset)
        return !order.isComplete
    }
}
