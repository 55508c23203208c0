/// Reads the fields of a packet or binlog event. Every method throws `malformed` instead of
/// reading past the end.
struct PacketReader {
    private let bytes: ArraySlice<UInt8>
    private var index: Int

    init(_ bytes: ArraySlice<UInt8>) {
        self.bytes = bytes
        index = bytes.startIndex
    }

    var remaining: Int { bytes.endIndex - index }
    var isAtEnd: Bool { index == bytes.endIndex }
    /// The next byte, without consuming it.
    var next: UInt8? { isAtEnd ? nil : bytes[index] }

    mutating func skip(_ count: Int) throws(MySQLError) {
        guard count >= 0, count <= remaining else {
            throw .malformed("a field of \(count) bytes exceeds the remaining \(remaining)")
        }
        index += count
    }

    mutating func take(_ count: Int) throws(MySQLError) -> ArraySlice<UInt8> {
        try skip(count)
        return bytes[(index - count)..<index]
    }

    mutating func rest() -> ArraySlice<UInt8> {
        defer { index = bytes.endIndex }
        return bytes[index...]
    }

    mutating func byte() throws(MySQLError) -> UInt8 {
        try skip(1)
        return bytes[index - 1]
    }

    /// Reads a little-endian integer of up to 8 bytes.
    mutating func unsigned(_ size: Int) throws(MySQLError) -> UInt64 {
        try skip(size)
        var value: UInt64 = 0
        var position = index
        while position > index - size {
            position -= 1
            value = value << 8 | UInt64(bytes[position])
        }
        return value
    }

    /// Reads a little-endian integer of 1 to 8 bytes in two's complement.
    mutating func signed(_ size: Int) throws(MySQLError) -> Int64 {
        let shift = 64 - 8 * size
        return Int64(bitPattern: try unsigned(size) << shift) >> shift
    }

    /// Reads a little-endian integer of up to 4 bytes.
    mutating func count(_ size: Int) throws(MySQLError) -> Int {
        Int(clamping: try unsigned(size))
    }

    /// Reads a big-endian integer of up to 8 bytes.
    mutating func bigEndian(_ size: Int) throws(MySQLError) -> UInt64 {
        try skip(size)
        var value: UInt64 = 0
        for position in (index - size)..<index { value = value << 8 | UInt64(bytes[position]) }
        return value
    }

    /// Reads a length-encoded integer.
    mutating func packed() throws(MySQLError) -> Int {
        switch try byte() {
        case 0xfc: return try count(2)
        case 0xfd: return try count(3)
        case 0xfe: return try count(8)
        case 0xfb, 0xff: throw .malformed("expected a length-encoded integer")
        case let small: return Int(small)
        }
    }

    /// Reads a length-encoded string.
    mutating func packedBytes() throws(MySQLError) -> ArraySlice<UInt8> { try take(try packed()) }

    /// Reads bytes whose length precedes them in `size` bytes.
    mutating func prefixed(_ size: Int) throws(MySQLError) -> ArraySlice<UInt8> {
        try take(try count(size))
    }

    /// Reads up to a zero byte, which it consumes, or to the end.
    mutating func terminated() -> ArraySlice<UInt8> {
        let text = bytes[index...].prefix { $0 != 0 }
        index = min(text.endIndex + 1, bytes.endIndex)
        return text
    }
}

extension ArraySlice<UInt8> {
    /// The bytes decoded as UTF-8, with invalid sequences replaced.
    package var utf8String: String { String(decoding: self, as: UTF8.self) }

    /// Returns a bit of a bitmap whose first bit is the lowest bit of the first byte.
    func bit(_ index: Int) -> Bool { self[startIndex + index >> 3] >> UInt8(index & 7) & 1 == 1 }
}

extension [UInt8] {
    /// Appends a little-endian integer.
    mutating func append(_ value: some BinaryInteger, size: Int) {
        let bits = UInt64(truncatingIfNeeded: value)
        for index in 0..<size { append(UInt8(truncatingIfNeeded: bits >> (8 * index))) }
    }
}
