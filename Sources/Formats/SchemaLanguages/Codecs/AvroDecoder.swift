import KafkaText

/// Decodes one Avro record to JSON.
struct AvroDecoder {
    private let schema: AvroSchema
    private let namesBranches: Bool
    private let budget: SchemaBudget
    private var reader: ZigZagReader
    private var elements = 0

    init(_ bytes: [UInt8], _ schema: AvroSchema, namesBranches: Bool, budget: SchemaBudget) {
        reader = ZigZagReader(bytes)
        self.schema = schema
        self.namesBranches = namesBranches
        self.budget = budget
    }

    /// Decodes all of the bytes.
    mutating func decode() throws(DataError) -> JSONValue {
        let value = try read(schema.root)
        let left = reader.bytes.count - reader.position
        guard left == 0 else { throw reader.error("\(left) unexpected bytes follow the value") }
        return value
    }

    private mutating func read(_ type: AvroType) throws(DataError) -> JSONValue {
        try budget.enter()
        defer { budget.leave() }
        switch type {
        case .primitive(let primitive, _): return try Self.read(primitive, &reader)
        case .array(let items, _):
            var values: [JSONValue] = []
            while let count = try readBlockCount() {
                for _ in 0..<count { values.append(try read(items)) }
            }
            return .array(values)
        case .map(let type, _):
            var object = JSONObject()
            while let count = try readBlockCount() {
                for _ in 0..<count {
                    let name = try reader.text()
                    object[name] = try read(type)
                }
            }
            return .object(object)
        case .union(let branches):
            let index = try reader.number()
            guard branches.indices.contains(index) else {
                throw reader.error("the union has no branch with index \(index)")
            }
            let value = try read(branches[index])
            if case .null = value { return value }
            guard namesBranches else { return value }
            try budget.allocate(SchemaBudget.valueSize + branches[index].name.utf8.count)
            return .object(JSONObject([(branches[index].name, value)]))
        case .named(let name):
            try budget.spend(name.utf8.count / 64)
            return try read(schema.definitions[name]?.kind)
        }
    }

    /// Decodes a record, enum or fixed value. Field names and symbols count toward the memory
    /// limit, because they come from the schema and the size of the data does not bound them.
    private mutating func read(_ kind: AvroDefinition.Kind?) throws(DataError) -> JSONValue {
        switch kind {
        case .record(let fields, _)?:
            var object = JSONObject()
            for field in fields {
                try budget.allocate(SchemaBudget.valueSize + field.name.utf8.count)
                object[field.name] = try read(field.type)
            }
            return .object(object)
        case .enumeration(let symbols, _)?:
            let index = try reader.number()
            guard symbols.indices.contains(index) else {
                throw reader.error("the enum has no symbol with index \(index)")
            }
            try budget.allocate(symbols[index].utf8.count)
            return .string(symbols[index])
        case .fixed(let size)?: return .string(latin1: try reader.data(size))
        case nil: return .null
        }
    }

    /// Reads the header of a block of array or map elements. Returns nil after the last block.
    private mutating func readBlockCount() throws(DataError) -> Int? {
        var count = try reader.number()
        if count == 0 { return nil }
        // A negative count is followed by the block's size in bytes.
        if count < 0 {
            _ = try reader.number()
            count = count == .min ? .max : -count
        }
        guard count <= SchemaLimits.elements - elements else {
            throw reader.error(
                "the value has more than the limit of \(SchemaLimits.elements) elements")
        }
        elements += count
        // Count the elements toward the memory limit first: an element such as `null` takes no
        // bytes, so the size of the data does not bound their number.
        try budget.allocate(count * SchemaBudget.valueSize)
        return count
    }

    private static func read(
        _ type: AvroPrimitive, _ reader: inout ZigZagReader
    ) throws(DataError) -> JSONValue {
        switch type {
        case .null: return .null
        case .boolean: return .boolean(try reader.data(1).first == 1)
        case .int, .long: return .integer(try reader.number())
        case .float:
            let bits = try reader.data(4).reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
            return ProtobufNumber.json(Float(bitPattern: bits))
        case .double:
            let bits = try reader.data(8).reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            return ProtobufNumber.json(Double(bitPattern: bits))
        case .string: return .string(try reader.text())
        case .bytes: return .string(latin1: try reader.data(try reader.number()))
        }
    }
}

extension ZigZagReader {
    fileprivate func error(_ reason: String) -> DataError {
        DataError("invalid Avro data at byte \(position): \(reason)")
    }

    fileprivate mutating func number() throws(DataError) -> Int {
        guard let number = next() else { throw error("a varint is truncated or too long") }
        return number
    }

    fileprivate mutating func data(_ count: Int) throws(DataError) -> ArraySlice<UInt8> {
        guard let data = take(count) else {
            throw error("cannot read \(count) bytes from the remaining data")
        }
        return data
    }

    fileprivate mutating func text() throws(DataError) -> String {
        let data = try data(try number())
        guard let text = String(validating: data, as: UTF8.self) else {
            throw error("a string is not valid UTF-8")
        }
        return text
    }
}

extension JSONValue {
    fileprivate static func string(latin1 data: ArraySlice<UInt8>) -> JSONValue {
        var text = ""
        for byte in data { text.unicodeScalars.append(Unicode.Scalar(byte)) }
        return .string(text)
    }
}
