import KafkaRecords
import KafkaWire

/// Compares the replicas of one partition, batch by batch, up to the high watermark.
struct ReplicaComparison {
    /// One replica's response to a fetch from `offset`.
    struct Fetched {
        var replica: Int32
        /// The high watermark as known to this replica.
        var highWatermark: Int64
        var batches: [Batch]
    }

    /// The fields of a batch that are compared between replicas.
    struct Batch: Equatable {
        var lastOffset: Int64
        var checksum: UInt32
    }

    /// Where two replicas differ.
    enum Difference: Equatable {
        /// The corresponding batches of two replicas end at different offsets.
        case offsets(first: Int32, end: Int64, second: Int32, otherEnd: Int64)
        /// The batches that end at `offset` have different checksums.
        case checksums(
            offset: Int64, first: Int32, checksum: UInt32, second: Int32, otherChecksum: UInt32)
    }

    let partition: TopicPartition
    /// The next offset to fetch from the replicas and compare.
    private(set) var offset: Int64
    /// The number of records between `offset` and the highest high watermark in the last responses.
    private(set) var lag: Int64 = 0
    /// The highest high watermark in the first responses.
    private var firstEnd: Int64?

    /// Whether the records that existed at the start have been compared. Under load, `lag` may
    /// never be 0.
    var hasCoveredFirstEnd: Bool { offset >= firstEnd ?? .max }

    init(_ partition: TopicPartition, from offset: Int64) {
        self.partition = partition
        self.offset = offset
    }

    /// Skips ahead to `offset`, because the records before it were deleted.
    mutating func skip(to offset: Int64) { self.offset = max(self.offset, offset) }

    /// Compares the replicas' responses, up to the last batch that all of them have.
    mutating func compare(_ fetched: [Fetched]) -> [Difference] {
        var differences: [Difference] = []
        var index = 0
        while let first = fetched.first, let batch = Self.batch(first, index) {
            var isEverywhere = true
            for other in fetched.dropFirst() {
                guard let copy = Self.batch(other, index) else {
                    isEverywhere = false
                    continue
                }
                if copy.lastOffset != batch.lastOffset {
                    differences.append(
                        .offsets(
                            first: first.replica, end: batch.lastOffset, second: other.replica,
                            otherEnd: copy.lastOffset))
                } else if copy.checksum != batch.checksum {
                    differences.append(
                        .checksums(
                            offset: batch.lastOffset, first: first.replica,
                            checksum: batch.checksum, second: other.replica,
                            otherChecksum: copy.checksum))
                }
            }
            guard isEverywhere else { break }
            offset = batch.lastOffset + 1
            index += 1
            if case .offsets = differences.last { break }
        }
        let end = fetched.map(\.highWatermark).max() ?? -1
        firstEnd = firstEnd ?? end
        lag = end - offset
        return differences
    }

    /// Returns the replica's batch at `index`, unless it extends beyond the high watermark.
    private static func batch(_ fetched: Fetched, _ index: Int) -> Batch? {
        guard index < fetched.batches.count,
            fetched.batches[index].lastOffset < fetched.highWatermark
        else { return nil }
        return fetched.batches[index]
    }
}

extension ReplicaComparison.Fetched {
    /// Parses the batches in `range` of a response frame.
    init(
        replica: Int32, highWatermark: Int64, frame: [UInt8], range: Range<Int>
    ) throws(BatchError) {
        self.replica = replica
        self.highWatermark = highWatermark
        batches = []
        var iterator = BatchIterator(frame.span.bytes.extracting(range))
        while let batch = try iterator.next() {
            batches.append(
                .init(
                    lastOffset: batch.header.lastOffset.rawValue, checksum: batch.header.crc))
        }
    }
}
