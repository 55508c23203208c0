import KafkaText
import SchemaLanguages

/// Decodes Avro's binary encoding and Protobuf's wire format to values, without allocating.
struct BinaryDecoder {
    private let input: [UInt8]
    private let shapes: Shapes
    private var position: Int
    /// The end of the input, or of the Protobuf message that is being read.
    private var end: Int
    /// The innermost field whose value could not be decoded.
    private var failedField: Int?

    /// Creates a decoder for the data that follows a prefix of `start` bytes.
    init(_ input: [UInt8], from start: Int, _ shapes: Shapes) {
        self.input = input
        self.shapes = shapes
        position = start
        end = input.count
    }

    /// Decodes the whole input.
    ///
    /// - Throws: `DataError` with the position and the field.
    mutating func decode(_ root: Shapes.Field, isAvro: Bool, into values: inout Values)
        throws(DataError) -> Value
    {
        do throws(DataError) {
            let shape = shapes[root.shape]
            guard isAvro else { return try message(shape, Value(), &values, depth: 0) }
            // Confluent's serializers write top-level bytes without their length.
            if shape.kind == .bytes, root.valueBranch < 0 { return Value(.bytes, position..<end) }
            let value = try avro(root, &values, depth: 0)
            guard position == end else { throw DataError("bytes remain after the value") }
            return value
        } catch {
            let field = failedField.map { " in field \(shapes.names[$0].excerpt)" } ?? ""
            throw DataError(
                "invalid \(isAvro ? "Avro" : "Protobuf") data at byte \(position)\(field): \(error)"
            )
        }
    }

