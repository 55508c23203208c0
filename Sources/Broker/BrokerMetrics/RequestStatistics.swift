/// Statistics for the requests of one kind that an event loop has handled.
public struct RequestStatistics: Sendable {
    /// The number of requests, by API version.
    public private(set) var countsByVersion: [Int] = []
    /// The number of errors in the responses, by error code.
    public private(set) var errors: [Int16: Int] = [:]
    /// The number of requests in the current minute and in the previous one.
    private var recent = (current: 0, previous: 0)
    private var requestQueue = PhaseTimes()
    private var local = PhaseTimes()
    private var remote = PhaseTimes()
    private var throttle = PhaseTimes()
    private var responseQueue = PhaseTimes()
    private var responseSend = PhaseTimes()
    private var total = PhaseTimes()
    /// Up to `timingInterval` requests per minute are all timed. Beyond that, one in `sampled` is
    /// timed and weighted accordingly.
    static let timingInterval = 8192
    static let sampled = 8

    /// The total number of requests received.
    public var count: Int { countsByVersion.reduce(0, +) }

    /// Returns the total time that the requests spent in `phase`, in milliseconds.
    public func totalMilliseconds(in phase: RequestPhase) -> Double {
        Double(times(in: phase).sum) / 1_000_000
    }

    /// Returns the times in `phase`, in milliseconds, at `quantiles` (0...1, ascending) of the
    /// requests of the last one to two minutes.
    public func milliseconds(in phase: RequestPhase, at quantiles: [Double]) -> [Double] {
        times(in: phase).recent.milliseconds(
            at: quantiles, of: recent.current + recent.previous)
    }

    private func times(in phase: RequestPhase) -> PhaseTimes {
        switch phase {
        case .requestQueue: requestQueue
        case .local: local
        case .remote: remote
        case .throttle: throttle
        case .responseQueue: responseQueue
        case .responseSend: responseSend
        case .total: total
        }
    }

    /// The number of requests that the next request's latency represents: 1 at low rates, more when
    /// only a sample is timed, and 0 if this request is not timed.
    var nextWeight: UInt8 {
        guard recent.current >= Self.timingInterval else { return 1 }
        return recent.current % Self.sampled == 0 ? UInt8(Self.sampled) : 0
    }

    /// Counts a request. Pass `by: -1` to undo the count of a reclassified request.
    @inline(__always)
    mutating func count(version: Int, by difference: Int = 1) {
        if version >= countsByVersion.count { makeRoom(for: version) }
        countsByVersion[version] &+= difference
        recent.current &+= difference
    }

    /// Adds the times of a request whose response has been sent.
    mutating func add(_ request: RequestTimes, sent: Int64) {
        let worked = request.parked == 0 ? 0 : request.parked - request.begun
        let weight = request.weight
        requestQueue.add(request.begun - request.arrived, weight)
        local.add(worked + request.handled - request.left, weight)
        remote.add(request.answered - request.begun - worked, weight)
        responseQueue.add(request.left - request.answered, weight)
        responseSend.add(sent - request.handled, weight)
        total.add(sent - request.arrived, weight)
    }

    private mutating func makeRoom(for version: Int) {
        while countsByVersion.count <= version { countsByVersion.append(0) }
    }

    /// Adds the throttle time of a request whose client exceeded a quota.
    mutating func add(throttledMs: Int64) { throttle.add(throttledMs * 1_000_000, 1) }

    /// Counts an error in a response.
    mutating func add(error: Int16) { errors[error, default: 0] += 1 }

    /// Starts a new one-minute window for the latency percentiles, keeping only the previous
    /// minute's data.
    mutating func turn() {
        recent = (0, recent.current)
        requestQueue.recent.turn()
        local.recent.turn()
        remote.recent.turn()
        throttle.recent.turn()
        responseQueue.recent.turn()
        responseSend.recent.turn()
        total.recent.turn()
    }

    /// Adds the statistics of another event loop.
    public mutating func merge(_ other: RequestStatistics) {
        for (version, count) in other.countsByVersion.enumerated() {
            makeRoom(for: version)
            countsByVersion[version] += count
        }
        errors.merge(other.errors, uniquingKeysWith: +)
        recent.current += other.recent.current
        recent.previous += other.recent.previous
        requestQueue.merge(other.requestQueue)
        local.merge(other.local)
        remote.merge(other.remote)
        throttle.merge(other.throttle)
        responseQueue.merge(other.responseQueue)
        responseSend.merge(other.responseSend)
        total.merge(other.total)
    }
}

/// How long requests have spent in one phase.
private struct PhaseTimes: Sendable {
    /// The total, in nanoseconds.
    var sum: Int64 = 0
    var recent = RecentTimes()

    @inline(__always)
    mutating func add(_ nanoseconds: Int64, _ requests: UInt8) {
        sum &+= nanoseconds &* Int64(requests)
        recent.add(nanoseconds: nanoseconds, UInt32(requests))
    }

    mutating func merge(_ other: PhaseTimes) {
        sum += other.sum
        recent.merge(other.recent)
    }
}
