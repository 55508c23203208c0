import KafkaText
import KafkaWire
import SchemaLanguages

/// Decodes Protobuf's wire format to values, without allocating.
struct ProtobufValueDecoder {
    private var reader: ProtobufReader
    private let shapes: Shapes
    /// The innermost field whose value could not be decoded.
    private var failedField: Int?

    /// Creates a decoder for the data that follows a prefix of `start` bytes.
    init(_ input: [UInt8], from start: Int, _ shapes: Shapes) {
        reader = ProtobufReader(input, start..<input.count)
        self.shapes = shapes
    }

    /// Decodes the whole input.
    ///
    /// - Throws: `DataError` with the field and, for malformed data, the position.
    mutating func decode(_ root: Shapes.Field, into values: inout Values) throws(DataError) -> Value
    {
        do throws(DataError) {
            return try message(shapes[root.shape], Value(), &values, depth: 0)
        } catch { throw shapes.locating(error, in: failedField) }
    }

    /// Reads the fields of a message or group. They are merged into `earlier`, the message's
    /// previous occurrence.
    private mutating func message(
        _ shape: Shape, _ earlier: Value, _ values: inout Values, depth: Int, group: Int? = nil
    ) throws(DataError) -> Value {
        try Values.check(depth: depth)
        var record = earlier
        let first = shape.fields.lowerBound
        if earlier.kind != .record {
            try values.spend(shape.fields.count)
            record = values.addRecord(shape.fields.count)
            for field in shape.fields {
                values[record.start + field - first].kind = shapes.fields[field].absent
            }
        }
        var guess = first
        while !reader.isAtEnd {
            let tag = try reader.tag()
            if tag.wireType == .endGroup, tag.number == group { return record }
            guard let index = shapes.field(number: tag.number, of: shape, guess: guess) else {
                _ = try reader.value(of: tag)
                continue
            }
            let field = shapes.fields[index]
            let slot = record.start + index - first
            do throws(DataError) {
                let value = try read(shapes[field.shape], tag, values[slot], &values, depth)
                try values.spend(field.oneof.count)
                for other in field.oneof { values[record.start + other] = Value() }
                values[slot] = value
            } catch {
                failedField = failedField ?? index
                throw error
            }
            guess = index + 1
        }
        guard group == nil else { throw reader.unterminatedGroup }
        return record
    }

    /// Reads one occurrence of a field, and returns it combined with the earlier ones.
    private mutating func read(
        _ shape: Shape, _ tag: ProtobufReader.Tag, _ earlier: Value, _ values: inout Values,
        _ depth: Int
    ) throws(DataError) -> Value {
        switch (shape.kind, tag.wireType) {
        case (.record, .startGroup):
            return try message(shape, earlier, &values, depth: depth + 1, group: tag.number)
        case (.record, .lengthDelimited), (.map, .lengthDelimited):
            let outerEnd = try reader.enter()
            defer { reader.leave(outerEnd) }
            let record = try message(shape, earlier, &values, depth: depth + 1)
            guard shape.kind == .map else { return record }
            var map = earlier
            for index in record.range { values.link(index, to: &map) }
            return map
        case (.list, let wireType):
            var list = earlier
            let element = shapes[shapes.element(of: shape)]
            guard wireType == .lengthDelimited, Self.wireType(of: element) != wireType else {
                try values.spend(1)
                let value = try read(element, tag, Value(), &values, depth + 1)
                values.link(values.add(value), to: &list)
                return list
            }
            let outerEnd = try reader.enter()
            defer { reader.leave(outerEnd) }
            while !reader.isAtEnd {
                try values.spend(1)
                values.link(values.add(try number(element)), to: &list)
            }
            return list
        case (.string, .lengthDelimited): return Value(.string, try reader.lengthDelimited())
        case (.bytes, .lengthDelimited): return Value(.bytes, try reader.lengthDelimited())
        case (_, Self.wireType(of: shape)): return try number(shape)
        default:
            let expected = Self.wireType(of: shape).rawValue
            throw reader.error("expected wire type \(expected), got \(tag.wireType.rawValue)")
        }
    }

    @inline(__always) private static func wireType(of shape: Shape) -> ProtobufReader.WireType {
        switch shape.scalar {
        case .double, .fixed64, .sfixed64: .fixed64
        case .string, .bytes: .lengthDelimited
        case .float, .fixed32, .sfixed32: .fixed32
        default: shape.kind == .record || shape.kind == .map ? .lengthDelimited : .varint
        }
    }

    @inline(__always) private mutating func number(_ shape: Shape) throws(DataError) -> Value {
        let bits: Int64
        switch shape.scalar {
        case .float: return Value(.float, real: Double(Float(bitPattern: try reader.fixed32())))
        case .double: return Value(.double, Int64(bitPattern: try reader.fixed64()))
        case .bool: return Value(.boolean, try reader.varint() == 0 ? 0 : 1)
        case .sint32, .sint64: bits = Int64(zigZag: try reader.varint())
        case .fixed32, .sfixed32: bits = Int64(try reader.fixed32())
        case .fixed64, .sfixed64: bits = Int64(bitPattern: try reader.fixed64())
        case .uint32: bits = Int64(try reader.varint() & 0xffff_ffff)
        default: bits = Int64(bitPattern: try reader.varint())
        }
        // Protobuf's own parsers also cut a wider number to 32 bits.
        let isNarrow = shape.kind == .int || shape.kind == .enumeration
        if isNarrow { return Value(.integer, Int64(Int32(truncatingIfNeeded: bits))) }
        return Value(shape.kind == .unsigned && bits < 0 ? .unsigned : .integer, bits)
    }
}
