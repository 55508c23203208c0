/// The unplanned exits of a task or of the JVM in the last ten minutes, which reveal a restart
/// loop. Times are monotonic, in ms.
package struct RecentExits: Sendable {
    /// How long an exit counts, in ms.
    package static let windowMs: Int64 = 600_000
    /// The maximum number of exits that are remembered.
    package static let limit = 100

    /// Oldest first.
    private var times: [Int64] = []

    /// Creates a history without exits.
    package init() {}

    /// Records an exit.
    package mutating func record(at now: Int64) {
        times = times.suffix(Self.limit - 1) + [now]
    }

    /// Returns the number of exits within `windowMs` before `now`, up to `limit`.
    package func count(at now: Int64) -> Int { times.count { now - $0 < Self.windowMs } }
}
