import KafkaWire

/// The results of earlier lookups by time in a log's closed segments, so that a lookup neither
/// visits them again nor starts over after it has released the lock.
///
/// Both parts cover the oldest segments, and grow as lookups pass further ones. The summary is void
/// once the list of segments or the largest timestamp of a closed segment changes.
struct TimestampSummary {
    /// `ceilings[i]` is the latest time for which a lookup cannot skip all segments up to `i`.
    private var ceilings: [Int64] = []
    /// The number of segments that `largest` covers.
    private(set) var comparedCount = 0
    /// The first of those segments with the largest timestamp.
    private(set) var largest: (index: Int, timestamp: Int64)?

    /// Returns the index of the first segment that a lookup of `timestamp` must visit.
    func firstCandidate(for timestamp: Int64) -> Int {
        ceilings.partitionPoint { $0 < timestamp }
    }

    /// Records that lookups of times after `ceiling` can skip the closed segment at `index`.
    mutating func passed(_ index: Int, ceiling: Int64) {
        if index == ceilings.count { ceilings.append(max(ceiling, ceilings.last ?? .min)) }
    }

    /// Adds the largest timestamp of the closed segment at `comparedCount`.
    mutating func compare(_ timestamp: Int64) {
        if largest.map({ timestamp > $0.timestamp }) ?? true {
            largest = (comparedCount, timestamp)
        }
        comparedCount += 1
    }
}