    @inline(__always) private mutating func varint() throws(DataError) -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while position < end {
            let byte = input[position]
            position &+= 1
            guard shift < 63 || byte < 2 else { throw DataError("a number exceeds 64 bits") }
            value |= UInt64(byte & 0x7f) &<< shift
            if byte < 0x80 { return value }
            shift &+= 7
        }
        throw DataError("the data ends within a number")
    }

    @inline(__always) private mutating func zigZag() throws(DataError) -> Int64 {
        let value = try varint()
        return Int64(bitPattern: value >> 1) ^ -Int64(value & 1)
    }

    @inline(__always) private mutating func take(_ count: Int64) throws(DataError) -> Range<Int> {
        guard count >= 0, count <= end - position else {
            throw DataError("expected \(count) bytes, but \(end - position) remain")
        }
        position += Int(count)
        return position - Int(count)..<position
    }

    /// Reads a little-endian number of 4 or 8 bytes.
    @inline(__always) private mutating func fixed(_ count: Int64) throws(DataError) -> UInt64 {
        let range = try take(count)
        if count == 8 { return input.span.word(at: range.lowerBound) }
        var value: UInt64 = 0
        for index in range.reversed() { value = value << 8 | UInt64(input[index]) }
        return value
    }

    @inline(__always) private mutating func float() throws(DataError) -> Value {
        Value(.float, real: Double(Float(bitPattern: UInt32(try fixed(4)))))
    }

    // MARK: Avro

    @inline(__always)
    private mutating func avro(_ field: Shapes.Field, _ values: inout Values, depth: Int)
        throws(DataError) -> Value
    {
        if field.valueBranch >= 0 {
            let branch = try zigZag()
            if branch >= 0, branch == field.nullBranch { return Value() }
            guard branch == field.valueBranch else { throw Self.missing("branch", branch) }
        }
        let shape = shapes[field.shape]
        switch shape.kind {
        case .any, .null: return Value()
        case .boolean:
            let byte = input[try take(1).lowerBound]
            guard byte < 2 else { throw DataError("\(byte) is not a valid boolean") }
            return Value(.boolean, Int64(byte))
        case .int, .long, .unsigned:
            let number = try zigZag()
            guard shape.kind != .int || Int32(exactly: number) != nil else {
                throw DataError("\(number) is not a valid int")
            }
            return Value(.integer, number)
        case .float: return try float()
        case .double: return Value(.double, Int64(bitPattern: try fixed(8)))
        case .string: return Value(.string, try take(try zigZag()))
        case .bytes: return Value(.bytes, try take(try zigZag()))
        case .fixed:
            return Value(.bytes, try take(Int64(shapes.fields[shape.fields.lowerBound].number)))
        case .enumeration:
            let index = try zigZag()
            guard index >= 0, index < shape.fields.count else {
                throw Self.missing("symbol", index)
            }
            return Value(.integer, index)
        case .list, .map: return try blocks(shape, &values, depth: depth)
        case .record, .union: return try record(shape, &values, depth: depth)
        }
    }

    @inline(never)
    private mutating func record(_ shape: Shape, _ values: inout Values, depth: Int)
        throws(DataError) -> Value
    {
        try Values.check(depth: depth)
        var fields = shape.fields
        if shape.kind == .union {
            let branch = try zigZag()
            guard branch >= 0, branch < fields.count else { throw Self.missing("branch", branch) }
            fields = fields.dropFirst(Int(branch)).prefix(1)
            if shapes[shapes.fields[fields.lowerBound].shape].kind == .null { return Value() }
        }
        try values.spend(shape.fields.count)
        let record = values.addRecord(shape.fields.count)
        for field in fields {
            do throws(DataError) {
                let value = try avro(shapes.fields[field], &values, depth: depth + 1)
                values[record.start + field - shape.fields.lowerBound] = value
            } catch {
                failedField = failedField ?? field
                throw error
            }
        }
        return record
    }

    @inline(never)
    private mutating func blocks(_ shape: Shape, _ values: inout Values, depth: Int)
        throws(DataError) -> Value
    {
        try Values.check(depth: depth)
        var container = Value(shape.kind == .list ? .list : .object)
        while case let count = try zigZag(), count != 0 {
            // A negative count is followed by the block's size.
            if count < 0 { _ = try zigZag() }
            // Items may take no bytes, so only the limit of values bounds their count.
            let items = Int(min(count.magnitude, UInt64(RowLimits.values)))
            try values.spend(items * shape.fields.count)
            for _ in 0..<items {
                for field in shape.fields {
                    let value = try avro(shapes.fields[field], &values, depth: depth + 1)
                    values.link(values.add(value), to: &container)
                }
            }
        }
        return container
    }

    private static func missing(_ part: String, _ index: Int64) -> DataError {
        DataError("the type has no \(part) with index \(index)")
    }

    // MARK: Protobuf

    /// Reads fields up to `end`, or up to the end of a group. They are merged into `earlier`, the
    /// message's previous occurrence.
    private mutating func message(
        _ shape: Shape, _ earlier: Value, _ values: inout Values, depth: Int, group: UInt64? = nil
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
        while position < end {
            let tag = try varint()
            if tag & 7 == 4, tag >> 3 == group { return record }
            guard tag >= 8 else { throw DataError("0 is not a valid field number") }
            guard let index = shapes.field(number: Int(tag >> 3), of: shape, guess: guess) else {
                try skip(tag, &values, depth: depth)
                continue
            }
            let field = shapes.fields[index]
            let slot = record.start + index - first
            do throws(DataError) {
                let value = try protobuf(shapes[field.shape], tag, values[slot], &values, depth)
                try values.spend(field.oneof.count)
                for other in field.oneof { values[record.start + other] = Value() }
                values[slot] = value
            } catch {
                failedField = failedField ?? index
                throw error
            }
            guess = index + 1
        }
        guard group == nil else { throw DataError("a group has no end") }
        return record
    }

    private mutating func skip(_ tag: UInt64, _ values: inout Values, depth: Int) throws(DataError)
    {
        switch tag & 7 {
        case 0: _ = try varint()
        case 1: _ = try take(8)
        case 2: _ = try take(Int64(bitPattern: try varint()))
        case 3: _ = try message(Shape(.record), Value(), &values, depth: depth + 1, group: tag >> 3)
        case 5: _ = try take(4)
        default: throw DataError("field number \(tag >> 3) has the invalid wire type \(tag & 7)")
        }
    }

    /// Limits reading to a length-delimited value. Returns the previous `end`.
    private mutating func enter() throws(DataError) -> Int {
        let range = try take(Int64(bitPattern: try varint()))
        let outer = end
        position = range.lowerBound
        end = range.upperBound
        return outer
    }

    /// Reads one occurrence of a field, and returns it combined with the earlier ones.
    private mutating func protobuf(
        _ shape: Shape, _ tag: UInt64, _ earlier: Value, _ values: inout Values, _ depth: Int
    ) throws(DataError) -> Value {
        switch (shape.kind, tag & 7) {
        case (.record, 3):
            return try message(shape, earlier, &values, depth: depth + 1, group: tag >> 3)
        case (.record, 2), (.map, 2):
            let outer = try enter()
            defer { end = outer }
            let record = try message(shape, earlier, &values, depth: depth + 1)
            guard shape.kind == .map else { return record }
            var map = earlier
            for index in record.range { values.link(index, to: &map) }
            return map
        case (.list, let wireType):
            var list = earlier
            let element = shapes[shapes.element(of: shape)]
            let isPacked = wireType == 2 && Self.wireType(of: element) != 2
            let outer = isPacked ? try enter() : end
            defer { end = outer }
            while !isPacked || position < end {
                try values.spend(1)
                let value =
                    isPacked
                    ? try number(element) : try protobuf(element, tag, Value(), &values, depth + 1)
                values.link(values.add(value), to: &list)
                if !isPacked { break }
            }
            return list
        case (.string, 2): return Value(.string, try take(Int64(bitPattern: try varint())))
        case (.bytes, 2): return Value(.bytes, try take(Int64(bitPattern: try varint())))
        case (_, Self.wireType(of: shape)): return try number(shape)
        default:
            throw DataError("expected wire type \(Self.wireType(of: shape)), got \(tag & 7)")
        }
    }

    @inline(__always) private static func wireType(of shape: Shape) -> UInt64 {
        switch shape.scalar {
        case .double, .fixed64, .sfixed64: 1
        case .string, .bytes: 2
        case .float, .fixed32, .sfixed32: 5
        default: shape.kind == .record || shape.kind == .map ? 2 : 0
        }
    }

    @inline(__always) private mutating func number(_ shape: Shape) throws(DataError) -> Value {
        let bits: Int64
        switch shape.scalar {
        case .float: return try float()
        case .double: return Value(.double, Int64(bitPattern: try fixed(8)))
        case .bool: return Value(.boolean, try varint() == 0 ? 0 : 1)
        case .sint32, .sint64: bits = try zigZag()
        case .fixed32, .sfixed32: bits = Int64(try fixed(4))
        case .fixed64, .sfixed64: bits = Int64(bitPattern: try fixed(8))
        case .uint32: bits = Int64(try varint() & 0xffff_ffff)
        default: bits = Int64(bitPattern: try varint())
        }
        // Protobuf's own parsers also cut a wider number to 32 bits.
        let isNarrow = shape.kind == .int || shape.kind == .enumeration
        if isNarrow { return Value(.integer, Int64(Int32(truncatingIfNeeded: bits))) }
        return Value(shape.kind == .unsigned && bits < 0 ? .unsigned : .integer, bits)
    }
}
