import BrokerMetrics
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// The time by which a node deletes expired data. It is never ahead of the wall clock, and does not
/// follow a wall clock that is ahead on this node alone (ADR 51).
///
/// Followers report their clocks, and the time is the latest that this node and one of them have
/// both reached. Without reports, a jump of the wall clock counts only once it has lasted
/// `trustMs`. Clocks are kept as their distance from this node's monotonic clock.
final class ExpiryClock: @unchecked Sendable {
    /// How long an unconfirmed clock must run steadily, and how long a report counts, in ms.
    static let trustMs: Int64 = 3_600_000
    /// The largest change of the wall clock that is not a jump, in ms.
    static let toleranceMs: Int64 = 60_000

    /// A wall clock minus the monotonic clock, and the monotonic time at which it was read, in ms.
    private typealias Reading = (distance: Int64, at: Int64)

    // Sendable: the mutable state is accessed only with `lock` held.
    private let lock: any PartitionLock
    private let report: @Sendable (NodeEvent) -> Void
    private var peers: [BrokerID: Reading] = [:]
    /// The distance of the last wall clock that was trusted.
    private var trusted: Int64
    /// The wall clock since its last jump.
    private var current: Reading
    /// Until when replicated partitions wait for the first follower (monotonic ms).
    private var awaitsPeerUntil: Int64
    private var isAhead = false

    init(_ environment: NodeEnvironment, now: ClockReading) {
        lock = environment.makeLock()
        report = environment.report
        trusted = now.wallDistanceMs
        current = (trusted, now.monotonicMs)
        awaitsPeerUntil = now.monotonicMs + Self.trustMs
    }

    /// Records a follower's wall clock; `nil` if the follower is of a version that reports none.
    func observe(_ wallMs: Int64?, of peer: BrokerID, now: ClockReading) {
        lock.enter()
        defer { lock.leave() }
        awaitsPeerUntil = .min
        peers[peer] = wallMs.map { ($0.saturatingDifference(now.monotonicMs), now.monotonicMs) }
    }

    /// Returns the time in ms since 1970. It is 0 while nothing may expire.
    ///
    /// - Parameter affectsPeers: whether other nodes repeat the deletion.
    func time(_ now: ClockReading, affectsPeers: Bool) -> Int64 {
        if PlantedBug.trustedClock.isPlanted { return now.wallMs }
        lock.enter()
        defer { lock.leave() }
        let own = now.wallDistanceMs
        if !Self.agree(own, current.distance) { current = (own, now.monotonicMs) }
        let reports = peers.values.lazy.filter { now.monotonicMs - $0.at < Self.trustMs }
        if let latest = reports.map(\.distance).max() {
            trusted = latest
        } else if Self.agree(own, trusted) || now.monotonicMs - current.at >= Self.trustMs {
            trusted = own
        }
        let leadMs = max(0, own.saturatingDifference(trusted))
        if leadMs > Self.toleranceMs, !isAhead { report(.log(.clockAhead(ms: leadMs))) }
        isAhead = leadMs > Self.toleranceMs
        if affectsPeers, now.monotonicMs < awaitsPeerUntil { return 0 }
        return max(0, now.wallMs.saturatingDifference(leadMs))
    }

    private static func agree(_ left: Int64, _ right: Int64) -> Bool {
        left.saturatingDifference(right).magnitude <= toleranceMs
    }
}

/// Decides which of a follower's fetches report its wall clock. The report is in `rack_id`, which
/// has no other meaning in a follower's fetch.
struct ClockReports {
    fileprivate static let prefix = "martlet.time="
    private var last: ClockReading?
    private var unsentMs: Int64?

    /// Reads the clock for the next request if the last report is out of date.
    mutating func responded(at now: ClockReading) {
        if let last, now.monotonicMs - last.monotonicMs < ExpiryClock.trustMs / 6,
            now.wallDistanceMs.saturatingDifference(last.wallDistanceMs).magnitude < 1000
        {
            return
        }
        last = now
        unsentMs = now.wallMs
    }

    /// Adds a report that is due. A request that opens a session at least announces one.
    mutating func add(to request: inout FetchRequest) {
        if request.sessionEpoch == 0 {
            last = nil
            request.rackID = Self.prefix
        }
        if let wallMs = unsentMs.take() { request.rackID = "\(Self.prefix)\(wallMs)" }
    }
}

extension ExpiryClock {
    /// Records the clock in an authorized follower's request, or that it reports none.
    func observe(_ request: FetchRequest, of peer: BrokerID, now: ClockReading) {
        let prefix = ClockReports.prefix
        if !request.rackID.utf8.starts(with: prefix.utf8) {
            if request.sessionEpoch == 0 { observe(nil, of: peer, now: now) }
        } else if let wallMs = Int64(request.rackID.dropFirst(prefix.count)) {
            observe(wallMs, of: peer, now: now)
        }
    }
}

extension ClockReading {
    fileprivate var wallDistanceMs: Int64 { wallMs.saturatingDifference(monotonicMs) }
}

extension BrokerView {
    /// Returns the time, in ms since 1970, by which compaction lags and delete horizons pass. A
    /// follower's compaction affects other nodes too, once it leads.
    public func compactionTime(_ now: ClockReading) -> Int64 {
        let isReplicated = allCells.contains {
            $0.locked { $0.log.config.compact && $0.replicas.count > 1 }
        }
        return expiryClock?.time(now, affectsPeers: isReplicated) ?? now.wallMs
    }

    /// Returns the time, in ms since 1970, by which the data of a partition expires. The caller
    /// must not hold the partition's lock.
    func expiryTime(of cell: PartitionCell, _ now: ClockReading) -> Int64 {
        let isReplicated = cell.locked { $0.leaderEpoch != nil && $0.replicas.count > 1 }
        return expiryClock?.time(now, affectsPeers: isReplicated) ?? now.wallMs
    }
}
