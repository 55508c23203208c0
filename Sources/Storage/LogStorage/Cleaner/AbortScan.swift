import KafkaRecords
import KafkaWire

/// Finds the aborted transactions of a cleaning pass by reading their markers.
///
/// The transaction indexes list them too, but have no checksum, and compaction would make a wrong
/// entry permanent. The scan reads the segments of the pass, and continues into later ones until
/// their transactions have ended.
struct AbortScan {
    private let input: CleanerInput
    /// The segment that is being read, as an index for `CleanerInput.walk(ofSegment:)`.
    private var index = 0
    private var walk: SegmentWalk?
    /// The first offset of each transaction that starts within the pass and has not ended.
    private var open: [ProducerID: Offset] = [:]
    /// The offset below which all batches have been read.
    private var position = Offset.zero
    /// The aborted transactions that have batches in the segments of the pass.
    private(set) var aborted: [AbortedTransaction] = []

    init(_ input: CleanerInput) { self.input = input }

    /// Whether `aborted` is complete. The pass ends below the last stable offset, so its markers
    /// are below the high watermark.
    var isDone: Bool {
        position >= input.highWatermark || position >= input.segmentsEnd && open.isEmpty
    }

    /// Reads about `count` bytes, and returns their number.
    mutating func step(reading count: Int) throws(CleanerError) -> Int {
        var walk = if let walk { walk } else { try input.walk(ofSegment: index) }
        self.walk = walk
        let path = walk.path
        var bytes = 0
        if !walk.isAtEnd {
            bytes = try walk.next(count) { (batch, header) throws(CleanerError) in
                do throws(BatchError) { try accept(batch, header) } catch {
                    throw .corrupt(path: path, reason: "\(error)")
                }
                return !isDone
            }
        }
        self.walk = walk
        if walk.isAtEnd {
            position = input.end(ofSegment: index)
            index += 1
        }
        if walk.isAtEnd || isDone { close() }
        return bytes
    }

    /// Closes the segment that is being read.
    mutating func close() { walk.take()?.close() }

    private mutating func accept(_ bytes: RawSpan, _ header: RecordBatchHeader) throws(BatchError) {
        position = header.nextOffset
        let producer = header.producerID
        guard header.isControl else {
            if header.isTransactional, header.baseOffset < input.segmentsEnd, open[producer] == nil
            {
                open[producer] = header.baseOffset
            }
            return
        }
        let type = try BatchCleaner.controlType(bytes, header)
        guard type == .abort || type == .commit, let first = open.removeValue(forKey: producer),
            type == .abort
        else { return }
        aborted.append(
            AbortedTransaction(
                producerID: producer, firstOffset: first, lastOffset: header.lastOffset,
                lastStableOffset: open.values.min() ?? header.nextOffset))
    }
}
