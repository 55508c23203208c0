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

    public init() {}

    /// Decides whether to log an event. Returns `nil` if it is below the log level or over its rate
    /// limit; otherwise returns how many events of its kind the rate limit has suppressed since the
    /// last one logged.
    ///
    /// - Parameter now: monotonic, in ms.
    public mutating func admit(
        _ message: EventMessage, _ levels: EventLevels, now: Int64
    ) -> Int? {
        guard message.level >= levels[message.component] else { return nil }
        let key = message.name + message.scope
        var window = windows[key] ?? Window(began: now)
        defer { windows[key] = window }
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
