import KafkaText
import KafkaWire

extension ProtobufWriter {
    /// Writes a message between a start-group and an end-group tag.
    mutating func group(_ field: Int, _ message: ProtobufWriter) {
        append(varint: UInt64(field) << 3 | 3)
        append(message)
        append(varint: UInt64(field) << 3 | 4)
    }
}

/// The fields of a message, including the groups that `ProtobufReader` skips.
struct ProtobufFieldsWithGroups {
    private let bytes: [UInt8]
    private var rest: Range<Int>

    init(_ bytes: [UInt8], _ range: Range<Int>) {
        self.bytes = bytes
        rest = range
    }

    /// Returns the next field, or nil at the end. The value of a group is the range of its content.
    mutating func next(_ budget: SchemaBudget) throws(DataError) -> (Int, ProtobufReader.Value)? {
        guard !rest.isEmpty else { return nil }
        var reader = ProtobufReader(bytes, rest)
        let tag = try skipToken()
        guard tag & 7 == 3 else { return try reader.next() }
        let start = rest.lowerBound
        var end = start
        var depth = 1
        var last = tag
        while depth > 0 {
            try budget.spend()
            end = rest.lowerBound
            last = try skipToken()
            depth += last & 7 == 3 ? 1 : last & 7 == 4 ? -1 : 0
        }
        guard last >> 3 == tag >> 3 else {
            throw DataError("invalid Protobuf data at byte \(end): the wrong group ends")
        }
        return (Int(tag >> 3), .range(start..<end))
    }

    /// Skips a tag and its value, if it has one. Returns the tag.
    private mutating func skipToken() throws(DataError) -> UInt64 {
        let tag = try varint()
        var count: UInt64 = 0
        switch tag & 7 {
        case 0: _ = try varint()
        case 1: count = 8
        case 2: count = try varint()
        case 5: count = 4
        default: break
        }
        guard count <= rest.count else {
            throw DataError(
                "invalid Protobuf data at byte \(rest.lowerBound): a field is truncated")
        }
        rest = rest.dropFirst(Int(count))
        return tag
    }

    private mutating func varint() throws(DataError) -> UInt64 {
        var reader = ProtobufReader(bytes, rest)
        let value = try reader.varint()
        rest = rest.dropFirst(bytes[rest].prefix { $0 >= 0x80 }.count + 1)
        return value
    }
}
