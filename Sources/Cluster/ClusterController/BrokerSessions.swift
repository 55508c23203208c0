import KafkaWire

/// Tracks the last heartbeat of each broker. This is soft state of the active controller and is
/// never persisted.
///
/// A new controller starts from the image and gives every unfenced broker a full session.
public struct BrokerSessions: Sendable {
    private struct Session {
        var epoch: Int64
        var lastContact: Int64
        /// The metadata log offset that the broker has applied.
        var metadataOffset: Int64 = -1
        /// The metadata log offset that all active brokers must apply before this broker may
        /// complete its controlled shutdown.
        var shutdownOffset: Int64?
        /// The directories that have failed since the broker process started.
        var failedDirectories: [KafkaUUID] = []
    }

    private var sessions: [Int32: Session] = [:]
    /// The time without a heartbeat after which a session expires, in milliseconds.
    public let timeoutMs: Int64

    /// Creates a session for every unfenced broker in `image`, with `now` as its last contact.
    ///
    /// - Parameter restarted: A broker known to have stopped, such as the one that shares the
    ///   controller's process. It gets no session, so it can register immediately.
    public init(
        image: MetadataImage, timeoutMs: Int64, now: Int64, except restarted: Int32? = nil
    ) {
        self.timeoutMs = timeoutMs
        for broker in image.sortedBrokers where !broker.isFenced && broker.id != restarted {
            sessions[broker.id] = Session(epoch: broker.epoch, lastContact: now)
        }
    }

    /// Records contact from a broker at `epoch`.
    public mutating func touch(_ broker: Int32, epoch: Int64, metadataOffset: Int64, now: Int64) {
        var session = sessions[broker] ?? Session(epoch: epoch, lastContact: now)
        if session.epoch != epoch { session = Session(epoch: epoch, lastContact: now) }
        session.lastContact = now
        session.metadataOffset = metadataOffset
        sessions[broker] = session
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

    /// Returns whether the broker has a session at this epoch that has not timed out.
    public func isValid(_ broker: Int32, epoch: Int64, now: Int64) -> Bool {
        guard let session = sessions[broker], session.epoch == epoch else { return false }
        return now - session.lastContact < timeoutMs
    }

    /// Returns the brokers whose sessions have expired, sorted. The caller fences them one at a
    /// time.
    public func expired(now: Int64) -> [Int32] {
        sessions.filter { now - $0.value.lastContact >= timeoutMs }.keys.sorted()
    }

    /// The next session expiry in milliseconds since the epoch, or `nil` if there are no sessions.
    public var nextExpiry: Int64? {
        sessions.values.map(\.lastContact).min().map { $0 + timeoutMs }
    }

    /// Records that the broker may shut down once all active brokers have applied `offset`. Only
    /// the first call of a shutdown has an effect.
    public mutating func recordShutdown(of broker: Int32, at offset: Int64) {
        if sessions[broker]?.shutdownOffset == nil { sessions[broker]?.shutdownOffset = offset }
    }

    /// Returns whether all `active` brokers have applied the records that moved leadership away
    /// from `broker`, or `true` if no such offset is recorded for it.
    func mayStop(_ broker: Int32, active: [Int32]) -> Bool {
        guard let offset = sessions[broker]?.shutdownOffset else { return true }
        return active.allSatisfy { (sessions[$0]?.metadataOffset ?? -1) >= offset }
    }
}
