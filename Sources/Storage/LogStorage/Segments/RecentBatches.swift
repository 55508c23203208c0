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
    private var ring: [BatchExtent] = []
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
}
