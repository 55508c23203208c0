import ConnectCore
import KafkaText

/// Converts values of Debezium's logical types to PostgreSQL's text format. Each function returns
/// nil for a value that does not have the structure of its type.
enum DebeziumValues {
    /// Converts days since 1970-01-01, or a Connect date.
    static func date(_ value: ConnectValue) -> [UInt8]? {
        var days = value.integer
        if case .date(let milliseconds) = value { days = milliseconds / 86_400_000 }
        guard let days = days.flatMap({ Int32(exactly: $0) }) else { return nil }
        for infinity in ["infinity", "-infinity"] {
            let text = Array(infinity.utf8)
            if days < -600_000_000, days == ColumnType.days(text[...]) { return text }
        }
        return TimeFormat().date(epochDay: Int64(days))
    }

    /// Converts an ISO 8601 timestamp, whose year has a sign outside the range 0 to 9999.
    static func zonedTimestamp(_ text: String) -> [UInt8] {
        let bytes = Array(text.utf8)
        if bytes.first == UInt8(ascii: "+") { return Array(bytes.dropFirst()) }
        guard text.hasBytePrefix("-") || text.hasBytePrefix("0000"),
            let end = bytes.dropFirst().firstIndex(of: UInt8(ascii: "-")),
            let year = Int32(String(decoding: bytes[..<end], as: UTF8.self)), year <= 0
        else { return bytes }
        return Array(String(1 - Int(year)).zeroPadded(to: 4).utf8) + bytes[end...] + " BC".utf8
    }

    /// Converts a number of microseconds.
    static func interval(_ value: ConnectValue) -> [UInt8]? {
        value.integer.map(TimeFormat.duration)
    }

    /// Converts a VariableScaleDecimal.
    static func decimal(_ value: ConnectValue) -> [UInt8]? {
        guard let fields = value.struct, let unscaled = fields["value"]?.bytes,
            let scale = fields["scale"]?.integer.flatMap({ Int32(exactly: $0) })
        else { return nil }
        return ColumnEncoding.text(.decimal(ConnectDecimal(unscaled: unscaled, scale: scale)))
    }

    /// Converts little-endian bytes to a bit string.
    ///
    /// - Parameter count: the length of the string; nil omits leading zeros.
    static func bits(_ bytes: [UInt8], count: Int?) -> [UInt8] {
        let used = bytes.lastIndex { $0 != 0 }.map { 8 * $0 + 8 - bytes[$0].leadingZeroBitCount }
        return (0..<(count ?? used ?? 0)).reversed().map { bit in
            UInt8(ascii: "0") + (bit / 8 < bytes.count ? bytes[bit / 8] >> (bit % 8) & 1 : 0)
        }
    }

    /// Converts a map with primitive keys and values.
    static func hstore(_ value: ConnectValue) -> [UInt8]? {
        guard let map = value.map else { return nil }
        var text: [UInt8] = []
        for entry in map.entries {
            guard let key = ColumnEncoding.text(entry.key) else { return nil }
            if !text.isEmpty { text.append(UInt8(ascii: ",")) }
            text.append(escaped: key)
            text += "=>".utf8
            if entry.value.isNull {
                text += "NULL".utf8
            } else {
                guard let item = ColumnEncoding.text(entry.value) else { return nil }
                text.append(escaped: item)
            }
        }
        return text
    }

    /// Converts a Point.
    static func point(_ value: ConnectValue) -> [UInt8]? {
        guard let fields = value.struct else { return nil }
        return list("(", [fields["x"] ?? .null, fields["y"] ?? .null], ")")
    }

    /// Converts a vector of pgvector.
    static func vector(_ value: ConnectValue) -> [UInt8]? {
        value.array.flatMap { list("[", $0, "]") }
    }

    /// Converts a sparse vector of pgvector.
    static func sparseVector(_ value: ConnectValue) -> [UInt8]? {
        guard let fields = value.struct, let dimensions = fields["dimensions"]?.integer,
            let entries = fields["vector"]?.map?.entries
        else { return nil }
        var pairs: [ConnectValue] = []
        for entry in entries {
            guard let index = entry.key.integer, let number = ColumnEncoding.text(entry.value)
            else { return nil }
            pairs.append(.string("\(index):\(String(decoding: number, as: UTF8.self))"))
        }
        return list("{", pairs, "}/\(dimensions)")
    }

    private static func list(_ open: String, _ items: [ConnectValue], _ close: String) -> [UInt8]? {
        let texts = items.compactMap(ColumnEncoding.text)
        guard texts.count == items.count else { return nil }
        return Array(open.utf8) + texts.joined(separator: [UInt8(ascii: ",")]) + close.utf8
    }

    /// Converts a Geometry or Geography to PostGIS's extended WKB in hex, which includes the SRID.
    static func geometry(_ value: ConnectValue) -> [UInt8]? {
        guard let fields = value.struct, var wkb = fields["wkb"]?.bytes, wkb.count >= 5 else {
            return nil
        }
        let isLittleEndian = wkb[0] == 1
        let flags: Int = isLittleEndian ? 4 : 1
        let hasSRID: UInt8 = 0x20
        if let srid = fields["srid"]?.integer, srid != 0, wkb[flags] & hasSRID == 0 {
            let bytes = (0..<4).map { UInt8(truncatingIfNeeded: srid >> (8 * $0)) }
            wkb[flags] |= hasSRID
            wkb.insert(contentsOf: isLittleEndian ? bytes : bytes.reversed(), at: 5)
        }
        var text: [UInt8] = []
        Hex.encode(wkb, into: &text)
        return text
    }
}
