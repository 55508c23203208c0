/// Filters events by level and rate-limits each kind of event.
public struct EventFilter: Sendable {
    private struct Window: Sendable {
        /// Monotonic, in ms.
        var began: Int64
        var count = 0
        var leftOut = 0
    }
    private var windows: [String: Window] = [:]
    private static let windowMs: Int64 = 60_000

    /// Creates a filter that has seen no events.
    public init() {}

    /// Returns the number of events of the same kind suppressed before this one, or `nil` if this
    /// one is suppressed too.
    ///
    /// - Parameter now: monotonic, in ms.
    public mutating func admit(
        _ words: EventWords, _ levels: EventLevels, now: Int64
    ) -> Int? {
        guard words.level >= levels[words.component] else { return nil }
        var window = windows[words.name] ?? Window(began: now)
        defer { windows[words.name] = window }
        if now - window.began >= Self.windowMs {
            window.began = now
            window.count = 0
        }
        guard window.count < words.linesPerMinute else {
            window.leftOut += 1
            return nil
        }
        window.count += 1
        defer { window.leftOut = 0 }
        return window.leftOut
    }
}
