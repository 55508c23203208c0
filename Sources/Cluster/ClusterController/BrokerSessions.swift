import KafkaWire

/// Tracks the last heartbeat of each broker. This is soft state of the active controller and is
/// never persisted.
///
/// A new controller starts from the image and gives every unfenced broker a full session. No
/// operation on a single session visits the others.
public struct BrokerSessions: Sendable {
    private struct Session {
        var epoch: Int64
        var lastContact: Int64
        /// Whether the session was created from the image, and the broker has not made contact yet.
        var isInherited = false
        /// When a contact last ended a silence of at least `overdueMs`.
        var resumed: Int64?
        /// The metadata log offset that the broker has applied.
        var metadataOffset: Int64 = -1
        /// The metadata log offset that all active brokers must apply before this broker may
        /// complete its controlled shutdown.
        var shutdownOffset: Int64?
        /// The brokers that are not yet known to have applied `shutdownOffset`.
        var awaited: [Int32]?
        /// The directories that have failed since the broker process started.
        var failedDirectories: [KafkaUUID] = []
    }

    private var sessions: [Int32: Session] = [:]
    /// The time without a heartbeat after which a session expires, in milliseconds.
    public let timeoutMs: Int64
    /// When to call `takeExpired`, in monotonic ms, or `nil` if no session can expire. The session
    /// that was to expire then may have been renewed since.
    public private(set) var nextExpiry: Int64?

    /// The silence after which a broker's heartbeat request may have timed out. Brokers wait for
    /// half of their own `broker.session.timeout.ms`, which is often left at its default.
    private var overdueMs: Int64 { min(timeoutMs, 9000) / 2 }
    /// How long a broker still counts as overdue after its late heartbeat has arrived.
    private static let resumeMs: Int64 = 1000

    /// Creates a session for every unfenced broker in `image`, with `now` as its last contact.
    ///
    /// - Parameter restarted: A broker known to have stopped, such as the one that shares the
    ///   controller's process. It gets no session, so it can register immediately.
    public init(
        image: MetadataImage, timeoutMs: Int64, now: Int64, except restarted: Int32? = nil
    ) {
        self.timeoutMs = timeoutMs
        for broker in image.brokers.values where !broker.isFenced && broker.id != restarted {
            sessions[broker.id] = Session(epoch: broker.epoch, lastContact: now, isInherited: true)
            nextExpiry = now + timeoutMs
        }
    }

    /// Records contact from a broker at `epoch`.
    public mutating func touch(_ broker: Int32, epoch: Int64, metadataOffset: Int64, now: Int64) {
        var session = sessions[broker] ?? Session(epoch: epoch, lastContact: now)
        if session.epoch != epoch { session = Session(epoch: epoch, lastContact: now) }
        if now - session.lastContact >= overdueMs { session.resumed = now }
        session.lastContact = max(session.lastContact, now)
        session.isInherited = false
        session.metadataOffset = metadataOffset
        sessions[broker] = session
        nextExpiry = min(nextExpiry ?? .max, now + timeoutMs)
    }

    /// Records the directories that have failed since the broker process started. The broker
    /// reports the full list each time.
    public mutating func recordFailed(_ directories: [KafkaUUID], of broker: Int32) {
        sessions[broker]?.failedDirectories = directories
    }

    /// Returns the directories that the broker has reported as failed since its process started.
    public func failedDirectories(of broker: Int32) -> [KafkaUUID] {
        sessions[broker]?.failedDirectories ?? []
    }

    /// Ends the session of a broker that was fenced, unregistered or replaced.
    public mutating func end(_ broker: Int32) { sessions[broker] = nil }

    /// Returns whether the broker has a session at this epoch.
    public func contains(_ broker: Int32, epoch: Int64) -> Bool { sessions[broker]?.epoch == epoch }

    /// Returns whether the broker has a session but has never contacted this controller.
    public func isInherited(_ broker: Int32) -> Bool { sessions[broker]?.isInherited == true }

    /// Returns whether the broker has been silent, until now or just before, for so long that its
    /// heartbeat request may have timed out.
    public func isOverdue(_ broker: Int32, now: Int64) -> Bool {
        guard let session = sessions[broker] else { return false }
        return now - session.lastContact >= overdueMs
            || session.resumed.map { now - $0 < Self.resumeMs } == true
    }

    /// Returns the brokers whose heartbeats are overdue. Visits every session.
    public func silentBrokers(now: Int64) -> Set<Int32> {
        Set(
            sessions.lazy.filter { [overdueMs] in now - $0.value.lastContact >= overdueMs }.map(
                \.key))
    }

    /// Ends the expired sessions and returns their brokers, sorted. Visits every session, unless it
    /// is called before `nextExpiry`.
    ///
    /// - Parameter stalledMs: Returns for how long, since the given instant, the controller could
    ///   not receive heartbeats. That time does not count toward the timeout.
    public mutating func takeExpired(
        now: Int64, stalledMs: (Int64) -> Int64 = { _ in 0 }
    ) -> [Int32] {
        guard let due = nextExpiry, due <= now else { return [] }
        var expired: [Int32] = []
        nextExpiry = nil
        for (broker, session) in sessions {
            let expiry = session.lastContact + timeoutMs + stalledMs(session.lastContact)
            if expiry <= now {
                expired.append(broker)
            } else {
                nextExpiry = min(nextExpiry ?? .max, expiry)
            }
        }
        for broker in expired { sessions[broker] = nil }
        return expired.sorted()
    }

    // MARK: Controlled shutdown

    /// Records that the broker may shut down once all active brokers have applied `offset`. Only
    /// the first call of a shutdown has an effect.
    public mutating func recordShutdown(of broker: Int32, at offset: Int64) {
        if sessions[broker]?.shutdownOffset == nil { sessions[broker]?.shutdownOffset = offset }
    }

    /// Finds a broker for which the shutdown of `broker` still waits, so that `mayStop` need not
    /// search. All calls of one shutdown together visit each broker once.
    public mutating func trackShutdown(of broker: Int32, in image: MetadataImage) {
        guard let offset = sessions[broker]?.shutdownOffset else { return }
        var awaited = sessions[broker]?.awaited ?? Array(image.brokers.keys)
        sessions[broker]?.awaited = nil
        while let last = awaited.last, !isBehind(last, offset, in: image) { awaited.removeLast() }
        sessions[broker]?.awaited = awaited
    }

    /// Returns whether all active brokers have applied the records that moved leadership away from
    /// `broker`, or `true` if no such offset is recorded for it.
    func mayStop(_ broker: Int32, in image: MetadataImage) -> Bool {
        guard let session = sessions[broker], let offset = session.shutdownOffset else {
            return true
        }
        if let last = session.awaited?.last, isBehind(last, offset, in: image) { return false }
        return !image.brokers.keys.contains { isBehind($0, offset, in: image) }
    }

    private func isBehind(_ broker: Int32, _ offset: Int64, in image: MetadataImage) -> Bool {
        (sessions[broker]?.metadataOffset ?? -1) < offset && image.isActive(broker)
    }
}
