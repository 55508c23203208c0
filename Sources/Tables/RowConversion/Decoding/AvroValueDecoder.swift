import KafkaText
import SchemaLanguages

/// Decodes Avro's binary encoding to values, without allocating.
struct AvroValueDecoder {
    private var cursor: AvroCursor
    private let shapes: Shapes
    /// The innermost field whose value could not be decoded.
    private var failedField: Int?

    /// Creates a decoder for the data that follows a prefix of `start` bytes.
    init(_ input: [UInt8], from start: Int, _ shapes: Shapes) {
        cursor = AvroCursor(input, at: start)
        self.shapes = shapes
    }

    /// Decodes the whole input.
    ///
    /// - Throws: `DataError` with the field and, for malformed data, the position.
    mutating func decode(_ root: Shapes.Field, into values: inout Values) throws(DataError) -> Value
    {
        // Confluent's serializers write top-level bytes without their length.
        if shapes[root.shape].kind == .bytes, root.valueBranch < 0 {
            return Value(.bytes, cursor.rest)
        }
        do throws(DataError) {
            let value = try read(root, &values, depth: 0)
            try cursor.expectEnd()
            return value
        } catch { throw shapes.locating(error, in: failedField) }
    }

    @inline(__always)
    private mutating func read(_ field: Shapes.Field, _ values: inout Values, depth: Int)
        throws(DataError) -> Value
    {
        if field.valueBranch >= 0 {
            let branch = try cursor.long()
            if branch >= 0, branch == field.nullBranch { return Value() }
            guard branch == field.valueBranch else { throw cursor.noBranch(branch) }
        }
        let shape = shapes[field.shape]
        switch shape.kind {
        case .any, .null: return Value()
        case .boolean:
            let byte = try cursor.byte()
            guard byte < 2 else { throw cursor.error("\(byte) is not a valid boolean") }
            return Value(.boolean, Int64(byte))
        case .int, .long, .unsigned:
            let number = try cursor.long()
            guard shape.kind != .int || Int32(exactly: number) != nil else {
                throw cursor.error("\(number) is not a valid int")
            }
            return Value(.integer, Int64(number))
        case .float: return Value(.float, real: Double(try cursor.float()))
        case .double: return Value(.double, real: try cursor.double())
        case .string: return Value(.string, try cursor.lengthPrefixed())
        case .bytes: return Value(.bytes, try cursor.lengthPrefixed())
        case .fixed:
            return Value(.bytes, try cursor.fixed(shapes.fields[shape.fields.lowerBound].number))
        case .enumeration:
            return Value(.integer, Int64(try cursor.symbol(of: shape.fields.count)))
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
            fields = fields.dropFirst(try cursor.branch(of: fields.count)).prefix(1)
            if shapes[shapes.fields[fields.lowerBound].shape].kind == .null { return Value() }
        }
        try values.spend(shape.fields.count)
        let record = values.addRecord(shape.fields.count)
        for field in fields {
            do throws(DataError) {
                let value = try read(shapes.fields[field], &values, depth: depth + 1)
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
        while let count = try cursor.blockCount() {
            // Items may take no bytes, so only the limit of values bounds their count.
            let items = min(count, RowLimits.values)
            try values.spend(items * shape.fields.count)
            for _ in 0..<items {
                for field in shape.fields {
                    let value = try read(shapes.fields[field], &values, depth: depth + 1)
                    values.link(values.add(value), to: &container)
                }
            }
        }
        return container
    }
}
