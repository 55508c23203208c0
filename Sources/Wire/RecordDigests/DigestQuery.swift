import KafkaWire

/// Defines the digests of some offset ranges, so that two copies of a partition can be compared
/// without sending their records (ADR 73). Digests depend on the records, and not on their batches,
/// compression or segments.
package struct DigestQuery: Equatable, Sendable {
    /// The records that count.
    package enum Form: String, Sendable {
        /// All records and markers, with their producers.
        case records
        /// The last committed value of each key that is not deleted, and the records of open
        /// transactions. Compaction below `end` does not change them.
        case finalValues
    }

    /// The maximum number of ranges.
    package static let maxRanges = 128

    package let form: Form
    /// The hash key, which must be random for each query.
    package let secret: UInt64
    /// Not empty, ascending and disjoint.
    package let ranges: [Range<Offset>]
    /// The offset at which the log is taken to end. No range exceeds it.
    package let end: Offset

    /// Returns `nil` unless the ranges are as documented, and at most `maxRanges`.
    package init?(form: Form, secret: UInt64, ranges: [Range<Offset>], end: Offset) {
        guard let first = ranges.first, let last = ranges.last, ranges.count <= Self.maxRanges,
            first.lowerBound >= .zero, last.upperBound <= end, !ranges.contains(where: \.isEmpty),
            zip(ranges, ranges.dropFirst()).allSatisfy({ $0.upperBound <= $1.lowerBound })
        else { return nil }
        self.form = form
        self.secret = secret
        self.ranges = ranges
        self.end = end
    }

    /// Returns the index of the first range that ends after `offset`, or the number of ranges.
    func firstRange(endingAfter offset: Offset) -> Int {
        ranges.partitionPoint { $0.upperBound <= offset }
    }
}

/// The digest of one offset range. It is a sum, so records may be added in any order.
package struct RangeDigest: Hashable, Sendable {
    /// The number of records that count.
    package private(set) var count: Int64
    /// The sum of their hashes.
    package private(set) var sum: UInt64

    /// The default is the digest of no records.
    package init(count: Int64 = 0, sum: UInt64 = 0) {
        self.count = count
        self.sum = sum
    }

    /// Adds a hash that stands for `records` records.
    mutating func add(_ hash: UInt64, records: Int64 = 1) {
        count += records
        sum &+= hash
    }
}
