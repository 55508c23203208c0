import KafkaWire

/// The extent of a batch in a share-partition's log.
public struct IndexedBatch: Equatable, Sendable {
    /// The offsets that the batch covers, including those that compaction has removed from it.
    public let offsets: Range<Int64>
    /// The size of the stored batch in bytes.
    public let byteCount: Int
    /// The batch's largest timestamp in ms since 1970, or -1.
    public let maxTimestamp: Int64
    /// The total size of the batches that were read before this one, in bytes.
    public fileprivate(set) var position = 0

    /// Describes a batch that has just been read.
    public init(offsets: Range<Int64>, byteCount: Int, maxTimestamp: Int64) {
        self.offsets = offsets
        self.byteCount = byteCount
        self.maxTimestamp = maxTimestamp
    }
}

/// The batches that a share-partition has read, so that each header is read only once. Only records
/// below `endOffset` can be acquired.
public struct BatchIndex {
    private var batches: [IndexedBatch] = []
    /// The offset after the last batch that was read.
    public private(set) var endOffset: Int64
    /// The total size of the batches that were read, in bytes.
    public private(set) var endPosition = 0
    /// The number of batches at which the finished ones are next removed.
    private var pruningCount = 64

    init(startOffset: Int64) { endOffset = startOffset }

    /// The approximate memory use in bytes.
    var memoryBytes: Int { batches.capacity * MemoryLayout<IndexedBatch>.stride }

    /// Appends the next batch, and occasionally removes those without unfinished records in `runs`.
    mutating func append(_ batch: IndexedBatch, runs: borrowing RunTable) {
        if batches.count >= pruningCount {
            var kept: [IndexedBatch] = []
            for old in batches
            where runs.run(atOrAfter: old.offsets.lowerBound).start < old.offsets.upperBound {
                kept.append(old)
            }
            batches = kept
            pruningCount = 64 + 2 * kept.count
        }
        var batch = batch
        batch.position = endPosition
        batches.append(batch)
        endOffset = batch.offsets.upperBound
        endPosition += batch.byteCount
    }

    /// Returns the batch that contains an unfinished offset, or `nil` if it has not been read.
    public func batch(containing offset: Int64) -> IndexedBatch? {
        let index = batches.partitionPoint { $0.offsets.upperBound <= offset }
        return index < batches.count && batches[index].offsets.contains(offset)
            ? batches[index] : nil
    }
}

extension BatchIndex {
    /// Returns the batches that contain selected records, each with the offsets of those records.
    public func divide(_ selection: Selection) -> [(batch: IndexedBatch, offsets: [Range<Int64>])] {
        var divided: [(batch: IndexedBatch, offsets: [Range<Int64>])] = []
        for part in selection.parts {
            var next = part.offsets.lowerBound
            while next < part.offsets.upperBound {
                if divided.last?.batch.offsets.contains(next) != true {
                    guard let batch = batch(containing: next) else {
                        preconditionFailure("the selected offset \(next) is in no batch")
                    }
                    divided.append((batch, []))
                }
                let last = divided.count - 1
                let end = min(part.offsets.upperBound, divided[last].batch.offsets.upperBound)
                divided[last].offsets.append(next..<end)
                next = end
            }
        }
        return divided
    }
}
