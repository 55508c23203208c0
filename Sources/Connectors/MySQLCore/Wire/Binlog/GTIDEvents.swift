import KafkaText

/// Decodes MySQL's events that contain GTIDs.
enum GTIDEvents {
    /// Decodes a GTID event without a tag.
    static func plain(
        _ reader: inout PacketReader, isAnonymous: Bool
    ) throws(MySQLError) -> BinlogEvent.Body {
        try reader.skip(1)
        let uuid = try reader.take(16)
        let number = try reader.unsigned(8)
        let gtid = isAnonymous ? nil : GTID(source: Hex.uuid(uuid), number: number)
        // Commit times follow the logical clock since MySQL 8.0.1.
        guard reader.remaining >= 24 else { return .gtid(gtid, commitTime: nil) }
        try reader.skip(17)
        var time = try reader.unsigned(7)
        // The highest bit means that the original commit time differs from the immediate one.
        if time >> 55 == 1 { time = try reader.unsigned(7) }
        return .gtid(gtid, commitTime: time == 0 ? nil : Int64(time))
    }

    /// Decodes a tagged GTID event (MySQL 8.3), which is a sequence of numbered fields.
    static func tagged(_ reader: inout PacketReader) throws(MySQLError) -> BinlogEvent.Body {
        // Skip the format's version, the size, and the number of the last required field.
        for _ in 0..<3 { _ = try variable(&reader) }
        var uuid: [UInt8] = []
        var tag = ""
        var number: UInt64 = 0
        var time: UInt64 = 0
        while !reader.isAtEnd, case let field = try variable(&reader), field <= 7 {
            switch field {
            case 1:
                for _ in 0..<16 { uuid.append(UInt8(truncatingIfNeeded: try variable(&reader))) }
            case 2: number = try variable(&reader) >> 1
            case 3: tag = try self.tag(&reader)
            case 6, 7: time = try variable(&reader)
            default: _ = try variable(&reader)
            }
        }
        guard uuid.count == 16 else { throw .malformed("a tagged GTID has no UUID") }
        let gtid = GTID(source: Hex.uuid(uuid) + tag, number: number)
        return .gtid(gtid, commitTime: time == 0 ? nil : Int64(clamping: time))
    }

    /// Decodes the binary format of a set.
    static func set(_ reader: inout PacketReader) throws(MySQLError) -> GTIDSet {
        let header = try reader.unsigned(8)
        let isTagged = header >> 56 == 1
        var text = ""
        for _ in 0..<(isTagged ? (header << 8) >> 16 : header) {
            text += "," + Hex.uuid(try reader.take(16))
            if isTagged { text += try tag(&reader) }
            for _ in 0..<(try reader.unsigned(8)) {
                text += ":\(try reader.unsigned(8))-\(try reader.unsigned(8) &- 1)"
            }
        }
        guard let set = GTIDSet(text) else { throw .malformed("invalid set of previous GTIDs") }
        return set
    }

    /// Returns `:tag`, or an empty string.
    private static func tag(_ reader: inout PacketReader) throws(MySQLError) -> String {
        let tag = try reader.take(Int(clamping: try variable(&reader)))
        return tag.isEmpty ? "" : ":" + tag.utf8String
    }

    /// Reads an integer whose first byte has one trailing 1 bit for each further byte.
    private static func variable(_ reader: inout PacketReader) throws(MySQLError) -> UInt64 {
        let size = (~(reader.next ?? 0)).trailingZeroBitCount + 1
        guard size == 9 else { return try reader.unsigned(size) >> size }
        try reader.skip(1)
        return try reader.unsigned(8)
    }
}
