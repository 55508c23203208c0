import KafkaText
import MartletConnect

/// Decides when a partition's open files are finished.
///
/// All files are finished together, so that a restart can resume at the offset after their last
/// record. Except for wall-clock rules, only the records determine rotation, so after a crash the
/// same records go to the same files.
struct Rotation {
    /// The properties of a record that affect rotation.
    struct Entry {
        let offset: Int64
        var directory: String
        let time: Int64
        var schema: ConnectSchema?
        /// The key's schema, if a file of keys depends on it.
        var keySchema: ConnectSchema?
        /// Whether the directory is that of tombstones, which is not part of the sequence in time.
        var isTombstone = false
    }

    struct Rules {
        let flushSize: Int
        /// The maximum span of record timestamps in milliseconds; nil for no limit.
        let interval: Int64?
        /// The wall-clock rotation period in milliseconds; nil for no schedule.
        let schedule: Int64?
        /// Whether, with `rotate.interval.ms`, a record for a later time-based directory finishes
        /// the open files.
        let isByTime: Bool
        /// The maximum number of directories with open files; nil for no limit.
        let maxDirectories: Int?
        /// Whether record timestamps are wall-clock times, so that the interval also finishes the
        /// files of idle topics.
        let usesWallClock: Bool
        var offsets: TimeZoneOffsets

        /// Returns the next scheduled rotation time. The schedule restarts each midnight.
        mutating func nextScheduled(after now: Int64) -> Int64? {
            guard let schedule else { return nil }
            let local = offsets.local(milliseconds: now)
            let midnight = local.roundedDown(to: 86_400_000)
            let passed = (local - midnight) / schedule + 1
            return now + midnight + min(passed * schedule, 86_400_000) - local
        }
    }

    /// The offset of the first record in the open files; nil if there are none.
    private(set) var first: Int64?
    private var rules: Rules
    private var count = 0
    private var firstTime: Int64 = 0
    /// The timestamp and directory of the record with the latest timestamp.
    private var latest: (time: Int64, directory: String)?
    private var schemas = UTF8Dictionary<(value: ConnectSchema?, key: ConnectSchema?)>()
    private var scheduled: Int64?

    init(_ rules: Rules) { self.rules = rules }

    /// Whether the files have reached `flush.size` records.
    var isFull: Bool { count >= rules.flushSize }

    /// Returns whether a wall-clock rotation is due.
    func isDue(_ now: Int64) -> Bool {
        guard first != nil else { return false }
        if let scheduled, now >= scheduled { return true }
        guard rules.usesWallClock, let interval = rules.interval else { return false }
        return now - firstTime >= interval
    }

    /// Returns the current directory for a late record (`append.late.data`), or nil if the record
    /// is not late.
    func current(for entry: Entry) -> String? {
        entry.time < firstTime && !entry.isTombstone ? latest?.directory : nil
    }

    /// Returns the schema of the open file in a directory.
    func schema(in directory: String) -> ConnectSchema? { schemas[directory]?.value }

    /// Whether the files have to be finished before a record is written.
    func ends(before entry: Entry, now: Int64) -> Bool {
        guard first != nil else { return false }
        if isDue(now) { return true }
        if let open = schemas[entry.directory] {
            if open.value != entry.schema || open.key != entry.keySchema { return true }
        } else if schemas.count >= rules.maxDirectories ?? .max {
            return true
        }
        guard let interval = rules.interval else { return false }
        if Int128(entry.time) - Int128(firstTime) >= interval { return true }
        guard rules.isByTime, !entry.isTombstone, let latest else { return false }
        // A late record reopens its directory but does not trigger a rotation.
        return entry.time > latest.time && !entry.directory.hasSameBytes(as: latest.directory)
    }

    /// Updates the record count, timestamps and schemas that decide rotation, after a record is
    /// written.
    mutating func add(_ entry: Entry, now: Int64) {
        if first == nil {
            first = entry.offset
            firstTime = entry.time
            scheduled = rules.nextScheduled(after: now)
        }
        count += 1
        if !entry.isTombstone, entry.time >= latest?.time ?? .min {
            latest = (entry.time, entry.directory)
        }
        if schemas[entry.directory] == nil {
            schemas[entry.directory] = (entry.schema, entry.keySchema)
        }
    }

    /// Resets the state after the files are finished.
    mutating func reset() { self = Rotation(rules) }
}
