import Histogram

/// A histogram of durations in microseconds over the last one to two minutes.
///
/// It uses HdrHistogram's buckets, which keep two significant digits at any magnitude. Adding a
/// duration allocates only if it is the first, or the first long one, of its minute.
struct RecentTimes: Sendable {
    private var current = Self.narrow
    private var previous = Self.narrow

    /// One hour; longer durations are clamped to this.
    private static let longest: UInt64 = 3_600_000_000

    /// Empty histograms, whose storage all instances share until a value is added. The narrow one
    /// takes a third of the memory. They do not resize themselves, which takes a millisecond.
    private static let narrow = empty(upTo: 16_384)
    private static let wide = empty(upTo: longest)

    private static func empty(upTo highest: UInt64) -> Histogram<UInt32> {
        Histogram(
            lowestDiscernibleValue: 1, highestTrackableValue: highest,
            numberOfSignificantValueDigits: .two)
    }

    /// Returns a histogram of the values of both, which is wide if either is.
    private static func sum(_ a: Histogram<UInt32>, _ b: Histogram<UInt32>) -> Histogram<UInt32> {
        let (wider, other) = a.highestTrackableValue >= b.highestTrackableValue ? (a, b) : (b, a)
        var sum = wider
        if other.totalCount > 0 { sum.add(other) }
        return sum
    }

    /// Adds a duration with a weight of `requests`. Most phases of most requests take no time;
    /// those are not recorded but inferred from the number of requests.
    @inline(__always)
    mutating func add(nanoseconds: Int64, _ requests: UInt32) {
        guard nanoseconds >= 1000 else { return }
        let microseconds = min(UInt64(nanoseconds) / 1000, Self.longest)
        if microseconds > current.highestTrackableValue { current = Self.sum(Self.wide, current) }
        current.record(microseconds, count: requests)
    }

    /// Starts the next minute and discards data older than the previous one.
    mutating func turn() {
        previous = current
        current = Self.narrow
    }

    /// Adds the times of another event loop.
    mutating func merge(_ other: RecentTimes) {
        if other.current.totalCount > 0 { current = Self.sum(current, other.current) }
        if other.previous.totalCount > 0 { previous = Self.sum(previous, other.previous) }
    }

    /// Returns the durations, in milliseconds, at `quantiles` (0...1, ascending).
    ///
    /// - Parameter requests: the number of requests in the same two minutes; those without a
    ///   recorded duration count as zero.
    func milliseconds(at quantiles: [Double], of requests: Int) -> [Double] {
        let all = Self.sum(previous, current)
        guard all.totalCount > 0 else { return quantiles.map { _ in 0 } }
        let counted = Double(all.totalCount)
        let requests = max(Double(requests), counted)
        return quantiles.map { quantile in
            let rank = quantile * requests - (requests - counted)
            return rank > 0 ? Double(all.valueAtPercentile(100 * rank / counted)) / 1000 : 0
        }
    }
}
