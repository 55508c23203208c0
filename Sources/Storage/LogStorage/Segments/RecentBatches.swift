import KafkaRecords
import KafkaWire

/// The offsets of a batch and its position in its segment.
struct BatchExtent {
    let baseOffset: Offset
    let lastOffset: Offset
    let position: Int
    let end: Int

    init(_ header: RecordBatchHeader, at position: Int) {
        baseOffset = header.baseOffset
        lastOffset = header.lastOffset
        self.position = position
        end = position + header.sizeInBytes
    }

    var nextOffset: Offset { lastOffset + 1 }
}

/// The batches most recently appended to a segment. Caught-up consumers and followers find their
/// batches here without reading the index or the log.
struct RecentBatches {
    static let most = 16
    private(set) var ring: [BatchExtent] = []
    /// The total number of batches ever added.
    private var count = 0

    mutating func add(_ batch: BatchExtent) {
        if count < Self.most { ring.append(batch) } else { ring[count % Self.most] = batch }
        count += 1
    }

    /// Returns the batch that contains `offset`.
    func batch(holding offset: Offset) -> BatchExtent? {
        for number in (count - ring.count..<count).reversed() {
            let batch = ring[number % Self.most]
            if batch.baseOffset <= offset { return offset <= batch.lastOffset ? batch : nil }
        }
        return nil
    }

    /// Like `LogSegment.readEnd`. Returns `nil` if `first` is not a recent batch.
    func readEnd(from first: BatchExtent, below end: Offset, limit: Int) -> LogSegment.ReadEnd? {
        let numbers = count - ring.count..<count
        guard let oldest = numbers.first, ring[oldest % Self.most].position <= first.position
        else { return nil }
        var following: BatchExtent?
        for number in numbers.reversed() {
            let batch = ring[number % Self.most]
            if batch.lastOffset < end, batch.end <= limit { return (batch, following) }
            following = batch
        }
        return nil
    }
}

/// The batches before which recent reads of a segment stopped. Readers that are catching up
/// continue there without searching the index.
struct UpcomingBatches {
    /// The maximum number of readers whose next batch is kept.
    static let capacity = 8
    private var batches: [BatchExtent] = []
    /// The index of the entry that the next additional reader replaces.
    private var victim = 0

    /// Records that a read that started with `first` stopped before `next`.
    mutating func replace(_ first: BatchExtent, with next: BatchExtent) {
        if let index = batches.firstIndex(where: { $0.position == first.position }) {
            batches[index] = next
        } else if batches.count < Self.capacity {
            batches.append(next)
        } else {
            batches[victim] = next
            victim = (victim + 1) % Self.capacity
        }
    }

    /// Returns the batch that contains `offset`.
    func batch(holding offset: Offset) -> BatchExtent? {
        batches.first { $0.baseOffset <= offset && offset <= $0.lastOffset }
    }
}
