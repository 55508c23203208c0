/// A cursor over untrusted bytes. Every read is bounds-checked and throws `WireError`.
///
/// Counts and lengths are checked against the remaining bytes before anything is allocated.
public struct WireReader: ~Escapable {
    @usableFromInline let bytes: RawSpan
    /// Bytes consumed so far.
    @inlinable public var offset: Int { position }
    @usableFromInline var position: Int = 0
    /// The maximum number of elements in one array.
    public var maxArrayElements = WireLimits.arrayElements

    @_lifetime(copy bytes)
    @inlinable public init(_ bytes: RawSpan) { self.bytes = bytes }

    /// Bytes not yet consumed.
    @inlinable public var remaining: Int { bytes.byteCount - position }

    /// Consumes `count` bytes and returns their start position.
    @inlinable @inline(__always)
    public mutating func take(_ count: Int) throws(WireError) -> Int {
        guard count >= 0, count <= remaining else { throw readError(of: count) }
        let start = position
        position += count
        return start
    }
    /// Returns the error for a failed `take`. It is kept out of line because the many callers are
    /// inlined.
    @usableFromInline @inline(never) func readError(of count: Int) -> WireError {
        count < 0 ? .badLength(count) : .truncated(needed: count, remaining: remaining)
    }

    // MARK: Fixed width, big endian

