import BrokerCore

/// Tracks the total memory that connections hold for in-flight data and decides which connections
/// may read more (`martlet.memory.max`).
///
/// A connection that holds at most `smallBytes` is always read. Once the total reaches the limit,
/// only one of the other connections, the *favoured* one, is read. A frame of any size can
/// therefore complete, be served and release its memory, and the total stays below the limit plus
/// one frame. A favoured connection that makes no progress for `stallTimeoutMs` is closed. Below
/// the limit, all connections are read again.
///
/// If the favoured connection is slow, the budget is *blocked* until the total falls below the
/// limit. Frames that are likely to arrive quickly then *overtake* it, within a reserve.
///
/// Invariants: a paused connection is not the favoured one; while any connection is paused, one is
/// favoured.
struct MemoryBudget {
    /// An action to apply to a connection.
    enum Order: Equatable, Sendable {
        case pause(ConnectionID)
        case resume(ConnectionID)
        case close(ConnectionID)
    }

    /// A request that a connection has partly received.
    struct Frame: Equatable, Sendable {
        /// Distinguishes the frames of a connection.
        var number: Int
        /// The size of the whole frame, in bytes.
        var size: Int
        /// The received part, in multiples of `progressBytes`.
        var progress: Int
        /// Whether the connection's previous large frame arrived within about a second.
        var isFromFastSender: Bool

        init(number: Int, size: Int, received: Int, isFromFastSender: Bool) {
            self.number = number
            self.size = size
            progress = received / MemoryBudget.progressBytes
            self.isFromFastSender = isFromFastSender
        }
    }

    /// The bytes that a connection must receive to make progress.
    static let progressBytes = 4096
    /// The time after which a favoured connection blocks the budget, in ms.
    static let slowTurnMs: Int64 = 500
    /// A connection that holds at most this many bytes is never paused, even if memory is
    /// exhausted.
    static let smallBytes = LoopLimits.defaultSmallBytes
    /// While memory is exhausted, only one connection with a large request is read. It is closed if
    /// it makes no progress for this many ms.
    static let stallTimeoutMs: Int64 = 5000

    /// The maximum memory, in bytes, that all connections together may hold for in-flight data.
    let limit: Int
    /// The memory, in bytes, that all connections currently hold for in-flight data.
    private(set) var total = 0
    /// Whether the limit is reached, in which case spare memory should be released.
    var isShort: Bool { total >= limit }
    private var held: [ConnectionID: Int] = [:]
    private var paused: Set<ConnectionID> = []
    private var favoured: ConnectionID?
    private var lastProgress: Int64 = 0

    /// When the favoured connection's turn started.
    private var turnStart: Int64 = 0
    private var isBlocked = false
    /// The frames being received, whether each started while the budget was blocked, and when it
    /// last made progress.
    private var frames: [ConnectionID: (frame: Frame, isNew: Bool, progressed: Int64)] = [:]
    /// The overtaking connections, with the sizes of their frames and the times of their admission.
    private var overtaking: [ConnectionID: (size: Int, since: Int64)] = [:]

    /// The total size of the frames that may overtake. A larger frame overtakes alone.
    var reserve: Int { limit / 4 }
    /// The number of connections that wait behind a slow one.
    var blockedCount: Int { isBlocked ? paused.count : 0 }

    init(limit: Int) { self.limit = limit }

    /// Records that a connection now holds `bytes` of memory (0 once it is closed). Returns the
    /// connections whose reading must be paused or resumed as a result.
    ///
    /// - Parameters:
    ///   - frame: the frame being received, if the connection holds nothing else.
    ///   - now: monotonic, in ns.
    mutating func holds(
        _ connection: ConnectionID, _ bytes: Int, receiving frame: Frame? = nil, now: Int64
    ) -> [Order] {
        let before = held.updateValue(bytes, forKey: connection) ?? 0
        if bytes == 0 { held[connection] = nil }
        total += bytes - before
        if connection == favoured { lastProgress = now }
        let hasOvertaken = track(bytes > Self.smallBytes ? frame : nil, of: connection)
        frames[connection]?.progressed = now
        guard total >= limit else { return resumeAll() }
        // A connection may fill the memory that it already holds.
        let isReadable = bytes == before || overtaking[connection] != nil
        var orders = isReadable ? [] : takeTurns(connection, bytes, now)
        guard hasOvertaken || paused.contains(connection) else { return orders }
        for admitted in admitOvertakers(now) {
            if let index = orders.firstIndex(of: .pause(admitted)) {
                orders.remove(at: index)
            } else {
                orders.append(.resume(admitted))
            }
        }
        return orders
    }

