internal import ClientCore
import KafkaProtocol
internal import KafkaWire

/// Decides when a worker leaves its group without being stopped, and when it returns.
///
///     present ── an error, or a lag in the config topic ──► leaving ──► waiting ──► present
///
/// `reason` is set from the start of an absence until the worker has an assignment that it can
/// apply, so it outlasts the attempts to return.
struct GroupAbsence {
    enum Phase {
        case present
        /// The worker stops its connectors and tasks, and then leaves the group.
        case leaving
        case waiting
    }

    /// The pause after a denial, which disturbs no other worker.
    private static let denialPause = Duration.seconds(1)
    /// The pauses in ms after other causes. Each return may rebalance the group.
    private static let pauses = Backoff(first: 1000, longest: 30_000)

    private(set) var phase = Phase.present
    /// Why the worker cannot take part in its group.
    private(set) var reason: String?
    /// The absences since the worker last took part.
    private var count = 0
    private var returnsAt: ClientInstant?
    /// When the current lag in the config topic becomes too long.
    private var lagDeadline: ClientInstant?
    private var awaitsConfigs = false

    /// The end of the pause, or of the time to catch up.
    var nextWake: ClientInstant? { phase == .present ? lagDeadline : returnsAt }

    /// Starts an absence for an error that the group protocol does not retry. Returns the reason.
    mutating func failed(_ error: ClientError, now: ClientInstant) -> String {
        guard error.kafkaError == .groupAuthorizationFailed else {
            return start("\(error)", now: now)
        }
        defer { returnsAt = now + Self.denialPause }
        return start("\(error) Allow Read on the group", now: now)
    }

    /// Records that the worker has not read the config topic up to the group's offset. Once that
    /// has lasted for `limit`, starts an absence and returns the reason.
    mutating func lags(behind offset: Int64, limit: Duration, now: ClientInstant) -> String? {
        let deadline = lagDeadline ?? now + limit
        lagDeadline = deadline
        guard deadline <= now else { return nil }
        awaitsConfigs = true
        return start(
            "it cannot read the config topic up to offset \(offset), as the other workers have",
            now: now)
    }

    /// Restarts the time to catch up.
    mutating func ignoreLag() { lagDeadline = nil }

    /// Records that the worker has read the config topic to its end.
    mutating func caughtUp() { awaitsConfigs = false }

    /// Records that the worker has left the group.
    mutating func left() { phase = .waiting }

    /// Returns whether the worker may join, and ends the absence if it is over.
    mutating func mayJoin(now: ClientInstant) -> Bool {
        if phase == .waiting, !awaitsConfigs, returnsAt.map({ $0 <= now }) ?? true {
            phase = .present
        }
        return phase == .present
    }

    /// Records that the worker has an assignment that it can apply.
    mutating func joined() { self = GroupAbsence() }

    private mutating func start(_ reason: String, now: ClientInstant) -> String {
        phase = .leaving
        self.reason = reason
        count += 1
        returnsAt = now + .milliseconds(Self.pauses.delay(after: count))
        lagDeadline = nil
        return reason
    }
}
