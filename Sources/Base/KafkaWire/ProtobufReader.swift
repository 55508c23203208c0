import KafkaText

/// The cursor over Protobuf's wire format, which reads untrusted bytes without allocating.
///
/// It is in this module, and not beside `AvroCursor`, because a node reads client metrics with it
/// and builds without the schema languages (ADR 74). Each method throws `DataError` with the byte
/// position if the data is truncated or malformed.
@usableFromInline package struct ProtobufReader {
    /// The highest valid field number.
    @inlinable package static var maxFieldNumber: Int { 536_870_911 }
    /// The maximum nesting depth of groups.
    package static let maxGroupDepth = 100

    /// The encoding of a field's value.
    @usableFromInline package enum WireType: UInt8 {
        case varint, fixed64, lengthDelimited, startGroup, endGroup, fixed32
    }

    /// The start of a field, or the end of a group.
    @usableFromInline package typealias Tag = (number: Int, wireType: WireType)

    /// A field's value, by wire type.
    @usableFromInline package enum Value {
        case varint(UInt64)
        case fixed64(UInt64)
        case fixed32(UInt32)
        /// The location of a length-delimited value: a string, a message or packed numbers.
        case range(Range<Int>)

        /// The bits of a number, or `nil` for a length-delimited value.
        package var integer: UInt64? {
            switch self {
            case .varint(let bits), .fixed64(let bits): bits
            case .fixed32(let bits): UInt64(bits)
            case .range: nil
            }
        }
    }

    /// The whole input, to which all ranges refer.
    @usableFromInline package let bytes: [UInt8]
    @usableFromInline var position: Int
    /// The end of the message or value that is being read.
    @usableFromInline var end: Int

    /// Creates a reader for a whole message.
    package init(_ bytes: [UInt8]) { self.init(bytes, bytes.indices) }

    /// Creates a reader for the message or packed numbers in `range`.
    @inlinable package init(_ bytes: [UInt8], _ range: Range<Int>) {
        self.bytes = bytes
        position = range.lowerBound
        end = range.upperBound
    }

    /// Whether all bytes of the current message or value have been read.
    @inlinable package var isAtEnd: Bool { position >= end }

    /// Returns an error that names the current position.
    @usableFromInline package func error(_ reason: String) -> DataError {
        DataError("invalid Protobuf data at byte \(position): \(reason)")
    }

    // MARK: Fields

    /// Returns the next field, or nil at the end. Groups, which proto3 does not have, are skipped.
    @inlinable package mutating func next() throws(DataError) -> (number: Int, value: Value)? {
        while !isAtEnd {
            let tag = try tag()
            if tag.wireType != .startGroup { return (tag.number, try value(of: tag)) }
            _ = try group(tag.number)
        }
        return nil
    }

    /// Reads a tag, and checks its field number and wire type.
    @inlinable @inline(__always) package mutating func tag() throws(DataError) -> Tag {
        let bits = try varint()
        let number = Int(bits >> 3)
        guard number > 0, number <= Self.maxFieldNumber else { throw invalidTag(bits) }
        // `WireType(rawValue:)` is not inlinable.
        switch bits & 7 {
        case 0: return (number, .varint)
        case 1: return (number, .fixed64)
        case 2: return (number, .lengthDelimited)
        case 3: return (number, .startGroup)
        case 4: return (number, .endGroup)
        case 5: return (number, .fixed32)
        default: throw invalidTag(bits)
        }
    }

    /// Reads the value that follows a tag. The value of a group is the range of its content.
    @inlinable package mutating func value(of tag: Tag) throws(DataError) -> Value {
        switch tag.wireType {
        case .varint: return .varint(try varint())
        case .fixed64: return .fixed64(try fixed64())
        case .lengthDelimited: return .range(try lengthDelimited())
        case .startGroup: return .range(try group(tag.number).content)
        case .endGroup: throw error("an end-group tag does not match the open group")
        case .fixed32: return .fixed32(try fixed32())
        }
    }

    /// Skips the rest of a group whose start tag has been read.
    ///
    /// - Returns: the range of its fields, and the number of tags that were read to find its end.
    @usableFromInline package mutating func group(_ number: Int) throws(DataError)
        -> (content: Range<Int>, tagCount: Int)
    {
        try group(number, depth: 1)
    }

    private mutating func group(_ number: Int, depth: Int) throws(DataError)
        -> (content: Range<Int>, tagCount: Int)
    {
        guard depth <= Self.maxGroupDepth else {
            throw error("groups are nested deeper than \(Self.maxGroupDepth) levels")
        }
        let start = position
        var tagCount = 0
        while !isAtEnd {
            let content = start..<position
            let tag = try tag()
            tagCount += 1
            if tag.wireType == .endGroup, tag.number == number { return (content, tagCount) }
            if tag.wireType == .startGroup {
                tagCount += try group(tag.number, depth: depth + 1).tagCount
            } else {
                _ = try value(of: tag)
            }
        }
        throw unterminatedGroup
    }

    /// The error for a message that ends within a group.
    package var unterminatedGroup: DataError { error("a group has no end") }

    // MARK: Length-delimited values

    /// Reads a length, skips that many bytes, and returns their range.
    @inlinable @inline(__always)
    package mutating func lengthDelimited() throws(DataError) -> Range<Int> {
        try take(try varint())
    }

    /// Reads a length, and limits reading to that many bytes until `leave`.
    ///
    /// - Returns: the argument for `leave`.
    @inlinable @inline(__always) package mutating func enter() throws(DataError) -> Int {
        let content = try lengthDelimited()
        let outerEnd = end
        position = content.lowerBound
        end = content.upperBound
        return outerEnd
    }

    /// Continues with the enclosing message, after the value that `enter` started has been read.
    @inlinable @inline(__always) package mutating func leave(_ outerEnd: Int) { end = outerEnd }

    /// Returns a reader for an embedded message of this one.
    package func message(_ value: Value) throws(DataError) -> ProtobufReader {
        guard case .range(let range) = value else {
            throw error("expected a length-delimited field, got a number")
        }
        return ProtobufReader(bytes, range)
    }

    /// Returns a string field of this message. Invalid UTF-8 becomes U+FFFD.
    package func string(_ value: Value) throws(DataError) -> String {
        let content = try message(value)
        return String(decoding: bytes[content.position..<content.end], as: UTF8.self)
    }

    // MARK: Numbers

    /// Reads a varint of at most 64 bits.
    @inlinable @inline(__always) package mutating func varint() throws(DataError) -> UInt64 {
        do throws(VarintError) { return try bytes.varint(at: &position, end: end) } catch {
            throw invalidVarint(error)
        }
    }

    /// Reads a little-endian number of 8 bytes.
    @inlinable @inline(__always) package mutating func fixed64() throws(DataError) -> UInt64 {
        let start = try take(8).lowerBound
        return bytes.littleEndian(at: start)
    }

    /// Reads a little-endian number of 4 bytes.
    @inlinable @inline(__always) package mutating func fixed32() throws(DataError) -> UInt32 {
        let start = try take(4).lowerBound
        return bytes.littleEndian(at: start)
    }

    /// Skips `count` bytes, and returns their range.
    @inlinable @inline(__always)
    mutating func take(_ count: UInt64) throws(DataError) -> Range<Int> {
        guard count <= UInt64(end - position) else { throw truncated(count) }
        let start = position
        position += Int(count)
        return start..<position
    }

    // MARK: Errors, which are built out of line to keep the inlined code small

    /// Returns the error for a malformed varint.
    @usableFromInline func invalidVarint(_ reason: VarintError) -> DataError {
        error(reason.rawValue)
    }

    /// Returns the error for a tag with an invalid field number or wire type.
    @usableFromInline func invalidTag(_ bits: UInt64) -> DataError {
        guard (1...Self.maxFieldNumber).contains(Int(bits >> 3)) else {
            return error("\(bits >> 3) is not a valid field number")
        }
        return error("field \(bits >> 3) has the unknown wire type \(bits & 7)")
    }

    /// Returns the error for a value of `count` bytes that extends beyond the end.
    @usableFromInline func truncated(_ count: UInt64) -> DataError {
        error("a value is truncated: expected \(count) bytes, but \(end - position) remain")
    }
}
