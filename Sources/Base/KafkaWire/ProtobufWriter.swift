/// Writes the fields of a protobuf message, one after the other.
public struct ProtobufWriter {
    /// The encoded bytes of the fields written so far.
    public private(set) var bytes: [UInt8] = []

    public init() {}

    /// Writes an integer, boolean or enum field.
    public mutating func varint(_ field: Int, _ value: UInt64) {
        tag(field, wireType: 0)
        append(varint: value)
    }

    /// Writes an eight-byte field: a `fixed64`, or the bits of a `double`.
    public mutating func fixed64(_ field: Int, _ value: UInt64) {
        tag(field, wireType: 1)
        append(fixed64: value)
    }

    /// Writes a string field.
    public mutating func string(_ field: Int, _ text: String) {
        tag(field, wireType: 2)
        append(varint: UInt64(text.utf8.count))
        bytes.append(contentsOf: text.utf8)
    }

    /// Writes a four-byte field: a `fixed32`, or the bits of a `float`.
    public mutating func fixed32(_ field: Int, _ value: UInt32) {
        tag(field, wireType: 5)
        append(fixed32: value)
    }

    /// Writes a bytes field.
    public mutating func data(_ field: Int, _ data: [UInt8]) {
        tag(field, wireType: 2)
        append(varint: UInt64(data.count))
        bytes += data
    }

    /// Writes an embedded message field.
    public mutating func message(_ field: Int, _ message: ProtobufWriter) {
        data(field, message.bytes)
    }

    /// Adds the fields of another message to this one.
    public mutating func append(_ other: ProtobufWriter) { bytes.append(contentsOf: other.bytes) }

    // MARK: Untagged numbers for packed fields

    public mutating func append(fixed64 value: UInt64) {
        for shift in stride(from: 0, to: 64, by: 8) {
            bytes.append(UInt8(truncatingIfNeeded: value >> UInt64(shift)))
        }
    }

    public mutating func append(fixed32 value: UInt32) {
        for shift in stride(from: 0, to: 32, by: 8) {
            bytes.append(UInt8(truncatingIfNeeded: value >> UInt32(shift)))
        }
    }

    private mutating func tag(_ field: Int, wireType: Int) {
        append(varint: UInt64(field << 3 | wireType))
    }

    public mutating func append(varint value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(rest))
    }
}
