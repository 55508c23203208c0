import NodeStatus
import TableWriterCore

/// Derives a table's report from its writer's status and its topic's end offsets. Times are in ms
/// since 1970.
struct TableProgress {
    /// The number of end offsets that are remembered to find the age of the lag.
    static let maxMarks = 64

    private(set) var status: TableStatus
    /// The table's offsets by partition; empty until it has been opened.
    private(set) var offsets: [LogPosition] = []
    /// The topic's end offsets by partition.
    private(set) var ends: [Int64] = []
    /// The sums of the end offsets that the table has not reached, and when they were seen.
    private(set) var marks: [(sum: Int64, ms: Int64)] = []
    private var error: String?

    init(table: String, node: Int32) { status = TableStatus(table: table, node: node) }

    /// Starts over if the topic now writes another table.
    mutating func rename(_ table: String) {
        if table != status.table { self = TableProgress(table: table, node: status.node) }
    }

    /// Applies a writer's status. Returns its error if that is new.
    mutating func update(_ writer: WriterStatus, readError: String?, now: Int64) -> String? {
        // The configs may have changed during the turn.
        guard writer.table == status.table else { return nil }
        if !writer.committed.isEmpty { offsets = writer.committed }
        status.lastCommitMs = writer.lastCommitMs
        status.commits = writer.commits
        status.records = writer.records
        status.badRecords = writer.badRecords
        status.overflowRows = writer.overflowRows
        status.overflowField = writer.overflowField
        status.connector = writer.connector
        status.caveats = writer.caveats
        status.doubt = writer.doubt
        if let request = writer.request, !request.isRefused, request.id != status.request?.id {
            // The error may name the repair that has just been made.
            status.lastError = nil
            status.lastErrorMs = nil
            error = nil
        }
        status.request = writer.request.map {
            .init(id: $0.id, isRefused: $0.isRefused, result: $0.result)
        }
        updateLag(now: now)
        let state: TableStatus.State =
            switch writer.state {
            case .starting: .starting
            case .running: readError == nil ? .running : .failing
            case .rebuilding: readError == nil ? .rebuilding : .failing
            case .retrying: .failing
            case .stopped: .stopped
            }
        return set(state, error: writer.error ?? readError ?? writer.maintenanceError, now: now)
    }

    /// Sets the state and the current error. Returns the error if it is new.
    mutating func set(_ state: TableStatus.State, error new: String?, now: Int64) -> String? {
        status.state = state
        defer { error = new }
        guard let new, new != error else { return nil }
        status.errors += 1
        status.note(new, atMs: now)
        return new
    }

    /// Applies the topic's end offsets. An unknown one keeps its last value.
    mutating func update(ends new: [Int64?], now: Int64) {
        ends = new.enumerated().map { $1 ?? ($0 < ends.count ? ends[$0] : 0) }
        updateLag(now: now)
    }

    private mutating func updateLag(now: Int64) {
        guard !offsets.isEmpty else { return }
        let end = ends.reduce(0, &+)
        let reached = zip(offsets, ends).reduce(0) { $0 &+ min($1.0.offset, $1.1) }
        status.lagRecords = max(0, end &- reached)
        marks.removeAll { $0.sum <= reached || $0.sum > end }
        if end > marks.last?.sum ?? reached { marks.append((end, now)) }
        if marks.count > Self.maxMarks {
            // Merge the two marks that are closest in time.
            let gaps = (1..<marks.count).map { (gap: marks[$0].ms - marks[$0 - 1].ms, index: $0) }
            let index = gaps.min { $0.gap < $1.gap }?.index ?? 1
            let merged = marks.remove(at: index)
            marks[index - 1].sum = merged.sum
        }
        status.behindSinceMs = marks.first?.ms
    }
}
