import KafkaText
import KafkaWire

/// The cursor over Avro's binary encoding, which reads untrusted bytes without allocating.
///
/// Each method throws `DataError` with the byte position if the data is truncated or malformed.
/// The caller limits the number and nesting of values: a value such as `null` takes no bytes, and
/// its cost depends on what the caller builds.
@usableFromInline package struct AvroCursor {
    /// The whole input, to which all ranges refer.
    @usableFromInline package let bytes: [UInt8]
    @usableFromInline var offset: Int
    /// Whether a read failed at the end of the input, so that more bytes could complete it.
    @usableFromInline var isTruncated = false

    /// Creates a cursor at `start`, which must be at most the number of bytes.
    @inlinable package init(_ bytes: [UInt8], at start: Int = 0) {
        self.bytes = bytes
        offset = start
    }

    /// The range of the bytes that have not been read.
    @inlinable package var rest: Range<Int> { offset..<bytes.count }

    /// Returns an error that names the current position.
    @usableFromInline package func error(_ reason: String) -> DataError {
        DataError("invalid Avro data at byte \(offset): \(reason)")
    }

    /// Checks that all bytes have been read.
    @inlinable package func expectEnd() throws(DataError) {
        guard offset == bytes.count else { throw trailingBytes }
    }

    // MARK: Primitives

    /// Reads an int or a long: a zigzag varint of at most 64 bits.
    @inlinable @inline(__always) package mutating func long() throws(DataError) -> Int {
        do throws(VarintError) {
            return Int(Int64(zigZag: try bytes.varint(at: &offset, end: bytes.count)))
        } catch {
            if case .truncated = error { isTruncated = true }
            throw invalidVarint(error)
        }
    }

    /// Reads the byte of a boolean.
    @inlinable @inline(__always) package mutating func byte() throws(DataError) -> UInt8 {
        let start = try fixed(1).lowerBound
        return bytes[start]
    }

    /// Reads a float.
    @inlinable @inline(__always) package mutating func float() throws(DataError) -> Float {
        let start = try fixed(4).lowerBound
        return Float(bitPattern: bytes.littleEndian(at: start))
    }

    /// Reads a double.
    @inlinable @inline(__always) package mutating func double() throws(DataError) -> Double {
        let start = try fixed(8).lowerBound
        return Double(bitPattern: bytes.littleEndian(at: start))
    }

    /// Skips `count` bytes, and returns their range.
    @inlinable @inline(__always)
    package mutating func fixed(_ count: Int) throws(DataError) -> Range<Int> {
        guard count >= 0, count <= bytes.count - offset else {
            isTruncated = count >= 0
            throw invalidLength(count)
        }
        let start = offset
        offset += count
        return start..<offset
    }

    /// Skips bytes or a string, and returns the range of the content.
    @inlinable @inline(__always)
    package mutating func lengthPrefixed() throws(DataError) -> Range<Int> {
        try fixed(try long())
    }

    /// Reads bytes or a string, and returns the content.
    @inlinable package mutating func content() throws(DataError) -> ArraySlice<UInt8> {
        let range = try lengthPrefixed()
        return bytes[range]
    }

    // MARK: Unions, enums, arrays and maps

    /// Reads the index of a union's branch, which must be less than `count`.
    @inlinable @inline(__always)
    package mutating func branch(of count: Int) throws(DataError) -> Int {
        let index = try long()
        guard index >= 0, index < count else { throw noBranch(index) }
        return index
    }

    /// Reads the index of an enum's symbol, which must be less than `count`.
    @inlinable @inline(__always)
    package mutating func symbol(of count: Int) throws(DataError) -> Int {
        let index = try long()
        guard index >= 0, index < count else { throw noSymbol(index) }
        return index
    }

    /// Reads the header of a block of array or map elements, and returns their number. Returns nil
    /// after the last block. The size of the input does not bound the number.
    @inlinable @inline(__always) package mutating func blockCount() throws(DataError) -> Int? {
        let count = try long()
        if count >= 0 { return count == 0 ? nil : count }
        // A negative count is followed by the block's size in bytes.
        _ = try long()
        return Int(clamping: count.magnitude)
    }

    // MARK: Errors, which are built out of line to keep the inlined code small

    /// Returns the error for an index that selects no branch of a union.
    @usableFromInline package func noBranch(_ index: Int) -> DataError {
        error("the union has no branch with index \(index)")
    }

    /// Returns the error for an index that selects no symbol of an enum.
    @usableFromInline func noSymbol(_ index: Int) -> DataError {
        error("the enum has no symbol with index \(index)")
    }

    /// Returns the error for a malformed varint.
    @usableFromInline func invalidVarint(_ reason: VarintError) -> DataError {
        error(reason.rawValue)
    }

    /// Returns the error for a length that is negative or extends beyond the end.
    @usableFromInline func invalidLength(_ count: Int) -> DataError {
        guard count >= 0 else { return error("\(count) is not a valid length") }
        return error("a value is truncated: expected \(count) bytes, but \(rest.count) remain")
    }

    /// The error for bytes after the last value.
    @usableFromInline var trailingBytes: DataError {
        error("\(rest.count) bytes remain after the value")
    }
}
