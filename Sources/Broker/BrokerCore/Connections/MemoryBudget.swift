/// Tracks the total memory that connections hold for in-flight data and decides which connections
/// may read more (`martlet.memory.max`).
///
/// A connection that holds at most `smallBytes` is always read. Once the total reaches the limit,
/// only one of the other connections, the *favoured* one, is read. A frame of any size can
/// therefore complete, be served and release its memory, and the total stays below the limit plus
/// one frame. A favoured connection that makes no progress for `stallTimeoutMs` is closed. Below
/// the limit, all connections are read again.
///
/// Invariants: a paused connection is not the favoured one; while any connection is paused, one is
/// favoured.
public struct MemoryBudget {
    /// An action to apply to a connection.
    public enum Order: Equatable, Sendable {
        case pause(ConnectionID)
        case resume(ConnectionID)
        case close(ConnectionID)
    }

    /// A connection that holds at most this many bytes is never paused, even if memory is
    /// exhausted.
    public static let smallBytes = 65_536
    /// While memory is exhausted, only one connection with a large request is read. It is closed if
    /// it makes no progress for this many ms.
    public static let stallTimeoutMs: Int64 = 5000

    /// The maximum memory, in bytes, that all connections together may hold for in-flight data.
    public let limit: Int
    /// The memory, in bytes, that all connections currently hold for in-flight data.
    public private(set) var total = 0
    /// Whether the limit is reached, in which case spare memory should be released.
    public var isShort: Bool { total >= limit }
    private var held: [ConnectionID: Int] = [:]
    private var paused: Set<ConnectionID> = []
    private var favoured: ConnectionID?
    private var lastProgress: Int64 = 0

    public init(limit: Int) { self.limit = limit }

    /// Records that a connection now holds `bytes` of memory (0 once it is closed). Returns the
    /// connections whose reading must be paused or resumed as a result.
    ///
    /// - Parameter now: monotonic, in ns.
    public mutating func holds(_ connection: ConnectionID, _ bytes: Int, now: Int64) -> [Order] {
        let before = held.updateValue(bytes, forKey: connection) ?? 0
        if bytes == 0 { held[connection] = nil }
        total += bytes - before
        if connection == favoured { lastProgress = now }
        guard total >= limit else { return resumeAll() }
        var orders: [Order] = []
        if bytes <= Self.smallBytes {
            if paused.remove(connection) != nil, bytes > 0 { orders.append(.resume(connection)) }
            if connection == favoured { favoured = nil }
        } else if favoured == nil, paused.isEmpty {
            favour(connection, now)
        } else if connection != favoured, paused.insert(connection).inserted {
            orders.append(.pause(connection))
        }
        if favoured == nil, let next = largestPaused {
            paused.remove(next)
            favour(next, now)
            orders.append(.resume(next))
        }
        return orders
    }

    /// Returns an order to close the one connection that may still read a large request while
    /// memory is exhausted, if it has made no progress for `stallTimeoutMs`. Call this
    /// periodically.
    public mutating func check(now: Int64) -> [Order] {
        guard let favoured, now - lastProgress > Self.stallTimeoutMs * 1_000_000 else { return [] }
        lastProgress = now
        return [.close(favoured)]
    }

    private mutating func favour(_ connection: ConnectionID, _ now: Int64) {
        favoured = connection
        lastProgress = now
    }

    private mutating func resumeAll() -> [Order] {
        favoured = nil
        guard !paused.isEmpty else { return [] }
        defer { paused = [] }
        return paused.sorted { $0.rawValue < $1.rawValue }.map { .resume($0) }
    }

    /// The paused connection whose frame will release the most memory.
    private var largestPaused: ConnectionID? {
        paused.max { (held[$0] ?? 0, $1.rawValue) < (held[$1] ?? 0, $0.rawValue) }
    }
}
