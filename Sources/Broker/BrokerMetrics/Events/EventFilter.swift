/// Filters events by level and rate-limits each kind of event.
public struct EventFilter: Sendable {
    private struct Window: Sendable {
        /// Monotonic, in ms.
        var began: Int64
        var count = 0
        var excluded = 0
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
        _ message: EventMessage, _ levels: EventLevels, now: Int64
    ) -> Int? {
        guard message.level >= levels[message.component] else { return nil }
        var window = windows[message.name] ?? Window(began: now)
        defer { windows[message.name] = window }
        if now - window.began >= Self.windowMs {
            window.began = now
            window.count = 0
        }
        guard window.count < message.linesPerMinute else {
            window.excluded += 1
            return nil
        }
        window.count += 1
        defer { window.excluded = 0 }
        return window.excluded
    }
}
