import KafkaText
import RowConversion

/// What a writer must remember about its table besides the offsets, with which it is committed.
///
/// A version that does not know it drops it, so each default describes a table of such a version.
package struct TableState: Equatable, Sendable {
    /// See `TableColumns.firstOwnID`; nil until this version has opened the table.
    package var firstOwnID: Int?
    /// The columns of integers that could not become doubles.
    var keptIDs: [Int] = []
    /// The number of rows that were written with a value in `_kafka_overflow`, and the last one's
    /// field.
    var overflowRows: Int64 = 0
    var overflowField: String?
    package var keyRules = KeyRules()
    /// Whether a key has had records in two partitions.
    package var hasMovedKeys = false
    /// Whether the table has kept rows of an earlier topic, or of records that the log has
    /// replaced.
    package var hasEarlierRows = false
    /// Whether the table has never reached the end of its topic.
    var isFilling = false
    /// The timestamp of the last record that replaced all rows, and so all earlier bad records.
    package var replacedMs: Int64?
    /// The offsets from which deletes must be read again, by partition. See `DeletedKeys`.
    var deletesFrom: [Int64] = []
    /// The reason for a stop that reading the same records again would not reproduce.
    var stopReason: String?
    /// The offsets, by partition, at which an operator has accepted one reason to stop.
    var resumedAt: [Int64] = []
    /// The ID of the last completed `TableRequest`, and its result.
    var requestID: Int64 = 0
    var requestResult: String?
    /// The ID of the last request whose rebuild has been published. Its replay may still be due.
    var rebuiltID: Int64 = 0
    /// The value of `OwnedTable.doubtKey` at the commit. A rollback to its snapshot restores it.
    var doubt: String?
    package var capture = CaptureState()

    init() {}

    /// Parses `json`. Missing and invalid members get their defaults.
    init(json: JSONValue) {
        func numbers(_ name: String) -> [Int64] { json[name]?.array?.compactMap(\.int64) ?? [] }
        firstOwnID = json["firstOwnId"]?.integer
        keptIDs = numbers("keptIds").map { Int($0) }
        overflowRows = max(0, json["overflowRows"]?.int64 ?? 0)
        overflowField = json["overflowField"]?.string
        keyRules = KeyRules(json: json["keys"] ?? .null)
        hasMovedKeys = json["movedKeys"] == .boolean(true)
        hasEarlierRows = json["earlierRows"] == .boolean(true)
        isFilling = json["filling"] == .boolean(true)
        replacedMs = json["replacedMs"]?.int64
        deletesFrom = numbers("deletesFrom")
        stopReason = json["stopReason"]?.string
        resumedAt = numbers("resumedAt")
        requestID = max(0, json["requestId"]?.int64 ?? 0)
        requestResult = json["requestResult"]?.string
        rebuiltID = max(0, json["rebuiltId"]?.int64 ?? 0)
        doubt = json["doubt"]?.string
        capture = CaptureState(json: json["capture"] ?? .null)
    }

    /// The members that differ from their defaults.
    var json: JSONValue {
        .members([
            "firstOwnId": firstOwnID.map { .integer($0) },
            "keptIds": .list(keptIDs.map { Int64($0) }), "overflowRows": .positive(overflowRows),
            "overflowField": overflowField.map { .string($0) },
            "keys": keyRules == KeyRules() ? nil : keyRules.json,
            "movedKeys": .flag(hasMovedKeys), "earlierRows": .flag(hasEarlierRows),
            "filling": .flag(isFilling), "replacedMs": replacedMs.map { .integer($0) },
            "deletesFrom": .list(deletesFrom), "stopReason": stopReason.map { .string($0) },
            "resumedAt": .list(resumedAt), "requestId": .positive(requestID),
            "requestResult": requestResult.map { .string($0) }, "rebuiltId": .positive(rebuiltID),
            "doubt": doubt.map { .string($0) },
            "capture": capture == CaptureState() ? nil : capture.json,
        ])
    }
}

/// The members of a state, which are omitted if they have their defaults.
extension JSONValue? {
    static func flag(_ isSet: Bool) -> JSONValue? { isSet ? .boolean(true) : nil }
    static func positive(_ number: Int64) -> JSONValue? { number > 0 ? .integer(number) : nil }
    static func list(_ numbers: [Int64]) -> JSONValue? {
        numbers.isEmpty ? nil : .array(numbers.map { .integer($0) })
    }
}
