/// Limits first deliveries so that a share-partition's snapshot always fits in one batch (ADR 63).
///
/// The stored state needs at most one range for each stretch of finished records, and one for each
/// unfinished record that has been delivered. No acknowledgement raises that sum, so records that
/// have been delivered can be finished in any order.
struct RangeBudget {
    /// The default limit. With the reserve, it is below the coordinator's 45,000 ranges.
    static let maxRanges: Int64 = 40_000
    /// The bytes of a batch that each range of the limit requires: 20, plus the reserve and room
    /// for the snapshot's key.
    static let bytesPerRange: Int64 = 26

    private let limit: Int64
    /// An upper bound on the number of stored ranges.
    private(set) var used: Int64

    init(_ runs: RunTable, limit: Int64) {
        self.limit = limit
        used = runs.gapCount + runs.deliveredCount
    }

    /// Whether only the reserve is left.
    var isExhausted: Bool { used >= limit }

    /// Returns how many records of `run` may be delivered.
    ///
    /// A reserve of 10% is for runs next to a finished record, because finishing them adds no
    /// range. The oldest record is always allowed, so the budget cannot stay exhausted.
    func allowance(for run: RecordRun, in runs: RunTable) -> Int64 {
        guard run.deliveryCount == 0, run.count > limit - used else { return run.count }
        let reserve = runs.unfinishedNeighbours(of: run.offsets) < 2 ? max(1, limit / 10) : 0
        let minimum: Int64 = run.start == runs.first.start ? 1 : 0
        return min(run.count, max(minimum, limit + reserve - used))
    }

    /// Charges the delivery of `run`.
    mutating func spend(on run: RecordRun) {
        if run.deliveryCount == 0 { used += run.count }
    }
}
