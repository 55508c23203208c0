import KafkaText
import MartletConnect

/// When the open files of a partition are finished.
///
/// All of them are, at once: the offset after their last record is then one that a restart can
/// begin at. But for the clock only records decide, so that after a crash the same records come to
/// the same files.
struct Rotation {
    /// What decides of a record.
    struct Entry {
        let offset: Int64
        var folder: String
        let time: Int64
        let schema: ConnectSchema?
    }

    struct Rules {
        let flushSize: Int
        /// Milliseconds of records' times, nil for no limit.
        let interval: Int64?
        /// Milliseconds of the clock, nil for no schedule.
        let schedule: Int64?
        /// Folders are times: a record of a later one finishes those before.
        let isByTime: Bool
        /// Times of records are those of the clock, which finishes the files of quiet topics, too.
        let followsClock: Bool
        var offsets: TimeZoneOffsets

        /// The next time of the schedule, which begins anew each midnight.
        mutating func nextScheduled(after now: Int64) -> Int64? {
            guard let schedule else { return nil }
            let local = offsets.local(now)
            let midnight = local.roundedDown(to: 86_400_000)
            let passed = (local - midnight) / schedule + 1
            return now + midnight + min(passed * schedule, 86_400_000) - local
        }
    }

    /// Offset of the first record in the open files; nil without any.
    private(set) var first: Int64?
    private var rules: Rules
    private var count = 0
    private var firstTime: Int64 = 0
    /// The latest record.
    private var latest: (time: Int64, folder: String)?
    private var schemas = UTF8Dictionary<ConnectSchema?>()
    private var scheduled: Int64?

    init(_ rules: Rules) { self.rules = rules }

    /// Enough records are in the files.
    var isFull: Bool { count >= rules.flushSize }

    /// The clock asks for the files.
    func isDue(_ now: Int64) -> Bool {
        guard first != nil else { return false }
        if let scheduled, now >= scheduled { return true }
        guard rules.followsClock, let interval = rules.interval else { return false }
        return now - firstTime >= interval
    }

    /// The folder that late records go to when they are to follow the present.
    func current(for entry: Entry) -> String? {
        entry.time < firstTime ? latest?.folder : nil
    }

    /// Whether the files have to be finished before a record is written.
    func ends(before entry: Entry, now: Int64) -> Bool {
        guard first != nil else { return false }
        if isDue(now) { return true }
        if let schema = schemas[entry.folder], schema != entry.schema { return true }
        guard let interval = rules.interval else { return false }
        if entry.time - firstTime >= interval { return true }
        guard rules.isByTime, let latest else { return false }
        // A late record opens its folder again, but ends nothing.
        return entry.time > latest.time && !entry.folder.hasSameBytes(as: latest.folder)
    }

    /// A record was written.
    mutating func add(_ entry: Entry, now: Int64) {
        if first == nil {
            first = entry.offset
            firstTime = entry.time
            scheduled = rules.nextScheduled(after: now)
        }
        count += 1
        if entry.time >= latest?.time ?? .min { latest = (entry.time, entry.folder) }
        if schemas[entry.folder] == nil { schemas[entry.folder] = .some(entry.schema) }
    }

    /// The files are finished.
    mutating func reset() { self = Rotation(rules) }
}
