import BrokerCore
import BrokerMetrics
import KafkaProtocol

/// The work that a thread does during a step, or during a part of one.
enum StepWork: Sendable {
    /// Requests of one API that were read from a connection.
    case frames(apiKey: Int16, ConnectionID)
    /// A request that had been waiting.
    indirect case request(RequestContext)
    /// Work that belongs to no request.
    case task(StepTask)
}

/// The kinds of internal work. The raw values are those of the label `request`.
enum StepTask: String {
    case connections
    case coordinators
    case delayedRequests = "delayed-requests"
    case diskResult = "disk-result"
    case fileRemoval = "file-removal"
    case metadata
    case metrics
    case nodeResponse = "node-response"
    case responses
    case timers
    case other
}

/// Measures the CPU time of one thread's steps. A step lasts until the thread is free for its other
/// work. Only that thread may use the meter. Times are monotonic, in ns.
///
/// Reading the thread's CPU clock is a system call. So it is read at the start of a step only if
/// the last reading is `sampleNs` old, and at the end only if the step took `measuredNs`. A result
/// is therefore at most `sampleNs` too high, and never too low.
struct StepMeter {
    /// A completed step.
    struct Step {
        /// The work of the part that took longest.
        var work: StepWork
        var cpuNs: Int64
    }

    /// The age from which a reading of the CPU clock is replaced.
    static let sampleNs: Int64 = 2_000_000
    /// The elapsed time from which a step is measured. A shorter step counts with its elapsed time.
    static let measuredNs: Int64 = 1_000_000

    /// When the current step started; `nil` between steps.
    private var start: Int64?
    private var part = (work: StepWork.task(.other), start: Int64(0))
    private var longestPart: (work: StepWork, ns: Int64)?
    private var sample = (cpuNs: Int64(0), expiry: Int64.min)
    /// The longest step returned in the current interval of `StepHistory`, and the interval's end.
    private var record = (cpuNs: Int64(0), expiry: Int64.min)
    private let cpuTime: () -> Int64

    /// - Parameter cpuTime: returns the thread's CPU time, in ns.
    init(cpuTime: @escaping () -> Int64 = { Clock.threadTime }) { self.cpuTime = cpuTime }

    /// Whether a step has started and not ended.
    var isRunning: Bool { start != nil }

    /// Starts a step, or the next part of the current one.
    mutating func begin(_ work: StepWork, now: Int64) {
        if start == nil {
            start = now
            if now >= sample.expiry { sample = (cpuTime(), now + Self.sampleNs) }
        } else if now - part.start > longestPart?.ns ?? 0 {
            longestPart = (part.work, now - part.start)
        }
        part = (work, now)
    }

    /// Replaces the work of the current part.
    mutating func rename(_ work: StepWork) { part.work = work }

    /// Ends the current step. Returns it if `StepHistory` needs it: if it is long, or the longest
    /// of its interval.
    mutating func end(now: Int64) -> Step? {
        guard let start = start.take() else { return nil }
        let earlier = longestPart.take()
        var cpuNs = now - start
        if cpuNs >= Self.measuredNs {
            let before = sample.cpuNs
            sample = (cpuTime(), now + Self.sampleNs)
            cpuNs = min(cpuNs, sample.cpuNs - before)
        }
        if now >= record.expiry { record = (0, StepHistory.intervalEnd(now)) }
        guard cpuNs > min(record.cpuNs, StepHistory.longNs) else { return nil }
        record.cpuNs = max(record.cpuNs, cpuNs)
        guard let earlier, earlier.ns > now - part.start else {
            return Step(work: part.work, cpuNs: cpuNs)
        }
        return Step(work: earlier.work, cpuNs: cpuNs)
    }
}

extension StepWork {
    /// The name of the API, or of the kind of internal work.
    var name: String {
        switch self {
        case .frames(let key, _): APIKey(rawValue: key)?.name ?? StepTask.other.rawValue
        case .request(let context): context.apiKey.name
        case .task(let task): task.rawValue
        }
    }

    /// Returns the client that sent the request, if it is known.
    ///
    /// - Parameter connected: returns the client of an open connection.
    func client(connected: (ConnectionID) -> ClientName? = { _ in nil }) -> ClientName? {
        switch self {
        case .frames(_, let connection): connected(connection)
        case .request(let context): context.client
        case .task: nil
        }
    }
}
