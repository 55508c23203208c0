import KafkaText

/// Reads the fields of a Protobuf message from untrusted bytes.
package struct ProtobufReader {
    /// The highest valid field number.
    package static let maxFieldNumber = 536_870_911
    /// The maximum nesting depth of groups.
    private static let maxGroupDepth = 100

    /// A field's value, by wire type.
    package enum Value {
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

    package let bytes: [UInt8]
    private var position: Int
    private let end: Int

    package init(_ bytes: [UInt8]) { self.init(bytes, bytes.indices) }

    package init(_ bytes: [UInt8], _ range: Range<Int>) {
        self.bytes = bytes
        position = range.lowerBound
        end = range.upperBound
    }

    private func error(_ reason: String) -> DataError {
        DataError("invalid Protobuf data at byte \(position): \(reason)")
    }

    package var isAtEnd: Bool { position >= end }

    /// Returns the next field, or nil at the end. Groups, which proto3 does not have, are skipped.
    package mutating func next() throws(DataError) -> (number: Int, value: Value)? {
        while !isAtEnd {
            let tag = try varint()
            guard tag >> 3 > 0, tag >> 3 <= UInt64(Self.maxFieldNumber) else {
                throw error("\(tag >> 3) is not a valid field number")
            }
            let number = Int(tag >> 3)
            switch tag & 7 {
            case 0: return (number, .varint(try varint()))
            case 1: return (number, .fixed64(try fixed64()))
            case 2:
                let count = try varint()
                guard count <= UInt64(end - position) else {
                    throw error(
                        "field \(number) declares \(count) bytes, but only \(end - position) "
                            + "remain")
                }
                position += Int(count)
                return (number, .range(position - Int(count)..<position))
            case 3: try skipGroup(number)
            case 5: return (number, .fixed32(try fixed32()))
            default: throw error("field \(number) has the unknown wire type \(tag & 7)")
            }
        }
        return nil
    }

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

    private mutating func skipGroup(_ number: Int) throws(DataError) {
        var open = [number]
        while let group = open.last {
            let tag = try varint()
            switch tag & 7 {
            case 0: _ = try varint()
            case 1: _ = try fixed64()
            case 2:
                let count = try varint()
                guard count <= UInt64(end - position) else { throw error("a group is truncated") }
                position += Int(count)
            case 3:
                guard open.count < Self.maxGroupDepth else {
                    throw error("groups are nested deeper than \(Self.maxGroupDepth) levels")
                }
                open.append(Int(tag >> 3))
            case 4:
                guard tag >> 3 == UInt64(group) else {
                    throw error("an end-group tag does not match the open group")
                }
                open.removeLast()
            case 5: _ = try fixed32()
            default: throw error("unknown wire type \(tag & 7)")
            }
        }
    }

    package mutating func varint() throws(DataError) -> UInt64 {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 70, by: 7) {
            guard position < end else { throw error("a number is truncated") }
            let byte = bytes[position]
            position += 1
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return value }
        }
        throw error("a varint is longer than 10 bytes")
    }

    package mutating func fixed64() throws(DataError) -> UInt64 {
        guard end - position >= 8 else { throw error("a number is truncated") }
        defer { position += 8 }
        return (0..<8).reduce(0) { $0 | UInt64(bytes[position + $1]) << UInt64($1 * 8) }
    }

    package mutating func fixed32() throws(DataError) -> UInt32 {
        guard end - position >= 4 else { throw error("a number is truncated") }
        defer { position += 4 }
        return (0..<4).reduce(0) { $0 | UInt32(bytes[position + $1]) << UInt32($1 * 8) }
    }
}
