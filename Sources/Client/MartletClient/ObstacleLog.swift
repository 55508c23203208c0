import ClientCore
import Logging

/// Logs why a client makes no progress, once that has lasted longer than a failover takes.
struct ObstacleLog {
    /// How long an obstacle must last before it is logged, and the interval of later warnings.
    private static let delay = Duration.seconds(10)
    private static let interval = Duration.seconds(60)

    /// When the next warning is due; `nil` while there is no obstacle.
    private(set) var warnAt: ClientInstant?
    private var hasWarned = false

    /// Records the current obstacle, or its absence.
    mutating func update(_ obstacle: String?, now: ClientInstant, _ log: Logger) {
        guard let obstacle else {
            if hasWarned { log.info("the client is no longer blocked") }
            self = ObstacleLog()
            return
        }
        let due = warnAt ?? now + Self.delay
        warnAt = due
        guard due <= now else { return }
        log.warning("the client is blocked: \(obstacle)")
        warnAt = now + Self.interval
        hasWarned = true
    }
}
