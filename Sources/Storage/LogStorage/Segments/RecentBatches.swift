import KafkaRecords
import KafkaWire

/// The offsets of a batch, and where it lies in its segment.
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

/// The batches that were appended to a segment last. Consumers and followers that keep up find
/// theirs here, without a read of the index or the log.
struct RecentBatches {
    static let most = 16
    private var ring: [BatchExtent] = []
    /// How many were ever added.
    private var count = 0

    mutating func add(_ batch: BatchExtent) {
        if count < Self.most { ring.append(batch) } else { ring[count % Self.most] = batch }
        count += 1
    }

    /// The one whose offsets include `offset`.
    func batch(holding offset: Offset) -> BatchExtent? {
        for number in (count - ring.count..<count).reversed() {
            let batch = ring[number % Self.most]
            if batch.baseOffset <= offset { return offset <= batch.lastOffset ? batch : nil }
        }
        return nil
    }
}
