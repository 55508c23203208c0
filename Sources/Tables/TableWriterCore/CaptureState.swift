import KafkaText
import RowConversion

/// The relation between a `cdc` table and its database table (ADR 88).
///
/// A connector with `martlet.table.copies` marks its records, and sends a new copy whenever changes
/// alone would not keep the table right. So a table that cannot follow such records skips them
/// until the next copy. With any other connector, it stops at the record.
package struct CaptureState: Equatable, Sendable {
    /// What the table does with change events.
    enum Phase: Equatable {
        /// It applies them.
        case following
        /// It is a successor that waits for a requested copy or snapshot.
        case awaiting
        /// It is a successor whose next record is the start of a copy.
        case starting
        /// It is a successor that receives a copy.
        case copying
        /// The connector omits them for this reason, and will report when it resumes.
        case paused(String)
        /// It skips them for this reason, until a copy replaces it.
        case broken(String)
    }

    var phase = Phase.following
    /// The timestamp of the copy that the rows are from; nil if no such copy keeps them right.
    package var copiedMs: Int64?
    /// The connector's name and its two kinds of caveats, from its last marker.
    var connector: String?
    var blindSpots: [String] = []
    var caveats: [String] = []
    /// Whether the last event had no schema.
    var isUntyped = false
    /// The `RecordKeys.form` of the rows' keys.
    var keyForm: UInt64?
    /// The snapshot without markers that has not been compared with the table yet.
    var snapshot: SnapshotTimes?

    init() {}

    /// The reason why the table is not following its source.
    var problem: String? {
        switch phase {
        case .paused(let reason), .broken(let reason): reason
        case .following, .awaiting, .starting, .copying: nil
        }
    }

    /// Whether the connector sends markers. One that reports a problem before its first copy does.
    private var isMarked: Bool { copiedMs != nil || connector != nil && problem != nil }

    /// Those of the `differences` that a comparison with the database cannot find, because its
    /// rows are read with the same conversion.
    package var undetectableDifferences: [String] {
        let untyped =
            "the events have no schemas, so decimals, dates and times are stored as they are "
            + "encoded; set value.converter.schemas.enable=true on the connector, and rebuild"
        return (isMarked ? blindSpots : []) + (isUntyped ? [untyped] : [])
    }

    /// Returns the ways in which a running table can differ from its source.
    func differences(topic: String) -> [String] {
        let unmarked =
            "its connector does not have martlet.table.copies=true, so the table can miss TRUNCATE, "
            + "a dropped table, columns that were added with a default, renamed or dropped, "
            + "generated columns, changes of a deferrable key and large arrays, and a null can "
            + "become its column's default; \(Remedy.rebuild(topic)) corrects that"
        return (isMarked ? caveats : [unmarked]) + undetectableDifferences
    }

    /// Parses `json`. Missing and invalid members get their defaults.
    init(json: JSONValue) {
        let reason = json["reason"]?.string ?? ""
        let phases: [Phase] = [.awaiting, .starting, .copying, .paused(reason), .broken(reason)]
        phase = phases.first { $0.name == json["phase"]?.string } ?? .following
        copiedMs = json["copiedMs"]?.int64
        connector = json["connector"]?.string
        blindSpots = json["blindSpots"]?.array?.compactMap(\.string) ?? []
        caveats = json["caveats"]?.array?.compactMap(\.string) ?? []
        isUntyped = json["untyped"] == .boolean(true)
        keyForm = json["keyForm"]?.int64.map { UInt64(bitPattern: $0) }
        snapshot = json["snapshot"].map(SnapshotTimes.init(json:))
    }

    /// The members that differ from their defaults.
    var json: JSONValue {
        .members([
            "phase": phase == .following ? nil : .string(phase.name),
            "reason": problem.map { .string($0) }, "copiedMs": copiedMs.map { .integer($0) },
            "connector": connector.map { .string($0) },
            "blindSpots": blindSpots.isEmpty ? nil : .array(blindSpots.map { .string($0) }),
            "caveats": caveats.isEmpty ? nil : .array(caveats.map { .string($0) }),
            "untyped": .flag(isUntyped),
            "keyForm": keyForm.map { .integer(Int64(bitPattern: $0)) }, "snapshot": snapshot?.json,
        ])
    }
}

extension CaptureState.Phase {
    fileprivate var name: String {
        switch self {
        case .following: "following"
        case .awaiting: "awaiting"
        case .starting: "starting"
        case .copying: "copying"
        case .paused: "paused"
        case .broken: "broken"
        }
    }
}

/// The timestamps of the records of Debezium's snapshots, in ms; -1 for none.
///
/// A snapshot writes every row of its table again, so a row from before its start was deleted in
/// the database. Partitions are read in any order, so only extremes are kept.
struct SnapshotTimes: Equatable, Sendable {
    /// How long a snapshot with only its first row must stay so to count as complete.
    static let quietMs: Int64 = 10_000

    private var earliest: Int64 = -1, latest: Int64 = -1
    /// The latest first row, the two latest last rows, and the latest streamed change.
    private var first: Int64 = -1, last: Int64 = -1, lastButOne: Int64 = -1, streamed: Int64 = -1

    init() {}

    /// Adds a row of a snapshot or, for nil, a streamed change.
    mutating func add(_ part: SnapshotPart?, at time: Int64) {
        guard let part else { return streamed = max(streamed, time) }
        earliest = earliest < 0 ? time : min(earliest, time)
        latest = max(latest, time)
        if part == .first { first = max(first, time) }
        guard part == .last else { return }
        lastButOne = max(lastButOne, min(last, time))
        last = max(last, time)
    }

    /// Returns the start of the latest snapshot, if that is complete.
    func completeSince(now: Int64) -> Int64? {
        // A last row without a first one since the previous snapshot is its table's only row.
        let start = lastButOne > first ? last : first >= 0 ? first : earliest
        let isOnlyRow = latest == first && now - latest >= Self.quietMs
        return last >= latest || streamed > latest || isOnlyRow ? start : nil
    }

    init(json: JSONValue) {
        let times = json.array?.compactMap(\.int64).map { min(max($0, -1), 1 << 62) } ?? []
        guard times.count == 6 else { return }
        earliest = times[0]
        latest = times[1]
        first = times[2]
        last = times[3]
        lastButOne = times[4]
        streamed = times[5]
    }

    var json: JSONValue {
        .array([earliest, latest, first, last, lastButOne, streamed].map { .integer($0) })
    }
}

/// The commands that errors name.
package enum Remedy {
    package static func rebuild(_ topic: String) -> String { command("rebuild", topic) }
    package static func replay(_ topic: String) -> String { command("replay", topic) }
    package static func resume(_ topic: String) -> String { command("resume", topic) }
    static func verify(_ topic: String) -> String { command("verify", topic) }

    private static func command(_ action: String, _ topic: String) -> String {
        "`martlet tables \(action) --topic \(topic)`"
    }
}
