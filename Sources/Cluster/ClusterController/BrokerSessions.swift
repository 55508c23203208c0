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
        /// Since when punctual heartbeats have reported the same outdated `metadataOffset`.
        var behindSince: Int64?
        /// The offset that the broker must apply before it is unfenced again.
        var requiredOffset = Int64.min
        /// The metadata log offset that all active brokers must apply before this broker may
        /// complete its controlled shutdown.
        var shutdownOffset: Int64?
        /// The brokers that are not yet known to have applied `shutdownOffset`.
        var awaited: [Int32]?
        /// The directories that have failed since the broker process started.
        var failedDirectories: [KafkaUUID] = []
    }

    private var sessions: [Int32: Session] = [:]
    /// The two brokers whose late heartbeats arrived last, oldest first. They outlast their
    /// sessions, so that fencing does not erase the evidence of an overload.
    private var lateArrivals: [(broker: Int32, time: Int64)] = []
    /// The epochs of the brokers that were fenced as unresponsive, until their next contact.
    private var presumedDead: [Int32: Int64] = [:]
    /// The time without a heartbeat after which a session expires, in milliseconds.
    public let timeoutMs: Int64
    /// The silence that indicates a fault rather than the interval between heartbeats.
    private let lateMs: Int64
    /// When to call `takeExpired`, in monotonic ms, or `nil` if no session can expire. The session
    /// that was to expire then may have been renewed since.
    public private(set) var nextExpiry: Int64?
    /// The brokers whose sessions the last `takeExpired` extended, and that are still silent.
    public private(set) var extended: Set<Int32> = []
    /// The multiple of `timeoutMs` that sessions last during a widespread fault, and until when.
    private var allowance: (factor: Int64, until: Int64) = (1, .min)

    /// The silence after which a broker's heartbeat request may have timed out. Brokers wait for
    /// half of their own `broker.session.timeout.ms`, which is often left at its default.
    public var overdueMs: Int64 { min(timeoutMs, 9000) / 2 }
    /// How long a broker still counts as overdue after its late heartbeat has arrived.
    private static let resumeMs: Int64 = 1000
    /// The multiple of `timeoutMs` that sessions last while most brokers are silent.
    private static let outageFactor: Int64 = 3
    /// The multiple of `timeoutMs` that sessions last while late heartbeats keep arriving.
    private static let overloadFactor: Int64 = 7
    /// The interval between checks of an extended session or an outdated metadata offset.
    private static let recheckMs: Int64 = 1000
    /// How long a broker's metadata offset may stay outdated and unchanged.
    private var stallMs: Int64 { max(timeoutMs, 9000) }

    /// The number of sessions.
    public var count: Int { sessions.count }

    /// Returns whether `count` brokers are several, and more than half of `total`.
    public static func isMost(_ count: Int, of total: Int) -> Bool { count > max(1, total / 2) }

    /// Creates a session for every unfenced broker in `image`, with `now` as its last contact.
    ///
    /// - Parameter restarted: A broker known to have stopped, such as the one that shares the
    ///   controller's process. It gets no session, so it can register immediately.
    /// - Parameter intervalMs: The expected interval between heartbeats.
    public init(
        image: MetadataImage, timeoutMs: Int64, now: Int64, except restarted: Int32? = nil,
        intervalMs: Int64 = 2000
    ) {
        self.timeoutMs = timeoutMs
        lateMs = min(timeoutMs, max(timeoutMs / 2, 2 * intervalMs))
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
        let wasPresumedDead = presumedDead.removeValue(forKey: broker) == epoch
        if now - session.lastContact >= lateMs || wasPresumedDead {
            lateArrivals = lateArrivals.filter { $0.broker != broker }.suffix(1) + [(broker, now)]
            session.behindSince = nil
        }
        if metadataOffset != session.metadataOffset { session.behindSince = nil }
        extended.remove(broker)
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
    public mutating func end(_ broker: Int32) {
        sessions[broker] = nil
        extended.remove(broker)
    }

    /// Ends the session of a broker that is fenced as unresponsive. If the same process makes
    /// contact again, its heartbeat counts as late.
    public mutating func presumeDead(_ broker: Int32, epoch: Int64) {
        end(broker)
        presumedDead[broker] = epoch
    }

    /// Returns whether late heartbeats of at least two brokers have arrived within `timeoutMs`.
    /// Silence is then no evidence that a broker is dead (ADR 96).
    public func isOverloaded(now: Int64) -> Bool {
        lateArrivals.count { now - $0.time < timeoutMs } > 1
    }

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
    /// Sessions last longer during a fault that affects many brokers (ADR 11).
    ///
    /// - Parameters:
    ///   - dead: Brokers whose sessions are never extended.
    ///   - stalledMs: Returns for how long, since the given instant, the controller could not
    ///     receive heartbeats. That time does not count toward the timeout.
    public mutating func takeExpired(
        now: Int64, dead: Set<Int32> = [], stalledMs: (Int64) -> Int64 = { _ in 0 }
    ) -> [Int32] {
        guard let due = nextExpiry, due <= now else { return [] }
        updateAllowance(now: now, stalledMs: stalledMs)
        var expired: [Int32] = []
        nextExpiry = nil
        for (broker, session) in sessions {
            let start = session.lastContact + stalledMs(session.lastContact)
            let limit = start + timeoutMs * (dead.contains(broker) ? 1 : allowance.factor)
            guard limit > now else {
                expired.append(broker)
                continue
            }
            var check = start + timeoutMs
            if check <= now {
                extended.insert(broker)
                check = min(limit, now + Self.recheckMs)
            }
            if let since = session.behindSince {
                check = min(check, max(since + stallMs, now + Self.recheckMs))
            }
            nextExpiry = min(nextExpiry ?? .max, check)
        }
        for broker in expired { end(broker) }
        return expired.sorted()
    }

    /// An allowance outlasts its cause, because brokers do not all reconnect at the same time.
    private mutating func updateAllowance(now: Int64, stalledMs: (Int64) -> Int64) {
        let silent = sessions.values.count {
            now - $0.lastContact - stalledMs($0.lastContact) >= lateMs
        }
        let isOutage = Self.isMost(silent, of: count)
        let factor = isOverloaded(now: now) ? Self.overloadFactor : isOutage ? Self.outageFactor : 1
        if factor >= allowance.factor || now >= allowance.until {
            allowance = (factor, now + overdueMs)
        }
    }

    // MARK: Stalled metadata

    /// Records that the heartbeat received at `now` reported an outdated metadata offset.
    public mutating func recordBehind(_ broker: Int32, now: Int64) {
        if sessions[broker]?.behindSince == nil { sessions[broker]?.behindSince = now }
    }

    /// Returns the brokers to fence because they send heartbeats but apply no metadata, sorted.
    /// Returns none if that is true of most brokers, or during another widespread fault.
    public func stalledBrokers() -> [Int32] {
        func behindMs(_ session: Session) -> Int64 {
            session.behindSince.map { session.lastContact - $0 } ?? 0
        }
        let behind = sessions.filter { behindMs($0.value) > 0 }
        guard allowance.factor == 1, !Self.isMost(behind.count, of: count) else { return [] }
        return behind.filter { behindMs($0.value) >= stallMs }.keys.sorted()
    }

    /// Keeps a fenced broker from being unfenced until it has applied `offset`.
    public mutating func require(offset: Int64, of broker: Int32) {
        sessions[broker]?.requiredOffset = offset
    }

    /// Returns the metadata offset that the broker must apply before it is unfenced.
    func requiredOffset(of broker: Int32) -> Int64 { sessions[broker]?.requiredOffset ?? .min }

    /// The number of brokers that have not applied their required offset. Visits every session.
    public var stalledCount: Int { sessions.values.count { $0.metadataOffset < $0.requiredOffset } }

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
