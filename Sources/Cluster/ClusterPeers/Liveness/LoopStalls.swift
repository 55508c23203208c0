/// The recent periods in which an event loop that receives heartbeats was not running, because it
/// was busy or the process was paused. Heartbeats may then have waited in a socket.
///
/// Each such loop runs a periodic timer, and a late timer marks a stall. Times are monotonic ms.
package struct LoopStalls {
    /// When the next tick of each loop is due.
    private var due: [Int32: Int64] = [:]
    /// The stalls, in order and without overlap.
    private var periods: [Range<Int64>] = []

    /// The interval between the ticks of a loop.
    package static let tickMs: Int64 = 250
    /// A tick that is at most this late does not mark a stall.
    static let toleranceMs: Int64 = 100
    /// A loop that is this far behind another one is considered hung, and is no longer waited for.
    static let hungMs: Int64 = 60_000
    /// The maximum number of stored stalls; older ones are dropped.
    static let limit = 64

    package init() {}

    /// Starts expecting ticks from `loop`. Returns `false` if they are already expected.
    package mutating func watch(_ loop: Int32, now: Int64) -> Bool {
        guard due[loop] == nil else { return false }
        due[loop] = now + Self.tickMs
        return true
    }

    /// Records a tick, and the stall that it ends if it is late.
    package mutating func tick(of loop: Int32, now: Int64) {
        if let expected = due.updateValue(now + Self.tickMs, forKey: loop) {
            record(from: expected, to: now)
        }
    }

    /// Records the stalls that are still in progress.
    package mutating func recordOverdueLoops(now: Int64) {
        guard let latest = due.values.max(),
            let earliest = due.values.filter({ latest - $0 < Self.hungMs }).min()
        else { return }
        record(from: earliest, to: now)
    }

    /// Returns the total duration of the stalls after `start`.
    package func duration(since start: Int64) -> Int64 {
        var total: Int64 = 0
        for period in periods.reversed() {
            guard period.upperBound > start else { break }
            total += period.upperBound - max(period.lowerBound, start)
        }
        return total
    }

    private mutating func record(from expected: Int64, to now: Int64) {
        guard now - expected > Self.toleranceMs else { return }
        var start = expected
        var end = now
        while let last = periods.last, last.upperBound >= start {
            start = min(start, last.lowerBound)
            end = max(end, last.upperBound)
            periods.removeLast()
        }
        if periods.count == Self.limit { periods.removeFirst() }
        periods.append(start..<end)
    }
}
