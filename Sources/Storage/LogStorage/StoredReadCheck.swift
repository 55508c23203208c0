import KafkaRecords
import KafkaWire

/// Verifies a read for a consumer if its bytes may have come from the disk. Not all clients check
/// CRCs, and none can check the list of aborted transactions.
struct StoredReadCheck {
    /// How far beyond a read the markers of its transactions are sought, in bytes.
    static let lookAheadBytes = 4 << 20
    /// In how many segments they are sought, including that of the read. Each may need a prefetch,
    /// and a fetch that needs too many of them blocks its event loop instead.
    static let lookAheadSegments = 4
    private static let chunkBytes = 64 << 10

    private let log: PartitionLog
    private let index: Int
    /// The aborted transactions of the read; `nil` if the consumer does not need them.
    private let aborted: [ProducerID: [AbortedTransaction]]?
    /// The first offset in the read of each transaction whose marker has not been seen.
    private var open: [ProducerID: Offset] = [:]
    private var next = Offset.zero

    /// - Parameter index: the index of the segment that was read.
    init(_ log: PartitionLog, segment index: Int, aborted: [AbortedTransaction]?) {
        self.log = log
        self.index = index
        self.aborted = aborted.map { Dictionary(grouping: $0, by: \.producerID) }
    }

    /// Returns `read`, shortened to end before any batch with a wrong CRC.
    ///
    /// - Throws: `damage` if that is the first batch, or if a marker contradicts the read.
    mutating func verified(_ read: LogRead) throws(FileError) -> LogRead {
        guard let slice = read.slice else { return read }
        let end = try intactEnd(of: slice)
        guard end > slice.position else {
            let path = log.segments[index].path(.log)
            throw .damage(in: path, "the batch at position \(end) has a wrong checksum")
        }
        guard end < slice.position + slice.count else {
            try findMarkers(from: end)
            return read
        }
        var read = read
        read.slice = .init(file: slice.file, position: slice.position, count: end - slice.position)
        read.nextOffset = next
        return read
    }

    /// Returns the position at which the batches with a correct CRC end.
    private mutating func intactEnd(of slice: FileSlice) throws(FileError) -> Int {
        let segment = log.segments[index]
        let end = slice.position + slice.count
        var position = slice.position
        var wanted = Self.chunkBytes
        var bytes = [UInt8]()
        while position < end {
            let count = min(wanted, end - position)
            if bytes.count < count { bytes = [UInt8](repeating: 0, count: count) }
            bytes.removeLast(bytes.count - count)
            guard try segment.read(at: position, into: &bytes) == count else { break }
            let chunk = bytes
            // Bytes have no padding.
            let span = unsafe chunk.span.bytes
            var used = 0
            while let header = LogSegment.header(span, used) {
                wanted = max(wanted, header.sizeInBytes)
                guard header.sizeInBytes <= count - used else { break }
                guard Self.isIntact(header, span, at: used) else { return position + used }
                if accept(header, opens: true) { try compare(header, span, at: used, in: segment) }
                used += header.sizeInBytes
            }
            guard used > 0 || count < min(wanted, end - position) else { break }
            position += used
        }
        return position
    }

    private static func isIntact(_ header: RecordBatchHeader, _ bytes: RawSpan, at start: Int)
        -> Bool
    {
        (try? RecordBatchHeader.verifyCRC(bytes, at: start, header: header)) != nil
    }

    /// Follows the transactions that are still open at `position` to their markers.
    private mutating func findMarkers(from position: Int) throws(FileError) {
        var start = position
        var budget = Self.lookAheadBytes
        for segment in log.segments[index...].prefix(Self.lookAheadSegments) {
            guard !open.isEmpty, budget > 0 else { return }
            let limit = min(segment.size, start + budget)
            do throws(FileError) {
                try findMarkers(in: segment, from: start, to: limit)
            } catch {
                if log.suspect(unreadable: error) != nil { return }
                guard segment.access.hasMissed else { throw error }
                // One prefetch must suffice for the segment, however small the read is.
                let file = try segment.file()
                let slice = FileSlice(file: file, position: start, count: limit - start)
                throw segment.access.miss(slice, of: segment.path(.log))
            }
            budget -= limit - start
            start = 0
        }
    }

    private mutating func findMarkers(in segment: LogSegment, from start: Int, to limit: Int)
        throws(FileError)
    {
        try segment.walk(from: start, to: limit) { header, position throws(FileError) in
            if accept(header, opens: false) {
                let bytes = try segment.bytes(of: .init(header: header, position: position))
                // Bytes have no padding.
                let span = unsafe bytes.span.bytes
                // The read that reaches a damaged marker reports it.
                if !Self.isIntact(header, span, at: 0) { open = [:] }
                try compare(header, span, at: 0, in: segment)
            }
            return !open.isEmpty
        }
    }

    /// Tracks the open transactions. Returns whether `header` is the marker of one.
    private mutating func accept(_ header: RecordBatchHeader, opens: Bool) -> Bool {
        // Compaction or an accepted loss may have removed markers from a gap.
        if !open.isEmpty, !header.isDense(from: next) { open = [:] }
        next = header.nextOffset
        guard aborted != nil, header.hasProducerID else { return false }
        let isOpen = open[header.producerID] != nil
        if opens, !isOpen, header.isTransactional, !header.isControl, header.recordCount > 0 {
            open[header.producerID] = header.baseOffset
        }
        return isOpen && header.isControl
    }

    /// Checks that the read lists a transaction exactly if its marker aborts it.
    private mutating func compare(
        _ header: RecordBatchHeader, _ bytes: RawSpan, at position: Int, in segment: LogSegment
    ) throws(FileError) {
        // Replay does not treat a control batch that it cannot parse as a marker either.
        guard let first = open.removeValue(forKey: header.producerID),
            let marker = try? TransactionEnd(bytes, at: position, header)
        else { return }
        let isListed = aborted?[header.producerID]?.contains {
            $0.firstOffset <= first && first <= $0.lastOffset
        }
        guard marker.isAbort != (isListed == true) else { return }
        let reason = "the aborted transactions do not match the marker at \(header.baseOffset)"
        // A wrong entry in the first segment can also end the search too early.
        log.suspect(
            file: log.segments[index].path(.transactionIndex), reason: reason, rewrites: true)
        throw .damage(in: segment.path(.transactionIndex), reason)
    }
}
