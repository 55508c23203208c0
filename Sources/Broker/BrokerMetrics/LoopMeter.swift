import KafkaWire

/// Counts and times the requests and connections of one event loop, which is its only caller.
///
/// The clock is read between requests rather than at each phase: one reading ends the work on one
/// request and starts the next. `arrived` and `read` record the readings, and `sent` records that
/// the responses have been sent.
public final class LoopMeter {
    private var counted = LoopMetrics()
    /// The requests whose responses were handed to their sockets since the last call to `sent`.
    private var leaving: [RequestTimes] = []
    /// The number of pending responses for which the end of processing has already been
    /// timestamped.
    private var handled = 0
    private var arrival: Int64 = 0
    package private(set) var now: Int64 = 0
    private var minuteStart: Int64?
    private static let minute: Int64 = 60_000_000_000
    /// The maximum number of responses whose latency awaits the end of a socket write. At this
    /// number, the latencies are recorded with the last clock reading instead.
    static let maxUnsent = 1024

    public init() {}

    // MARK: Clock

    /// Whether to read the clock before the next request of a socket read: another request of the
    /// last one's API would be sampled for latency, or the work on a sampled request has just
    /// ended.
    public var needsClockReading: Bool { isInstantWanted }
    private var isInstantWanted = true
    /// Whether responses to requests sampled for latency await their final timestamps, which `read`
    /// and `sent` record.
    public var isWaiting: Bool { !leaving.isEmpty }

    /// Records the arrival of bytes, which may contain one request or several.
    public func arrived(now: Int64) {
        read(now: now)
        arrival = now
    }

    /// Records the current time (monotonic, ns) as the end of processing for the responses queued
    /// since the previous reading.
    public func read(now: Int64) {
        while handled < leaving.count {
            leaving[handled].handled = now
            handled += 1
        }
        self.now = now
    }

    /// Records the end of the attempt to write the pending responses to their sockets, and adds
    /// their requests' latencies to the statistics. Bytes that a socket did not accept may still be
    /// queued.
    public func sent(now: Int64) {
        guard !leaving.isEmpty else { return }
        if handled < leaving.count { read(now: now) }
        for request in leaving {
            counted.requests[counted.place(of: request.kind)].add(request, sent: now)
        }
        leaving.removeAll(keepingCapacity: true)
        handled = 0
    }

    // MARK: Connections

    /// Counts a connection that a listener accepted.
    public func opened(on listener: String) {
        counted.connections[listener, default: (0, 0)].opened += 1
    }

    /// Counts a closed connection of a listener.
    public func closed(on listener: String) {
        counted.connections[listener, default: (0, 0)].closed += 1
    }

    /// Counts the outcome of an authentication on a listener.
    public func count(_ outcome: AuthenticationOutcome, on listener: String) {
        counted.authentications[listener, default: [:]][outcome, default: 0] += 1
    }

    // MARK: Requests

    /// Counts a request whose handler starts at `now` (monotonic, ns), which also ends the previous
    /// request's processing time. Returns the request's timestamps for latency metrics.
    public func begin(
        _ kind: RequestKind, version: Int16, now: Int64
    ) -> RequestTimes {
        read(now: now)
        let index = counted.place(of: kind)
        let weight = counted.requests[index].nextWeight
        counted.requests[index].count(version: Int(version))
        isInstantWanted = counted.requests[index].nextWeight > 0
        return RequestTimes(
            kind: kind, version: version, weight: weight, arrived: arrival, begun: now)
    }

    /// Counts a request under a different kind than its API's default.
    public func reclassify(_ request: inout RequestTimes, as kind: RequestKind) {
        counted.requests[counted.place(of: request.kind)].count(
            version: Int(request.version), by: -1)
        counted.requests[counted.place(of: kind)].count(version: Int(request.version))
        request.kind = kind
    }

    /// Records that a request's response is ready but waits for the responses to earlier requests.
    public func answer(_ request: inout RequestTimes?) { request?.answered = now }

    /// Records that a request's response is being sent, or that the request completed without one.
    public func leave(_ request: RequestTimes) {
        guard request.isTimed else { return }
        if leaving.count >= Self.maxUnsent { sent(now: now) }
        leaving.append(request)
        isInstantWanted = true
        if request.answered == 0 { leaving[leaving.count - 1].answered = now }
        leaving[leaving.count - 1].left = now
    }

    /// Records the throttle time that a quota imposed on a client.
    public func throttled(_ kind: RequestKind, milliseconds: Int64) {
        counted.requests[counted.place(of: kind)].add(throttledMs: milliseconds)
    }

    /// Counts an error in a response.
    public func failed(_ kind: RequestKind, error: Int16) {
        counted.requests[counted.place(of: kind)].add(error: error)
    }

    // MARK: Reading

    /// Rotates the one-minute percentile window if that is due, and twice if it has been due for a
    /// minute. The first call starts the first minute.
    public func turn(now: Int64) {
        let start = minuteStart ?? now
        let minutes = max(0, now - start) / Self.minute
        minuteStart = start + minutes * Self.minute
        for _ in 0..<min(minutes, 2) {
            for index in counted.requests.indices { counted.requests[index].turn() }
        }
    }

    /// The measurements so far.
    public var metrics: LoopMetrics { counted }
}
