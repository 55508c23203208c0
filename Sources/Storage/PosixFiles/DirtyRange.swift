import Glibc

/// The bytes that were appended to a file within the last second, and not synced. The kernel cannot
/// evict them before it has written them back, so a reader need not query the page cache.
struct DirtyRange {
    private var range = 0..<0
    /// When the range was started (monotonic ms).
    private var since = 0

    private static var now: Int {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC_COARSE, &time)
        return time.tv_sec * 1000 + time.tv_nsec / 1_000_000
    }

    mutating func add(_ written: Range<Int>) {
        let now = Self.now
        if written.lowerBound == range.upperBound, now - since < 750 {
            range = range.lowerBound..<written.upperBound
        } else {
            range = written
            since = now
        }
    }

    func contains(_ read: Range<Int>) -> Bool { range.contains(read) && Self.now - since < 1000 }
}
