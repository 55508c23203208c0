import KafkaWire

/// A range of a share-partition's state in the share coordinator.
public struct StoredRange: Equatable, Sendable {
    /// The states that are stored, with their values on the wire.
    public enum State: Int8, Sendable {
        case available = 0
        case acknowledged = 2
        case archiving = 3
        case archived = 4

        var isFinished: Bool { self == .acknowledged || self == .archived }
    }

    /// The records' offsets.
    public var offsets: Range<Int64>
    /// The records' state.
    public var state: State
    /// The number of deliveries so far.
    public var deliveryCount: Int16

    /// Creates a range.
    public init(_ offsets: Range<Int64>, _ state: State, deliveryCount: Int16) {
        self.offsets = offsets
        self.state = state
        self.deliveryCount = deliveryCount
    }
}

/// A change of the stored state, which the share coordinator merges into it.
public struct StateWrite: Equatable, Sendable {
    /// The start offset before the change, as in Kafka.
    public var startOffset: Int64
    /// The number of finished offsets from `startOffset` on, after the change.
    public var finishedCount: Int64
    /// The changed ranges, ordered by their first offset. They may overlap.
    public var ranges: [StoredRange]
}

/// The state changes that are not committed yet. One write is in flight at a time, and the changes
/// that occur meanwhile share the next one, so writes cannot overtake each other.
struct StateWrites {
    /// One uncommitted change.
    struct Change {
        var range: StoredRange
        /// Whether a member requested the change, which is undone if the write fails. Other changes
        /// are written again.
        let isAcknowledgement: Bool
    }

    /// The pause after a failed write, in ms.
    static let retryBackoffMs: Int64 = 200

    private var queued: [Change] = []
    private var inFlight: [Change]?
    private var isStartOutdated = false
    private var pausedUntilMs = Int64.min

    private var hasQueued: Bool { isStartOutdated || !queued.isEmpty }

    /// Whether all changes are committed.
    var isIdle: Bool { inFlight == nil && !hasQueued }

    /// The monotonic time in ms at which a paused write can start.
    var retryMs: Int64? { inFlight == nil && hasQueued ? pausedUntilMs : nil }

    /// Queues a change.
    mutating func add(_ range: StoredRange, isAcknowledgement: Bool) {
        queued.append(Change(range: range, isAcknowledgement: isAcknowledgement))
    }

    /// Queues changes that store each finished stretch that overlaps `offsets` as one range.
    mutating func joinStretches(of window: RecordWindow, in offsets: Range<Int64> = 0..<Int64.max) {
        var next = max(offsets.lowerBound, window.startOffset)
        while next < min(offsets.upperBound, window.endOffset) {
            let run = window.runs.run(atOrAfter: next)
            if run.start > next {
                // The range is empty because it finishes no record; `take` widens it.
                add(StoredRange(next..<next, .archived, deliveryCount: 0), isAcknowledgement: false)
            }
            next = run.end
        }
    }

    /// Requests a write because the start offset has passed offsets that no member acknowledged.
    mutating func startOffsetMoved() { isStartOutdated = true }

    /// Starts the next write, if one is due.
    ///
    /// - Parameter joinsFinished: whether to store each stretch of finished records as one Archived
    ///   range, which bounds the stored state however far the start offset trails.
    mutating func take(_ window: RecordWindow, joinsFinished: Bool, nowMs: Int64) -> StateWrite? {
        guard let retryMs, retryMs <= nowMs else { return nil }
        let start =
            PlantedBug.shareEagerStart.isPlanted ? window.endOffset : window.startOffset
        var write = StateWrite(startOffset: start, finishedCount: window.finishedCount, ranges: [])
        write.ranges.reserveCapacity(queued.count)
        queued.sort { $0.range.offsets.lowerBound < $1.range.offsets.lowerBound }
        for change in queued where change.range.offsets.upperBound > start {
            var range = change.range
            range.offsets = range.offsets.clamped(to: start..<Int64.max)
            if range.state.isFinished {
                write.finishedCount += Int64(range.offsets.count)
                if joinsFinished || range.offsets.isEmpty { range = widened(range, in: window) }
            }
            if let last = write.ranges.last, last.state == range.state,
                last.deliveryCount == range.deliveryCount,
                last.offsets.upperBound >= range.offsets.lowerBound
            {
                let end = max(last.offsets.upperBound, range.offsets.upperBound)
                write.ranges[write.ranges.count - 1].offsets = last.offsets.lowerBound..<end
            } else {
                write.ranges.append(range)
            }
        }
        inFlight = queued
        queued = []
        isStartOutdated = false
        return write
    }

    /// Extends a finished range over its finished neighbours. The highest count and state win the
    /// coordinator's merge, so the result replaces their ranges.
    private func widened(_ range: StoredRange, in window: RecordWindow) -> StoredRange {
        let start = window.runs.end(before: range.offsets.lowerBound) ?? range.offsets.lowerBound
        let end = max(
            range.offsets.upperBound, window.runs.run(atOrAfter: range.offsets.upperBound).start)
        return StoredRange(start..<end, .archived, deliveryCount: window.highestDeliveryCount)
    }

    /// Ends the write in flight. Returns the changes to apply or, after a failure, to undo.
    mutating func finish(isCommitted: Bool, nowMs: Int64) -> [Change] {
        let changes = inFlight.take() ?? []
        guard !isCommitted else { return changes }
        pausedUntilMs = nowMs + Self.retryBackoffMs
        queued += changes.filter { !$0.isAcknowledgement }
        if changes.isEmpty { isStartOutdated = true }
        return changes.filter(\.isAcknowledgement)
    }
}
