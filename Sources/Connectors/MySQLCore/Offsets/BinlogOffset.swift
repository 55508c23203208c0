import ConnectCore
import KafkaText

/// A position in the binlog, with the fields of Debezium's source offset.
package struct BinlogOffset: Sendable, Equatable, CustomStringConvertible {
    /// The error for an offset that cannot be parsed.
    package static let expectation =
        "The offset must have a binlog position, and optionally a valid GTID set: "
        + #"{"file": "binlog.000001", "pos": N, "gtids": "…"}"#
    /// The field that identifies the binlog file, which Debezium ignores.
    package static let identityKey = "martlet.binlog"
    /// The field of a history position with the statement's own GTID, which Debezium ignores.
    static let gtidKey = "martlet.gtid"

    package var file: String
    /// The start of the current transaction, or the end of the last one.
    package var position: Int64
    /// The transactions before that position; nil to resume by file and position.
    package var gtids: GTIDSet? { didSet { gtidText = gtids?.description ?? "" } }
    /// The events of the current transaction that were processed, counted from its BEGIN.
    package var event: Int64 = 0
    /// The rows of the next event that were processed.
    package var row: Int64 = 0
    package var serverID: Int64 = 0
    /// The time of the last event, in seconds since 1970.
    package var seconds: Int64 = 0
    /// Whether the offset is that of an incomplete initial snapshot.
    package var isInSnapshot = false
    /// The file's name, server ID and creation time, which distinguish it from a file with the same
    /// name on another server or after a reset.
    package var identity: String?
    private var gtidText = ""

    package init(file: String, position: Int64) {
        self.file = file
        self.position = position
    }

    /// Parses a source offset. Returns nil if it is invalid.
    package init?(_ offset: ConnectMap) {
        func number(_ key: String) -> Int64? {
            offset[key].flatMap { $0.integer ?? $0.string.flatMap { Int64($0) } }
        }
        guard let file = offset["file"]?.string, let position = number("pos"), position >= 0
        else { return nil }
        self.init(file: file, position: position)
        if let text = offset["gtids"]?.string {
            guard let set = GTIDSet(text) else { return nil }
            if !set.isEmpty {
                gtids = set
                gtidText = set.description
            }
        }
        event = number("event") ?? 0
        row = number("row") ?? 0
        serverID = number("server_id") ?? 0
        seconds = number("ts_sec") ?? 0
        let snapshot = offset["snapshot"]
        isInSnapshot =
            (snapshot?.boolean == true || ["true", "INITIAL"].contains(snapshot?.string))
            && offset["snapshot_completed"]?.boolean != true
        identity = offset[Self.identityKey]?.string
    }

    /// Returns the source offset.
    ///
    /// - Parameter progress: the entries of an incremental snapshot.
    package func map(progress: [ConnectMap.Entry] = []) -> ConnectMap {
        var entries: [ConnectMap.Entry] = []
        entries.reserveCapacity(8 + progress.count)
        func add(_ key: String, _ value: ConnectValue) {
            entries.append(.init(.string(key), value))
        }
        add("ts_sec", .int64(seconds))
        add("file", .string(file))
        add("pos", .int64(position))
        if !gtidText.isEmpty { add("gtids", .string(gtidText)) }
        if row != 0 { add("row", .int64(row)) }
        if serverID != 0 { add("server_id", .int64(serverID)) }
        if event != 0 { add("event", .int64(event)) }
        if isInSnapshot { add("snapshot", .string("INITIAL")) }
        if let identity { add(Self.identityKey, .string(identity)) }
        entries += progress
        return ConnectMap(uniqueEntries: entries)
    }

    /// Returns the `position` of a history record.
    ///
    /// - Parameter gtid: the GTID of the record's statement.
    package func historyPosition(gtid: GTID?) throws(DataError) -> JSONValue {
        let own = gtid.map { [ConnectMap.Entry(.string(Self.gtidKey), .string($0.description))] }
        return try JSONValue(parsing: PlainJSON.bytes(.map(map(progress: own ?? []))))
    }

    /// The offset between transactions as the position of definitions that were read from the
    /// server. Unlike a statement's position, it is included in an equal offset.
    package var ofDefinitions: BinlogOffset {
        var position = self
        position.isInSnapshot = true
        position.event = 0
        position.row = 0
        return position
    }

    package var description: String {
        "\(file):\(position)" + (gtidText.isEmpty ? "" : " (after the GTIDs \(gtidText))")
    }

    /// Returns whether the stream from this offset on starts after a recorded statement.
    ///
    /// - Parameters:
    ///   - recorded: the position of a history record, whose GTIDs are those before the statement.
    ///   - gtid: the statement's own GTID, which Debezium does not record.
    package func includes(_ recorded: BinlogOffset, gtid: GTIDSet?, _ isRelevant: (String) -> Bool)
        -> Bool
    {
        guard let gtids else {
            let own = Self.parts(of: file)
            let other = Self.parts(of: recorded.file)
            // A record from another series of files is from before the series was renamed.
            return own.base != other.base
                || (other.number, recorded.position) <= (own.number, position)
        }
        if let gtid { return gtid.isSubset(of: gtids) }
        guard let before = recorded.gtids?.filter(isRelevant) else { return true }
        return before.isSubset(of: gtids)
            && (recorded.isInSnapshot || before != gtids.filter(isRelevant))
    }

    private static func parts(of file: String) -> (base: Substring, number: Int) {
        let dot = file.lastIndex(of: ".") ?? file.endIndex
        return (file[..<dot], Int(file[dot...].dropFirst()) ?? 0)
    }
}
