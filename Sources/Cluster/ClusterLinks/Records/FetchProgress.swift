import KafkaWire
import NodeStatus

/// Tracks whether a partition's fetches have followed each other without an interruption, during
/// which the source could have replaced its log unnoticed.
struct FetchContinuity {
    /// A pause between two requests is an interruption if it exceeds twice the previous pause by
    /// this many ms. A slow path therefore does not interrupt every fetch.
    static let toleranceMs: Int64 = 2000

    private var source: SourceCluster.Leader?
    /// The time of the last request (monotonic), and the pause before it, in ms.
    private var requestedMs: Int64?
    private var pauseMs: Int64 = 0

    /// Returns whether a request to `leader` at this time would continue the earlier ones.
    func holds(at leader: SourceCluster.Leader?, _ nowMs: Int64) -> Bool {
        guard let requestedMs, let source, source == leader else { return false }
        return nowMs - requestedMs <= Self.toleranceMs + 2 * pauseMs
    }

    /// Records a fetch, or the start of a comparison.
    mutating func requested(at leader: SourceCluster.Leader, _ nowMs: Int64) {
        pauseMs = requestedMs.map { nowMs - $0 } ?? 0
        requestedMs = nowMs
        source = leader
    }

    mutating func interrupt() { source = nil }
}

/// Repeated attempts of a partition that have copied nothing, although no request has failed.
struct Stall {
    /// The outcome of such an attempt.
    enum Cause {
        /// The source rejects the fetch offset, and a comparison finds no reason.
        case rejected
        /// The source is ahead, and returns no records in a response that has room for them.
        case empty
        /// The copied records are not committed here.
        case uncommitted
    }

    /// The time after which another such attempt is reported, in ms.
    static let timeoutMs: Int64 = 10_000

    private var sinceMs: Int64?
    private var reported: Cause?

    mutating func note(_ cause: Cause, _ nowMs: Int64) {
        let since = sinceMs ?? nowMs
        sinceMs = since
        if nowMs - since >= Self.timeoutMs { reported = cause }
    }

    /// Returns the finding for a partition whose log ends at `end`; `nil` before the timeout.
    func finding(_ partition: TopicPartition, end: Offset) -> LinkFinding? {
        guard let reported else { return nil }
        let reason =
            switch reported {
            case .rejected:
                "the source rejects a fetch from there, although its log continues the copy. "
                    + "Check the log of the source's leader."
            case .empty:
                "the source reports later offsets, but returns no records. Check the log of the "
                    + "source's leader. If compaction has removed them, produce another record."
            case .uncommitted:
                "its records are not committed here. Start the brokers of its replicas, or lower "
                    + "min.insync.replicas."
            }
        return LinkFinding(
            .unavailable, "\(partition)", "The copy stays at offset \(end), because \(reason)")
    }
}

/// Tracks whether a log that started empty has yet to reach the end that the source had then.
///
/// It is not stored, so a later leader treats the log as a complete copy, which is never discarded.
enum FirstCopy {
    /// No fetch has returned the source's end yet.
    case starting
    case running(upTo: Offset)
    case complete

    /// Applies the result of a fetch.
    mutating func advance(to end: Offset, sourceEnd: Offset) {
        if case .starting = self { self = .running(upTo: sourceEnd) }
        if case .running(let target) = self, end >= target { self = .complete }
    }

    var isComplete: Bool { if case .complete = self { true } else { false } }
}
