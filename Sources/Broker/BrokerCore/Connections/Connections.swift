import KafkaProtocol
import KafkaSecurity
import KafkaWire

/// The connections of an event loop, and the rules by which idle and unauthenticated ones are
/// evicted.
struct Connections {
    private var all: [ConnectionID: ConnectionCore] = [:]
    /// The last connection looked up, cached because each request looks it up several times.
    private var last: ConnectionCore?
    /// The number of connections by listener and client software, kept up to date so that reporting
    /// metrics need not iterate over all connections.
    private(set) var kinds: [LoopReport.ClientKind: Int] = [:]
    /// Why clients are sent to other brokers; empty if they are served.
    var outdatedView: OutdatedView = []

    private var unauthenticated: UnauthenticatedConnections
    /// The source of nonces for authentication challenges.
    private var nonces: Nonces
    private let maxIdleNs: Int64?
    /// The time of the next idle check (monotonic, ns); `nil` if there are no connections.
    private(set) var nextIdleCheck: Int64?

    /// The maximum number of checks per idle timeout. An idle connection is detected at most this
    /// fraction of the timeout late.
    private static let idleChecksPerTimeout: Int64 = 64

    init(_ limits: LoopLimits, nonces: Nonces) {
        unauthenticated = UnauthenticatedConnections(capacity: limits.newcomers)
        self.nonces = nonces
        maxIdleNs = limits.idleNs
    }

    /// The connection with this id; `nil` once it is closed.
    subscript(id: ConnectionID) -> ConnectionCore? {
        mutating get {
            if let last, last.id == id { return last }
            guard let found = all[id] else { return nil }
            last = found
            return found
        }
    }

    /// The connections of clients and other brokers, in id order.
    var onBrokerListeners: [ConnectionID] {
        all.values.filter { $0.serves == .broker }.map(\.id).sorted { $0.rawValue < $1.rawValue }
    }

    mutating func add(_ connection: ConnectionCore) {
        all[connection.id] = connection
        count(connection, by: 1)
    }

    /// Removes and returns a closed connection.
    mutating func remove(_ id: ConnectionID) -> ConnectionCore? {
        unauthenticated.remove(id)
        if last?.id == id { last = nil }
        guard let connection = all.removeValue(forKey: id) else { return nil }
        count(connection, by: -1)
        return connection
    }

    /// Records the software name and version that a client reported.
    mutating func setSoftware(of id: ConnectionID, name: String, version: String) {
        guard let connection = self[id] else { return }
        count(connection, by: -1)
        connection.software = (name, version)
        count(connection, by: 1)
    }

    // MARK: Idle connections

    /// Records activity on a connection at `now` (monotonic, ns).
    mutating func recordActivity(of id: ConnectionID, now: Int64) {
        self[id]?.lastActive = now
        guard nextIdleCheck == nil, let maxIdleNs else { return }
        nextIdleCheck = now &+ maxIdleNs
    }

    /// Runs the idle check if it is due at `now` (monotonic, ns), and schedules the next one.
    /// Returns the connections to close, in id order.
    mutating func checkIdle(now: Int64) -> [ConnectionID] {
        guard let due = nextIdleCheck, due <= now, let maxIdleNs else { return [] }
        var next = Int64.max
        var idle: [ConnectionID] = []
        for connection in all.values {
            // A connection that is waiting for a response is not idle.
            if connection.outstanding > 0 { connection.lastActive = now }
            let end = connection.lastActive &+ maxIdleNs
            if end <= now { idle.append(connection.id) } else { next = min(next, end) }
        }
        // With many connections one is always about to expire, so limit the number of checks per
        // idle timeout.
        let soonest = now &+ maxIdleNs / Self.idleChecksPerTimeout
        nextIdleCheck = idle.count < all.count ? max(next, soonest) : nil
        return idle.sorted { $0.rawValue < $1.rawValue }
    }

    // MARK: Authentication

    /// Counts a new connection as unauthenticated. If that exceeds the limit on unauthenticated
    /// connections, returns the one that has been idle longest, which the caller must close.
    mutating func awaitAuthentication(of id: ConnectionID, now: ClockReading) -> ConnectionID? {
        unauthenticated.add(id, now: now)
    }

    /// Starts a SASL exchange with the named mechanism.
    ///
    /// - Throws: `AuthenticationFailure` if the mechanism is not enabled or differs from the
    ///   session's.
    mutating func startExchange(
        _ login: SaslAuthenticator, mechanism: String, isBare: Bool
    ) throws(AuthenticationFailure) {
        try login.begin(mechanism, isBare: isBare, &nonces)
    }

    /// Records that a client has completed a step of its SASL exchange.
    mutating func recordExchangeStep(of id: ConnectionID, now: ClockReading) {
        unauthenticated.recordProgress(of: id, now: now)
    }

    /// Records that a client has authenticated.
    mutating func authenticated(_ id: ConnectionID, as client: AuthenticatedClient) {
        unauthenticated.remove(id)
        self[id]?.identified(as: client)
    }

    private mutating func count(_ connection: ConnectionCore, by difference: Int) {
        let kind = LoopReport.ClientKind(
            listener: connection.listener, software: connection.software?.name ?? "unknown",
            version: connection.software?.version ?? "unknown")
        let count = kinds[kind, default: 0] + difference
        kinds[kind] = count > 0 ? count : nil
    }
}
