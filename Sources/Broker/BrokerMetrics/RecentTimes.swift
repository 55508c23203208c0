import Histogram

/// A histogram of durations in microseconds over the last one to two minutes.
///
/// It uses HdrHistogram's buckets, which keep two significant digits at any magnitude. Adding a
/// duration allocates only if it is the first or exceeds all earlier ones.
struct RecentTimes: Sendable {
    private var current = Self.empty
    private var previous = Self.empty

    /// One hour; longer durations are clamped to this.
    private static let longest: UInt64 = 3_600_000_000

    /// All instances share this storage until a value is added.
    private static let empty: Histogram<UInt32> = {
        var histogram = Histogram<UInt32>(
            lowestDiscernibleValue: 1, highestTrackableValue: 16_384,
            numberOfSignificantValueDigits: .two)
        histogram.autoResize = true
        return histogram
    }()

    /// Adds a duration with a weight of `requests`. Most phases of most requests take no time;
    /// those are not recorded but inferred from the number of requests.
    @inline(__always)
    mutating func add(nanoseconds: Int64, _ requests: UInt32) {
        guard nanoseconds >= 1000 else { return }
        current.record(min(UInt64(nanoseconds) / 1000, Self.longest), count: requests)
    }

    /// Starts the next minute and discards data older than the previous one.
    mutating func turn() {
        swap(&current, &previous)
        if current.totalCount > 0 { current.reset() }
    }

    /// Adds the times of another event loop.
    mutating func merge(_ other: RecentTimes) {
        if other.current.totalCount > 0 { current.add(other.current) }
        if other.previous.totalCount > 0 { previous.add(other.previous) }
    }

    /// Returns the durations, in milliseconds, at `quantiles` (0...1, ascending).
    ///
    /// - Parameter requests: the number of requests in the same two minutes; those without a
    ///   recorded duration count as zero.
    func milliseconds(at quantiles: [Double], of requests: Int) -> [Double] {
        var all = previous
        all.add(current)
        guard all.totalCount > 0 else { return quantiles.map { _ in 0 } }
        let counted = Double(all.totalCount)
        let requests = max(Double(requests), counted)
        return quantiles.map { quantile in
            let rank = quantile * requests - (requests - counted)
            return rank > 0 ? Double(all.valueAtPercentile(100 * rank / counted)) / 1000 : 0
        }
    }
}
