import KafkaText

/// Decodes one Avro record to JSON.
struct AvroDecoder {
    private let schema: AvroSchema
    private let namesBranches: Bool
    private let budget: SchemaBudget
    private var cursor: AvroCursor
    private var elements = 0

    init(_ bytes: [UInt8], _ schema: AvroSchema, namesBranches: Bool, budget: SchemaBudget) {
        cursor = AvroCursor(bytes)
        self.schema = schema
        self.namesBranches = namesBranches
        self.budget = budget
    }

    /// Decodes all of the bytes.
    mutating func decode() throws(DataError) -> JSONValue {
        let value = try read(schema.root)
        try cursor.expectEnd()
        return value
    }

    private mutating func read(_ type: AvroType) throws(DataError) -> JSONValue {
        try budget.enter()
        defer { budget.leave() }
        switch type {
        case .primitive(let primitive, _): return try read(primitive)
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
                    let name = try string()
                    object[name] = try read(type)
                }
            }
            return .object(object)
        case .union(let branches):
            let index = try cursor.branch(of: branches.count)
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
            let index = try cursor.symbol(of: symbols.count)
            try budget.allocate(symbols[index].utf8.count)
            return .string(symbols[index])
        case .fixed(let size)?:
            let range = try cursor.fixed(size)
            return .string(latin1: cursor.bytes[range])
        case nil: return .null
        }
    }

    /// Reads the header of a block of array or map elements. Returns nil after the last block.
    private mutating func readBlockCount() throws(DataError) -> Int? {
        guard let count = try cursor.blockCount() else { return nil }
        guard count <= SchemaLimits.elements - elements else {
            throw cursor.error(
                "the value has more than the limit of \(SchemaLimits.elements) elements")
        }
        elements += count
        // Count the elements toward the memory limit first: an element such as `null` takes no
        // bytes, so the size of the data does not bound their number.
        try budget.allocate(count * SchemaBudget.valueSize)
        return count
    }

    private mutating func read(_ type: AvroPrimitive) throws(DataError) -> JSONValue {
        switch type {
        case .null: .null
        case .boolean: .boolean(try cursor.byte() == 1)
        case .int, .long: .integer(try cursor.long())
        case .float: ProtobufNumber.json(try cursor.float())
        case .double: ProtobufNumber.json(try cursor.double())
        case .string: .string(try string())
        case .bytes: .string(latin1: try cursor.content())
        }
    }

    private mutating func string() throws(DataError) -> String {
        guard let text = String(validating: try cursor.content(), as: UTF8.self) else {
            throw cursor.error("a string is not valid UTF-8")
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
