import KafkaRecords
import KafkaWire

/// The state of a segment, captured by the cleaner under the partition's lock.
struct CleanerSegment: Sendable, Equatable {
    var baseOffset: Offset
    /// The size of the log file in bytes, which is fixed for a closed segment.
    var logBytes: Int
    /// When the file last changed, in milliseconds since the epoch.
    var modified: Int64
}

/// Reads a segment sequentially, several complete batches at a time. It throws `corrupt`
/// at damage and at missing records, which compaction would otherwise turn into a valid gap.
struct SegmentWalk {
    let path: String
    let size: Int
    private(set) var position = 0
    /// Whether `next` stops before a transactional batch.
    var pausesAtTransactions = false
    /// Whether the last call of `next` has stopped for that reason.
    private(set) var isPaused = false
    private let file: any StorageFile
    private var order: BatchOrder
    private var shifts: ShiftCheck

    init(
        _ segment: CleanerSegment, _ order: BatchOrder, in directory: String,
        fileSystem: any FileSystem
    ) throws(CleanerError) {
        let name = SegmentFileName(baseOffset: segment.baseOffset, kind: .log)
        path = SmallFile.path(directory, name.text)
        size = segment.logBytes
        self.order = order
        let path = self.path
        file = try CleanerWork.io { () throws(FileError) in try fileSystem.open(path, .read) }
        file.yieldToSyncs()
        shifts = try CleanerWork.io { () throws(FileError) in
            ShiftCheck(try OffsetIndex(ofSegment: segment.baseOffset, in: directory, fileSystem))
        }
        try checkEnd()
    }

    private mutating func reject(
        _ find: (inout ShiftCheck) throws(FileError) -> ShiftCheck.Shift?
    ) throws(CleanerError) {
        let shift = try CleanerWork.io { () throws(FileError) in try find(&shifts) }
        if let shift { throw .corrupt(path: path, reason: shift.reason) }
    }

    private mutating func checkEnd() throws(CleanerError) {
        guard isAtEnd else { return }
        let end = order.end
        if order.isComplete {
            return try reject { check throws(FileError) in try check.finish(at: end) }
        }
        let error = order.missingRecords(after: path)
        throw .corrupt(path: error.path, reason: error.message)
    }

    var isAtEnd: Bool { position >= size }

    /// Calls `body` with each batch in the next `count` bytes (at least one batch) until it returns
    /// false. That last batch counts as read. Checksums are verified first.
    ///
    /// Returns the number of bytes read.
    mutating func next(
        _ count: Int, _ body: (RawSpan, RecordBatchHeader) throws(CleanerError) -> Bool
    ) throws(CleanerError) -> Int {
        // Read at least enough to get the size of the first batch.
        var bytes = try read(max(count, RecordBatchHeader.logOverhead))
        let first = batchSize(bytes)
        if let first, first > bytes.count { bytes = try read(first) }
        isPaused = false
        let consumed = try walk(bytes, body)
        guard consumed > 0 || isPaused else {
            throw .corrupt(path: path, reason: "incomplete record batch at position \(position)")
        }
        position += consumed
        try checkEnd()
        return bytes.count
    }

    func close() {
        file.close()
        shifts.index.file.closeFile()
    }

    private func read(_ count: Int) throws(CleanerError) -> [UInt8] {
        try CleanerWork.io { () throws(FileError) in
            try file.bytes(at: position, count: min(count, size - position))
        }
    }

    /// Returns the size declared by the first batch, or `nil` if it is missing or impossible.
    private func batchSize(_ bytes: [UInt8]) -> Int? {
        guard bytes.count >= 12 else { return nil }
        let length = bytes[8..<12].reduce(0) { $0 << 8 | Int($1) }
        return length <= Int(Int32.max) && length + 12 <= size - position ? length + 12 : nil
    }

    private mutating func walk(
        _ bytes: [UInt8], _ body: (RawSpan, RecordBatchHeader) throws(CleanerError) -> Bool
    ) throws(CleanerError) -> Int {
        // Bytes have no padding; the array outlives the walk.
        let span = unsafe bytes.span.bytes
        var batches = BatchIterator(span)
        while true {
            let batch: BatchIterator.Element?
            do throws(BatchError) {
                batch = try batches.next()
                if let batch {
                    try RecordBatchHeader.verifyCRC(
                        span, at: batch.range.lowerBound, header: batch.header)
                }
            } catch {
                throw .corrupt(path: path, reason: "\(error)")
            }
            guard let batch else { return batches.position }
            if pausesAtTransactions, batch.header.isTransactional {
                isPaused = true
                return batch.range.lowerBound
            }
            let start = position + batch.range.lowerBound
            let next = order.next
            guard order.accept(batch.header) else {
                throw .corrupt(path: path, reason: order.invalidBatch(at: start))
            }
            try reject { check throws(FileError) in
                try check.accept(batch.header, at: start, from: next)
            }
            guard try body(span.extracting(batch.range), batch.header) else {
                return batch.range.upperBound
            }
        }
    }
}
