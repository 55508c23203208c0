import KafkaText

extension Values {
    /// Decodes the JSON value at the reader's position.
    ///
    /// - Parameter schemaText: receives the range of the outermost object's member `schema`.
    mutating func json(_ reader: inout JSONReader, depth: Int = 0, schemaText: inout Range<Int>?)
        throws(DataError) -> Value
    {
        switch reader.peek() {
        case .quote: return try string(&reader)
        case .brace, .bracket: return try container(&reader, depth: depth, schemaText: &schemaText)
        case UInt8(ascii: "t"), UInt8(ascii: "f"):
            return Value(.boolean, try reader.boolean() ? 1 : 0)
        case UInt8(ascii: "n") where reader.null(): return Value()
        default:
            let number = try reader.number()
            if let small = number.small { return Value(.integer, small) }
            if number.isWhole { return Value(.bigInteger, number.range) }
            let bits = Int64(bitPattern: reader.double(number).bitPattern)
            return Value(.number, number.range, bits: bits)
        }
    }

    private mutating func container(
        _ reader: inout JSONReader, depth: Int, schemaText: inout Range<Int>?
    ) throws(DataError) -> Value {
        try Self.check(depth: depth)
        let isObject = reader.peek() == .brace
        var container = Value(isObject ? .object : .list)
        var isFirst = true
        try reader.open(isObject ? .brace : .bracket)
        while try reader.next(until: isObject ? .closingBrace : .closingBracket, isFirst: &isFirst)
        {
            try spend(isObject ? 2 : 1)
            var key = Value()
            if isObject {
                key = try string(&reader)
                link(add(key), to: &container)
                try reader.expect(.colon)
            }
            let start = reader.position
            let value = try json(&reader, depth: depth + 1, schemaText: &schemaText)
            link(add(value), to: &container)
            if depth == 0, key.count == 6, equals(key, "schema") {
                schemaText = start..<reader.position
            }
        }
        return container
    }

    /// Reads a string. One without escapes is not copied.
    @inline(__always) private mutating func string(_ reader: inout JSONReader) throws(DataError)
        -> Value
    {
        if reader.peek() == .quote {
            let start = reader.position + 1
            let end = reader.bytes.endOfPlainText(from: start)
            if end < reader.bytes.count, reader.bytes[end] == .quote {
                reader.position = end + 1
                return Value(.string, start..<end)
            }
        }
        return store(.string, try reader.string().utf8)
    }

    /// Returns the members of a record or object, without duplicates. Only those of a record or a
    /// map have their shape. It allocates, so it is for rare paths.
    mutating func members(of value: Value, _ shape: Shape, in shapes: Shapes) throws(DataError)
        -> [(name: String, value: Value, shape: Int)]
    {
        if value.kind == .record {
            return zip(shape.fields, value.range).map {
                (shapes.names[$0], self[$1], shapes.fields[$0].shape)
            }
        }
        markDuplicates(in: value)
        var members: [(name: String, value: Value, shape: Int)] = []
        for (position, index) in children(of: value).enumerated() where position % 2 == 0 {
            let key = self[index]
            if key.kind == .duplicate { continue }
            guard let name = key.kind == .string ? text(key) : describe(key) else {
                throw DataError("the name \(describe(key)) is not valid UTF-8")
            }
            members.append((name, self[key.next], shapes.element(of: shape)))
        }
        return members
    }

    /// Returns a value for a message, or only its kind if `hidesContent`.
    func quote(_ value: Value) -> String {
        guard hidesContent else { return describe(value) }
        return switch value.kind {
        case .null, .duplicate, .record, .object, .list: describe(value)
        case .integer, .unsigned, .bigInteger: "an integer"
        case .bytes: "a byte string"
        default: "a \(value.kind)"
        }
    }

    /// Returns the start of a value as text. Nulls, booleans and numbers are valid JSON.
    func describe(_ value: Value) -> String {
        let isBytes = [.string, .bytes, .decimal, .number, .bigInteger].contains(value.kind)
        let head = isBytes ? Array(bytes[value.range].prefix(200)) : []
        let text = String(decoding: head, as: UTF8.self)
        return switch value.kind {
        case .null, .duplicate: "null"
        case .boolean: "\(value.bits != 0)"
        case .integer: "\(value.bits)"
        case .unsigned: "\(UInt64(bitPattern: value.bits))"
        case .float where value.real.isFinite: "\(Float(value.real))"
        case .double where value.real.isFinite: "\(value.real)"
        case .float, .double: value.real.isNaN ? "NaN" : value.real < 0 ? "-Infinity" : "Infinity"
        case .number, .bigInteger: text
        case .string: text.excerpt
        case .bytes: "the bytes \(Hex.encode(head.prefix(32)))\(value.count > 32 ? "…" : "")"
        case .decimal: "the decimal \(decimalText(value)?.prefix(200) ?? "of \(value.count) bytes")"
        case .record, .object: "an object"
        case .list: "an array"
        case .date, .time, .timestamp, .timestamptz: "the \(value.kind) \(value.bits)"
        }
    }
}

extension Shapes {
    /// Returns the name of an enum's number, or its digits if it has none.
    func symbol(_ number: Int64, of shape: Shape) -> String {
        let guess = shape.fields.lowerBound + Int(number)
        return field(number: Int(number), of: shape, guess: guess).map { names[$0] } ?? "\(number)"
    }
}

extension String {
    /// The start of the string, in quotes, for a message.
    var excerpt: String {
        let head = String(String.UnicodeScalarView(unicodeScalars.prefix(100)))
        return JSONValue.string(head.utf8.count < utf8.count ? head + "…" : head).description
    }
}
