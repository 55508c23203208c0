import KafkaReplication
import KafkaWire

/// Limits on how far syncs may lag behind appends when no response waits for them.
public struct FlushPace: Sendable {
    /// `martlet.flush.interval.ms`: the maximum time that records stay unsynced while no request
    /// waits for them.
    public var intervalMs: Int64 = 50
    /// `martlet.flush.interval.bytes`: the maximum unsynced bytes per partition.
    public var intervalBytes: Int = 8_388_608
    /// The maximum time in ms that records are withheld from a waiting consumer so that syncs use
    /// at most half of the disk's time.
    public var consumerMs: Int64 = 5
    /// `martlet.journal.max.bytes`
    package var journalBytes = 1 << 30
    /// `martlet.journal.buffer.bytes`
    package var tailBytes = 32 << 20
    /// When the journal counts as too slow for the load.
    package var saturation = DiskSaturation.Limits()
    /// The time in ms after which journaled batches are synced in their segments.
    package var checkpointMs: Int64 = 30_000
    public init() {}
}

/// Schedules the syncs of the partitions in one log directory.
///
/// A partition is either absent or scheduled with an urgency that only increases until `takeDue`
/// returns it. A `required` sync is due immediately. An `awaited` sync is due after a pause as long
/// as the last round of syncs, capped at `consumerMs`. A `paced` sync is due after the interval.
public struct FlushSchedule {
    private var wanted: [CellID: FlushUrgency] = [:]
    private var required: [PartitionCell] = []
    private var awaited: [PartitionCell] = []
    /// The partitions whose sync is due only after the flush interval, ordered by due time. An
    /// entry is skipped when it becomes due if a more urgent sync has superseded it.
    private var paced: [(cell: PartitionCell, due: Int64)] = []
    private var awaitedDue: Int64 = 0
    /// No sync is due before this time.
    private var pausedUntil = Int64.min
    private let pace: FlushPace

    public init(pace: FlushPace) { self.pace = pace }

    /// The time (monotonic, ns) at which the next sync is due; `nil` if none is scheduled.
    public var nextDue: Int64? {
        if !required.isEmpty { return max(0, pausedUntil) }
        let first = paced.first?.due
        return (awaited.isEmpty ? first : min(awaitedDue, first ?? .max)).map {
            max($0, pausedUntil)
        }
    }

    /// Schedules a sync of `cell` according to `urgency`.
    public mutating func want(_ cell: PartitionCell, _ urgency: FlushUrgency, now: Int64) {
        let id = CellID(cell)
        if let known = wanted[id], known >= urgency { return }
        wanted[id] = urgency
        switch urgency {
        case .required: required.append(cell)
        case .awaited: awaited.append(cell)
        case .paced:
            paced.append((cell, now.saturatingSum(pace.intervalMs.saturatingProduct(1_000_000))))
        }
    }

    /// Removes and returns the partitions to sync now, most urgent first, without duplicates.
    public mutating func takeDue(now: Int64) -> [PartitionCell] {
        guard pausedUntil <= now else { return [] }
        var due = required.filter { take($0, .required) }
        required.removeAll(keepingCapacity: true)
        if awaitedDue <= now {
            due += awaited.filter { take($0, .awaited) }
            awaited.removeAll(keepingCapacity: true)
        }
        guard let first = paced.first, first.due <= now else { return due }
        // Those that are nearly due share the sync.
        let soon = now.saturatingSum(pace.intervalMs.saturatingProduct(100_000))
        let ripe = paced.prefix { $0.due <= soon }.count
        due += paced.prefix(ripe).map(\.cell).filter { take($0, .paced) }
        paced.removeFirst(ripe)
        return due
    }

    /// Removes the partition's scheduled sync if it has exactly this urgency, and returns whether
    /// it did.
    private mutating func take(_ cell: PartitionCell, _ urgency: FlushUrgency) -> Bool {
        guard wanted[CellID(cell)] == urgency else { return false }
        wanted[CellID(cell)] = nil
        return true
    }

    /// Records that a round of syncs ran from `began` to `now` (monotonic, ns). Syncs for waiting
    /// consumers then pause for as long as the round took, up to `consumerMs`.
    ///
    /// - Parameter pause: the time in ns for which all syncs wait.
    public mutating func finished(began: Int64, now: Int64, pause: Int64 = 0) {
        pausedUntil = pause > 0 ? now + pause : .min
        awaitedDue = now + min(now - began, pace.consumerMs.saturatingProduct(1_000_000))
    }
}
