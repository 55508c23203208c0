/// Reads a message's fields. Integers are in network byte order, and strings are null-terminated.
struct MessageReader {
    let bytes: [UInt8]
    private(set) var position = 0

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// Consumes the next `count` bytes and returns their range.
    mutating func range(_ count: Int) throws(PostgresError) -> Range<Int> {
        guard count >= 0, count <= bytes.count - position else {
            throw .malformed("a message is truncated")
        }
        defer { position += count }
        return position..<position + count
    }

    mutating func integer<Value: FixedWidthInteger>(
        _: Value.Type = Value.self
    ) throws(PostgresError) -> Value {
        let range = try range(Value.bitWidth / 8)
        var value: Value = 0
        for index in range { value = value << 8 | Value(truncatingIfNeeded: bytes[index]) }
        return value
    }

    mutating func text() throws(PostgresError) -> String {
        guard let end = bytes[position...].firstIndex(of: 0) else {
            throw .malformed("a string has no terminating NUL byte")
        }
        defer { position = end + 1 }
        return String(decoding: bytes[position..<end], as: UTF8.self)
    }

    /// Consumes and returns the remaining bytes.
    mutating func rest() -> [UInt8] {
        defer { position = bytes.count }
        return Array(bytes[position...])
    }
}

extension [UInt8] {
    mutating func append(integer value: some FixedWidthInteger) {
        for shift in stride(from: value.bitWidth - 8, through: 0, by: -8) {
            append(UInt8(truncatingIfNeeded: value >> shift))
        }
    }

    mutating func append(text: String) {
        self += text.utf8
        append(0)
    }
}
