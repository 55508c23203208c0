import KafkaRecords
import KafkaWire
import ToolSupport

/// Divides a file into intact batches and damaged bytes, with one batch in memory at a time.
struct SegmentSalvage {
    /// The next bytes of the file.
    enum Part {
        case batch(RecordBatchHeader, [Record])
        case damage(Range<Int>, reason: String)
    }

    /// The number of bytes that are searched or checksummed at a time.
    static let chunkBytes = 64 << 10
    /// The maximum number of bytes with wrong checksums, as a multiple of the file's size. Data
    /// that resembles many overlapping batches would otherwise take quadratic time.
    static let maxPasses = 64

    private let file: SegmentFile
    private let baseOffset: Int64
    private var position = 0
    private var mismatchedBytes = 0

    /// The file's size in bytes.
    var size: Int { file.size }

    init(_ segment: SetAsideDirectory.Segment) throws(Failure) {
        file = try SegmentFile(segment.path)
        baseOffset = segment.baseOffset
    }

    /// Returns `nil` at the end of the file. After a read error, the rest counts as damaged.
    mutating func next() -> Part? {
        let start = position
        guard start < size else { return nil }
        do {
            guard let header = try intactHeader(at: start) else {
                position = try endOfDamage(from: start)
                return .damage(start..<position, reason: "no batch with a valid CRC")
            }
            position += header.sizeInBytes
            let bytes = try file.read(at: start, count: header.sizeInBytes)
            return .batch(
                header, try BatchReader.records(bytes.span.bytes, limit: LogDump.decompressedLimit))
        } catch {
            if position == start { position = size }
            return .damage(start..<position, reason: "\(error)")
        }
    }

    /// Returns the position of the next intact batch, or the end of the file.
    private mutating func endOfDamage(from start: Int) throws -> Int {
        // A record's value may itself be a batch. Within a damaged batch that ends at a boundary,
        // accept only offsets that lie between it and its successor.
        var end = start
        var lowest = Int64.min
        var highest = Int64.max
        if let damaged = try header(at: start) {
            let successor = try intactHeader(at: start + damaged.sizeInBytes)
            if successor != nil || start + damaged.sizeInBytes == size {
                end = start + damaged.sizeInBytes
                lowest = damaged.nextOffset.rawValue
                highest = successor?.baseOffset.rawValue ?? .max
            }
        }
        for chunk in stride(from: start + 1, to: size, by: Self.chunkBytes) {
            let bytes = try file.read(
                at: chunk, count: Self.chunkBytes + RecordBatchHeader.byteCount)
            for index in 0..<min(Self.chunkBytes, bytes.count) {
                guard let found = try? RecordBatchHeader(bytes.span.bytes, at: index),
                    isPlausible(found)
                else { continue }
                let candidate = chunk + index
                let offset = found.baseOffset.rawValue
                if candidate < end, offset < lowest || offset >= highest { continue }
                if try intactHeader(at: candidate) != nil { return candidate }
            }
        }
        return size
    }

    /// Excludes most bytes that resemble a header by chance. A segment spans at most 2^31 offsets.
    private func isPlausible(_ header: RecordBatchHeader) -> Bool {
        let offset = header.baseOffset.rawValue
        return offset >= 0 && offset - baseOffset <= Int64(Int32.max) && header.recordCount >= 0
            && header.recordCount - 1 <= header.lastOffsetDelta && header.attributes >> 7 == 0
    }

    /// Returns the header at `start`, if it is valid and its batch ends within the file.
    private func header(at start: Int) throws -> RecordBatchHeader? {
        let bytes = try file.read(at: start, count: RecordBatchHeader.byteCount)
        guard let header = try? RecordBatchHeader(bytes.span.bytes) else { return nil }
        return header.sizeInBytes <= size - start ? header : nil
    }

    /// Returns the header at `start` if its batch has the right checksum.
    private mutating func intactHeader(at start: Int) throws -> RecordBatchHeader? {
        guard let header = try header(at: start) else { return nil }
        let end = start + header.sizeInBytes
        if header.magic == 2 {
            // The CRC covers the bytes from the attributes on. The length may be damaged.
            var crc: UInt32 = 0
            for chunk in stride(from: start + 21, to: end, by: Self.chunkBytes) {
                let bytes = try file.read(at: chunk, count: min(Self.chunkBytes, end - chunk))
                crc = CRC32C.update(crc, bytes.span.bytes)
            }
            if crc == header.crc { return header }
        } else {
            // A message of format 0 or 1 ends with its key and its value.
            let key = start + (header.magic == 0 ? 18 : 26)
            guard try endOfField(at: endOfField(at: key)) == end else { return nil }
            let bytes = try file.read(at: start, count: header.sizeInBytes)
            if (try? RecordBatchHeader.verifyCRC(bytes.span.bytes, header: header)) != nil {
                return header
            }
        }
        mismatchedBytes += header.sizeInBytes
        guard mismatchedBytes <= Self.maxPasses * size else {
            throw Failure("the search for a valid CRC exceeded \(Self.maxPasses) passes")
        }
        return nil
    }

    private func endOfField(at start: Int) throws -> Int {
        let length = try file.read(at: start, count: 4).reduce(Int32(0)) { $0 << 8 | Int32($1) }
        return start + 4 + max(0, Int(length))
    }
}