    @inlinable @inline(__always)
    mutating func readInteger<T: FixedWidthInteger & BitwiseCopyable>(
        _: T.Type
    ) throws(WireError) -> T {
        let start = try take(MemoryLayout<T>.size)
        // `take` has checked the range; every bit pattern is a valid integer.
        return unsafe T(
            bigEndian: bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: start, as: T.self))
    }

    @inlinable @inline(__always) public mutating func readInt8() throws(WireError) -> Int8 {
        try readInteger(Int8.self)
    }
    @inlinable @inline(__always) public mutating func readUInt8() throws(WireError) -> UInt8 {
        try readInteger(UInt8.self)
    }
    @inlinable @inline(__always) public mutating func readInt16() throws(WireError) -> Int16 {
        try readInteger(Int16.self)
    }
    @inlinable @inline(__always) public mutating func readUInt16() throws(WireError) -> UInt16 {
        try readInteger(UInt16.self)
    }
    @inlinable @inline(__always) public mutating func readInt32() throws(WireError) -> Int32 {
        try readInteger(Int32.self)
    }
    @inlinable @inline(__always) public mutating func readUInt32() throws(WireError) -> UInt32 {
        try readInteger(UInt32.self)
    }
    @inlinable @inline(__always) public mutating func readInt64() throws(WireError) -> Int64 {
        try readInteger(Int64.self)
    }
    @inlinable @inline(__always) public mutating func readFloat64() throws(WireError) -> Double {
        Double(bitPattern: try readInteger(UInt64.self))
    }
    /// Reads a one-byte boolean. As in Kafka, any non-zero value is true.
    @inlinable @inline(__always) public mutating func readBool() throws(WireError) -> Bool {
        try readInt8() != 0
    }
    @inlinable @inline(__always) public mutating func readUUID() throws(WireError) -> KafkaUUID {
        let high = try readInteger(UInt64.self)
        return KafkaUUID(high: high, low: try readInteger(UInt64.self))
    }

    // MARK: Variable width

    /// Reads an unsigned varint of at most 5 bytes.
    @inlinable @inline(__always)
    public mutating func readUnsignedVarint() throws(WireError) -> UInt32 {
        if remaining > 0 {
            // Fast path: most lengths, counts and tags take one byte. The bounds were checked
            // above.
            let byte = unsafe bytes.unsafeLoad(
                fromUncheckedByteOffset: position, as: UInt8.self)
            if byte < 0x80 {
                position += 1
                return UInt32(byte)
            }
        }
        return try readLongVarint()
    }
    /// Reads an unsigned varint of two to five bytes.
    @usableFromInline @inline(never)
    mutating func readLongVarint() throws(WireError) -> UInt32 {
        if remaining > 1 {
            let (first, second) = unsafe (
                bytes.unsafeLoad(fromUncheckedByteOffset: position, as: UInt8.self),
                bytes.unsafeLoad(fromUncheckedByteOffset: position + 1, as: UInt8.self)
            )
            if first >= 0x80, second < 0x80 {
                position += 2
                return UInt32(first & 0x7F) | UInt32(second) << 7
            }
        }
        let value = try readUnsignedVarlong(maxBytes: 5)
        guard let result = UInt32(exactly: value) else { throw .badVarint }
        return result
    }
    /// Reads a zigzag-encoded signed integer of at most 5 bytes.
    @inlinable @inline(__always) public mutating func readVarint() throws(WireError) -> Int32 {
        let raw = try readUnsignedVarint()
        return Int32(bitPattern: raw >> 1) ^ -Int32(bitPattern: raw & 1)
    }
    /// Reads a zigzag-encoded signed integer of at most 10 bytes.
    @inlinable @inline(__always) public mutating func readVarlong() throws(WireError) -> Int64 {
        let raw: UInt64
        if remaining > 0,
            case let byte = unsafe bytes.unsafeLoad(
                fromUncheckedByteOffset: position, as: UInt8.self), byte < 0x80
        {
            position += 1
            raw = UInt64(byte)
        } else {
            raw = try readUnsignedVarlong(maxBytes: 10)
        }
        return Int64(bitPattern: raw >> 1) ^ -Int64(bitPattern: raw & 1)
    }
    @usableFromInline @inline(never)
    mutating func readUnsignedVarlong(maxBytes: Int) throws(WireError) -> UInt64 {
        var value: UInt64 = 0
        for index in 0..<maxBytes {
            let byte = try readUInt8()
            if index == 9 && byte > 1 { throw .badVarint }
            value |= UInt64(byte & 0x7F) << UInt64(7 * index)
            if byte & 0x80 == 0 { return value }
        }
        throw .badVarint
    }

    // MARK: Lengths

    /// Reads the length of a string or bytes field. Returns `nil` for null, which only nullable
    /// fields allow.
    @inlinable mutating func readLength(compact: Bool, short: Bool) throws(WireError) -> Int? {
        let length: Int
        if compact {
            length = Int(try readUnsignedVarint()) - 1
        } else {
            length = short ? Int(try readInt16()) : Int(try readInt32())
        }
        if length == -1 { return nil }
        // Reject a string of more than 32,767 bytes even in compact form, since it could not be
        // re-encoded in another version or record.
        guard length >= 0, !short || length <= Int(Int16.max) else { throw .badLength(length) }
        guard length <= remaining else { throw .truncated(needed: length, remaining: remaining) }
        return length
    }

    /// Reads an array's element count and checks it against the remaining bytes. Returns `nil` for
    /// null.
    ///
    /// `minimumElementSize` is the minimum encoded size of one element, at least 1.
    @inlinable public mutating func readArrayCount(
        compact: Bool, minimumElementSize: Int
    ) throws(WireError) -> Int? {
        let count = compact ? Int(try readUnsignedVarint()) - 1 : Int(try readInt32())
        if count == -1 { return nil }
        guard count >= 0, count <= maxArrayElements,
            count <= remaining / Swift.max(1, minimumElementSize)
        else { throw .badLength(count) }
        return count
    }

    // MARK: Strings and bytes

    @inlinable public mutating func readNullableString(compact: Bool) throws(WireError) -> String? {
        guard let length = try readLength(compact: compact, short: true) else { return nil }
        return try readUTF8(length)
    }
    @inlinable public mutating func readString(compact: Bool) throws(WireError) -> String {
        guard let length = try readLength(compact: compact, short: true) else {
            throw .badLength(-1)
        }
        return try readUTF8(length)
    }
    /// Reads `length` bytes, which must be valid UTF-8.
    public mutating func readUTF8(_ length: Int) throws(WireError) -> String {
        let start = try take(length)
        return try unsafe bytes.extracting(start..<start + length).withUnsafeBytes {
            raw throws(WireError) in
            // Several times as fast as `String(validating:as:)`.
            do throws(UTF8.ValidationError) {
                let text = unsafe raw.bindMemory(to: UInt8.self).span
                return String(copying: try UTF8Span(validating: text))
            } catch {
                throw .badUTF8
            }
        }
    }
    @inlinable public mutating func readNullableBytes(compact: Bool) throws(WireError) -> [UInt8]? {
        guard let length = try readLength(compact: compact, short: false) else { return nil }
        return try readRaw(length)
    }
    @inlinable public mutating func readBytes(compact: Bool) throws(WireError) -> [UInt8] {
        guard let length = try readLength(compact: compact, short: false) else {
            throw .badLength(-1)
        }
        return try readRaw(length)
    }
    /// Reads a copy of the next `length` bytes.
    public mutating func readRaw(_ length: Int) throws(WireError) -> [UInt8] {
        let start = try take(length)
        return unsafe bytes.extracting(start..<start + length).withUnsafeBytes {
            unsafe [UInt8]($0)
        }
    }
    /// Reads a bytes field as a range of the input, without copying. Returns `nil` for null.
    @inlinable public mutating func readBytesRange(
        compact: Bool
    ) throws(WireError) -> Range<Int>? {
        guard let length = try readLength(compact: compact, short: false) else { return nil }
        let start = try take(length)
        return start..<start + length
    }

    // MARK: Tagged fields (KIP-482)

    /// Reads the number of tagged fields, which must not exceed `WireLimits.taggedFields`.
    @inlinable public mutating func readTaggedFieldCount() throws(WireError) -> Int {
        let count = Int(try readUnsignedVarint())
        guard count <= WireLimits.taggedFields, count * 2 <= remaining else {
            throw .badTaggedFields
        }
        return count
    }
    /// Reads the tag and size of the next tagged field. Tags must be strictly increasing.
    @inlinable public mutating func readTag(after previous: Int) throws(WireError) -> (
        tag: Int, size: Int
    ) {
        let tag = Int(try readUnsignedVarint())
        guard tag > previous else { throw .badTaggedFields }
        let size = Int(try readUnsignedVarint())
        guard size <= remaining else { throw .truncated(needed: size, remaining: remaining) }
        return (tag, size)
    }
    /// Skips all tagged fields of a struct, checking only their count, order and sizes.
    @inlinable public mutating func skipTaggedFields() throws(WireError) {
        var previous = -1
        for _ in 0..<(try readTaggedFieldCount()) {
            let (tag, size) = try readTag(after: previous)
            _ = try take(size)
            previous = tag
        }
    }
    /// Throws unless every byte has been consumed.
    @inlinable public func finish() throws(WireError) {
        guard remaining == 0 else { throw .trailingBytes(remaining) }
    }
}
