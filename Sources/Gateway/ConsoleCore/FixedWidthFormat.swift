import KafkaText

/// A binary format of fixed size, as written by Kafka's `LongSerializer` and its siblings.
package enum FixedWidthFormat: String, Sendable, CaseIterable {
    case int
    case long
    case double
    /// The 16 bytes of a UUID. Kafka's `UUIDSerializer` writes text instead.
    case uuid

    /// Returns the likely format of bytes that are not text: a number whose leading byte holds only
    /// the sign, or a UUID with valid version and variant bits (RFC 9562).
    package init?(guessing bytes: [UInt8]) {
        let isSmall = bytes.first == 0 || bytes.first == 0xFF
        switch bytes.count {
        case 4 where isSmall: self = .int
        case 8 where isSmall: self = .long
        case 16 where (1...8).contains(bytes[6] >> 4) && bytes[8] >> 6 == 2: self = .uuid
        default: return nil
        }
    }

    /// The size in bytes.
    package var size: Int { self == .int ? 4 : self == .uuid ? 16 : 8 }

    /// Returns the value, or nil if the size is wrong.
    package func decode(_ bytes: [UInt8]) -> JSONValue? {
        guard bytes.count == size else { return nil }
        let bits = bytes.reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        switch self {
        case .int: return .integer(Int32(truncatingIfNeeded: bits))
        case .long: return .integer(Int64(bitPattern: bits))
        case .double:
            let number = Double(bitPattern: bits)
            return number.isFinite ? .number("\(number)") : .string("\(number)")
        case .uuid: return .string(Hex.uuid(bytes))
        }
    }

    /// Returns the bytes of a number or UUID, or nil if the text is not valid.
    package func encode(_ text: String) -> [UInt8]? {
        let bits: UInt64?
        switch self {
        case .int: bits = Int32(text).map { UInt64(truncatingIfNeeded: $0) }
        case .long: bits = Int64(text).map { UInt64(bitPattern: $0) }
        case .double: bits = Double(text)?.bitPattern
        case .uuid: return (try? AvroLogicalType.uuid.underlying(.string(text)))?.avroBytes
        }
        return bits.map { bits in
            (0..<size).reversed().map { UInt8(truncatingIfNeeded: bits >> UInt64(8 * $0)) }
        }
    }
}
