import KafkaRecords
import KafkaWire

/// Compares batches of the source with batches of the copy.
///
/// Only offsets at which both have a record count. Either side may have compacted the others, or
/// rewritten a batch around them.
struct BatchOverlap: Equatable, Sendable {
    /// The maximum decompressed size of a batch whose checksum differs from the other side's.
    static let maxRecordBytes = 256 << 20

    /// Whether both sides have the same record at some offset.
    private(set) var hasMatch = false
    /// The first offset at which they have different records.
    private(set) var difference: Offset?
    /// The first offset that is not compared yet.
    private(set) var next: Offset

    private struct Batch {
        let header: RecordBatchHeader
        let position: Int
    }

    /// Compares the offsets in `range`. Both arrays are the results of reads from its start, and an
    /// empty one means that its side has no records there.
    ///
    /// - Throws: if a batch cannot be decoded.
    init(source: [UInt8], copy: [UInt8], in range: Range<Offset>) throws(BatchError) {
        var theirs = try Self.batches(in: source)[...]
        var ours = try Self.batches(in: copy)[...]
        let ends = [theirs.last, ours.last].compactMap { $0?.header.nextOffset }
        next = ends.count == 2 ? min(ends[0], ends[1], range.upperBound) : range.upperBound
        let starts = [theirs.first, ours.first].compactMap { $0?.header }.filter {
            $0.magic >= 2 || $0.compression == .none
        }
        let common = min(starts.map(\.baseOffset).max() ?? next, range.upperBound)
        guard common <= next else {
            next = common
            return
        }
        while let their = theirs.first, let our = ours.first, difference == nil {
            if their.header == our.header {
                if their.header.recordCount > 0 { hasMatch = true }
            } else {
                compare(try Self.records(their, in: source), try Self.records(our, in: copy), range)
            }
            // A legacy batch reveals only its last offset.
            if min(their.header.nextOffset, our.header.nextOffset) >= next { break }
            if their.header.lastOffset <= our.header.lastOffset { theirs.removeFirst() }
            if our.header.lastOffset <= their.header.lastOffset { ours.removeFirst() }
        }
    }

    private mutating func compare(_ theirs: [Record], _ ours: [Record], _ range: Range<Offset>) {
        let own = Dictionary(ours.map { ($0.offset, $0) }) { $1 }
        for record in theirs where range.contains(record.offset) {
            guard let copied = own[record.offset] else { continue }
            guard copied == record else {
                difference = record.offset
                return
            }
            hasMatch = true
        }
    }

    /// Returns the complete batches. Only a later batch than the first may be truncated.
    private static func batches(in bytes: [UInt8]) throws(BatchError) -> [Batch] {
        var found: [Batch] = []
        var position = 0
        // Bytes have no padding.
        while let header = try? unsafe RecordBatchHeader(bytes.span.bytes, at: position),
            header.sizeInBytes <= bytes.count - position
        {
            found.append(Batch(header: header, position: position))
            position += header.sizeInBytes
        }
        if found.isEmpty, !bytes.isEmpty { throw .invalid("the first batch is not complete") }
        return found
    }

    private static func records(_ batch: Batch, in bytes: [UInt8]) throws(BatchError) -> [Record] {
        // Bytes have no padding.
        try unsafe BatchReader.records(bytes.span.bytes, at: batch.position, limit: maxRecordBytes)
    }
}
