import KafkaText

/// Converts MySQL's binary JSON format to compact text, with Debezium's notation of values.
package struct BinaryJSON {
    /// The maximum nesting of arrays and objects, which is also the server's.
    package static let maxDepth = 100

    private var text: [UInt8] = []
    /// The remaining bytes that may be visited. Entries that share their data would exceed it.
    private var budget: Int

    /// Returns the text of a document.
    package static func text(of document: ArraySlice<UInt8>) throws(MySQLError) -> String {
        var converter = BinaryJSON(budget: 2 * document.count)
        var reader = PacketReader(document)
        try converter.value(try reader.byte(), reader.rest(), depth: 0)
        return String(decoding: converter.text, as: UTF8.self)
    }

    private init(budget: Int) { self.budget = budget }

    private mutating func spend(_ bytes: Int) throws(MySQLError) {
        budget -= bytes
        guard budget >= 0 else { throw .malformed("the entries of a JSON document overlap") }
    }

    private mutating func value(
        _ type: UInt8, _ bytes: ArraySlice<UInt8>, depth: Int
    ) throws(MySQLError) {
        var reader = PacketReader(bytes)
        switch type {
        case 0...3:
            guard depth < Self.maxDepth else {
                throw .malformed("a JSON document is nested deeper than \(Self.maxDepth)")
            }
            try container(bytes, isObject: type < 2, width: type & 1 == 0 ? 2 : 4, depth: depth + 1)
        case 4:
            let literal = try reader.byte()
            text += (literal == 1 ? "true" : literal == 2 ? "false" : "null").utf8
        case 5, 7, 9: text += String(try reader.signed(1 << Int((type - 3) / 2))).utf8
        case 6, 8, 10: text += String(try reader.unsigned(1 << Int((type - 4) / 2))).utf8
        case 11: text += Self.number(Double(bitPattern: try reader.unsigned(8))).utf8
        case 12: text.append(quoted: try counted(&reader).utf8String, .none)
        case 15: try opaque(try reader.byte(), try counted(&reader))
        default: throw .malformed("a JSON document has a value of the unknown type \(type)")
        }
    }

    private mutating func container(
        _ bytes: ArraySlice<UInt8>, isObject: Bool, width: Int, depth: Int
    ) throws(MySQLError) {
        var entries = PacketReader(bytes)
        let count = try entries.count(width)
        try entries.skip(width)
        try spend(count * (1 + width))
        var keys = PacketReader(try entries.take(isObject ? count * (width + 2) : 0))
        text.append(UInt8(ascii: isObject ? "{" : "["))
        for index in 0..<count {
            if index > 0 { text.append(UInt8(ascii: ",")) }
            if isObject {
                var key = PacketReader(bytes.dropFirst(try keys.count(width)))
                let name = try key.take(try keys.count(2))
                try spend(name.count)
                text.append(quoted: name.utf8String, .none)
                text.append(UInt8(ascii: ":"))
            }
            let type = try entries.byte()
            // Small scalars are stored in the entry instead of an offset.
            let isInline = (4...6).contains(type) || width == 4 && (7...8).contains(type)
            let data =
                isInline ? try entries.take(width) : bytes.dropFirst(try entries.count(width))
            try value(type, data, depth: depth)
        }
        text.append(UInt8(ascii: isObject ? "}" : "]"))
    }

    /// Reads bytes whose length precedes them in groups of 7 bits.
    private mutating func counted(_ reader: inout PacketReader) throws(MySQLError)
        -> ArraySlice<UInt8>
    {
        var size = 0
        for shift in stride(from: 0, to: 35, by: 7) {
            let byte = try reader.byte()
            size |= Int(byte & 0x7f) << shift
            if byte < 0x80 { break }
        }
        try spend(size)
        return try reader.take(size)
    }

    /// Appends a value of an SQL type that JSON lacks.
    private mutating func opaque(_ type: UInt8, _ bytes: ArraySlice<UInt8>) throws(MySQLError) {
        var reader = PacketReader(bytes)
        switch type {
        case 246:
            let precision = try reader.count(1)
            let scale = try reader.count(1)
            guard scale <= precision else { throw .malformed("invalid decimal in a JSON document") }
            text += try ColumnValue.decimal(&reader, precision: precision, scale: scale).utf8
        case 7, 10, 11, 12, 17, 18, 19:
            text.append(quoted: Self.temporal(type, try reader.signed(8)))
        default: text.append(quoted: Base64.encode(Array(bytes)))
        }
    }

    private static func temporal(_ type: UInt8, _ packed: Int64) -> String {
        func two(_ value: UInt64) -> String { String(value).zeroPadded(to: 2) }
        let fields = packed.magnitude >> 24
        let isTime = type == 11 || type == 19
        let months = fields >> 22
        let year = String(months / 13).zeroPadded(to: 4)
        let date = "\(year)-\(two(months % 13))-\(two(fields >> 17 & 31))"
        if type == 10 { return date }
        let nanoseconds = Int32(packed.magnitude & 0xff_ffff % 1_000_000) * 1000
        let hours = two(fields >> 12 & (isTime ? 0x3ff : 31))
        let time =
            "\(hours):\(two(fields >> 6 & 63)):\(two(fields & 63))"
            + ISOInstant.Fraction.shortest.text(nanoseconds: nanoseconds)
        return isTime ? (packed < 0 ? "-" : "") + time : "\(date) \(time)"
    }

    /// Formats a double as Java does. If that needs an exponent, returns the exact decimal
    /// expansion instead.
    private static func number(_ value: Double) -> String {
        let short = javaText(value)
        guard short.contains("E") else { return short }
        var significand = value.significandBitPattern | (value.isNormal ? 1 << 52 : 0)
        var exponent = max(1, Int(value.exponentBitPattern)) - 1075
        exponent += significand.trailingZeroBitCount
        significand >>= significand.trailingZeroBitCount
        // Groups of nine digits, lowest first. Dividing by 2 is multiplying by 5 and 10^-1.
        var groups = [significand % 1_000_000_000, significand / 1_000_000_000]
        for _ in 0..<abs(exponent) {
            var carry: UInt64 = 0
            for index in groups.indices {
                (carry, groups[index]) = (groups[index] * (exponent < 0 ? 5 : 2) + carry)
                    .quotientAndRemainder(dividingBy: 1_000_000_000)
            }
            if carry > 0 { groups.append(carry) }
        }
        let padded = groups.reversed().map { String($0).zeroPadded(to: 9) }.joined()
        let digits = String(padded.drop { $0 == "0" })
        let sign = value < 0 ? "-" : ""
        guard exponent < 0 else { return sign + digits }
        let plain = digits.zeroPadded(to: 1 - exponent)
        return "\(sign)\(plain.dropLast(-exponent)).\(plain.suffix(-exponent))"
    }
}
