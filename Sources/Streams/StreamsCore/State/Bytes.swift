extension FixedWidthInteger {
    @inlinable var bigEndianBytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(bigEndian: self)
        return bytes
    }
}

extension [UInt8] {
    /// Appends an integer in big-endian order.
    @inlinable mutating func append(bigEndian value: some FixedWidthInteger) {
        unsafe Swift.withUnsafeBytes(of: value.bigEndian) { unsafe append(contentsOf: $0) }
    }

    /// Appends an int32 length, which is -1 for `nil`, and the bytes.
    @usableFromInline mutating func append(field: [UInt8]?) {
        append(bigEndian: Int32(clamping: field?.count ?? -1))
        self += field ?? []
    }
}

extension ArraySlice<UInt8> {
    /// Removes an int32 length and that many bytes from the front, and returns those bytes.
    mutating func removeLengthPrefixedField() throws(FormatError) -> [UInt8] {
        let size = prefix(4).reduce(0) { $0 << 8 | Int($1) }
        guard size <= count - 4 else {
            throw FormatError("a field of \(size) bytes is truncated: \(count) bytes remain")
        }
        defer { self = dropFirst(4 + size) }
        return Array(dropFirst(4).prefix(size))
    }

    /// Removes and returns a field that `append(field:)` wrote.
    mutating func removeNullableField() throws(FormatError) -> [UInt8]? {
        guard starts(with: [0xFF, 0xFF, 0xFF, 0xFF]) else { return try removeLengthPrefixedField() }
        self = dropFirst(4)
        return nil
    }

    /// Removes and returns a big-endian integer from the front.
    mutating func removeInteger<Value: FixedWidthInteger>() throws(FormatError) -> Value {
        let size = Value.bitWidth / 8
        guard size <= count else {
            throw FormatError("an integer of \(size) bytes is truncated: \(count) bytes remain")
        }
        defer { self = dropFirst(size) }
        return prefix(size).reduce(0) { $0 << 8 | Value(truncatingIfNeeded: $1) }
    }
}

extension Span<UInt8> {
    func begins(with start: [UInt8]) -> Bool { extracting(first: start.count).equals(start.span) }

    func equals(_ other: Span<UInt8>) -> Bool {
        guard count == other.count else { return false }
        for index in indices where self[index] != other[index] { return false }
        return true
    }

    /// Reads a little-endian integer of up to 8 bytes.
    func littleEndianWord(at start: Int, count wanted: Int) -> UInt64 {
        guard start + 8 <= count else {
            return (0..<wanted).reduce(0) { $0 | UInt64(self[start + $1]) &<< UInt64(8 * $1) }
        }
        let word = unsafe RawSpan(_elements: self)
            .unsafeLoadUnaligned(fromByteOffset: start, as: UInt64.self)
        return UInt64(littleEndian: word) & ~(.max << UInt64(8 * wanted))
    }

    @inlinable func copy(from first: Int) -> [UInt8] {
        unsafe extracting(first...).withUnsafeBufferPointer { unsafe Array($0) }
    }
}