    /// Records a connection's current frame. Returns whether an overtaking frame has ended.
    private mutating func track(_ frame: Frame?, of connection: ConnectionID) -> Bool {
        guard frame?.number != frames[connection]?.frame.number else { return false }
        frames[connection] = frame.map { ($0, isBlocked, 0) }
        return overtaking.removeValue(forKey: connection) != nil
    }

    /// Pauses or favours a connection whose memory has changed while the limit is reached.
    private mutating func takeTurns(_ connection: ConnectionID, _ bytes: Int, _ now: Int64)
        -> [Order]
    {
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

    /// Lets frames overtake a slow connection, and returns orders to close the connections that
    /// have delayed others for `stallTimeoutMs`: those that are read but make no progress, and
    /// those that are still overtaking. Call this periodically while memory is exhausted.
    mutating func check(now: Int64) -> [Order] {
        guard let favoured else { return [] }
        if now - turnStart > Self.slowTurnMs * 1_000_000 { isBlocked = true }
        var orders = admitOvertakers(now).map(Order.resume)
        let timeout = Self.stallTimeoutMs * 1_000_000
        if !candidates.isEmpty {
            let slow = overtaking.filter { now - $0.value.since > timeout }.keys
            orders += slow.sorted { $0.rawValue < $1.rawValue }.map(Order.close)
        }
        guard now - lastProgress > timeout else { return orders }
        lastProgress = now
        // Close all stalled senders together, so that a request does not wait for each in turn.
        let stalled = frames.filter { id, entry in
            !paused.isEmpty && !paused.contains(id) && overtaking[id] == nil
                && now - entry.progressed > timeout
        }
        let closed = Set(stalled.keys).union([favoured])
        return orders + closed.sorted { $0.rawValue < $1.rawValue }.map(Order.close)
    }

    /// The paused connections that may overtake, in order of priority: fast senders, and frames
    /// that are much smaller than the slow one or have started after it blocked the budget.
    private var candidates: [(id: ConnectionID, frame: Frame)] {
        guard isBlocked, let favoured else { return [] }
        let slowBytes = frames[favoured]?.frame.size ?? .max
        let found: [(id: ConnectionID, frame: Frame)] = paused.compactMap { id in
            guard let (frame, isNew, _) = frames[id] else { return nil }
            return frame.isFromFastSender || isNew || frame.size <= slowBytes / 2
                ? (id, frame) : nil
        }
        func rank(_ entry: (id: ConnectionID, frame: Frame)) -> (Int, Int, UInt64) {
            (entry.frame.isFromFastSender ? 0 : 1, entry.frame.size, entry.id.rawValue)
        }
        return found.sorted { rank($0) < rank($1) }
    }

    /// Returns the candidates that fit into the reserve, half of which is kept for fast senders.
    private mutating func admitOvertakers(_ now: Int64) -> [ConnectionID] {
        var used = overtaking.values.reduce(0) { $0 + $1.size }
        var admitted: [ConnectionID] = []
        for (id, frame) in candidates {
            let share = frame.isFromFastSender ? reserve : reserve / 2
            guard used == 0 || used + frame.size <= share else { break }
            used += frame.size
            overtaking[id] = (frame.size, now)
            paused.remove(id)
            admitted.append(id)
        }
        return admitted
    }

    private mutating func favour(_ connection: ConnectionID, _ now: Int64) {
        favoured = connection
        turnStart = now
        lastProgress = now
    }

    private mutating func resumeAll() -> [Order] {
        favoured = nil
        isBlocked = false
        overtaking = [:]
        guard !paused.isEmpty else { return [] }
        defer { paused = [] }
        return paused.sorted { $0.rawValue < $1.rawValue }.map { .resume($0) }
    }

    /// The paused connection whose frame will release the most memory.
    private var largestPaused: ConnectionID? {
        paused.max { (held[$0] ?? 0, $1.rawValue) < (held[$1] ?? 0, $0.rawValue) }
    }
}
