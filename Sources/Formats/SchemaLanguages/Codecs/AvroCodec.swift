import KafkaText

/// Converts between Avro binary data and JSON. Bytes are strings with one character per byte, and
/// logical types are represented by their underlying types.
package struct AvroCodec: Sendable {
    private let schema: AvroSchema
    /// Whether union values are tagged with their branch, `{"string": "a"}`, as in Avro's JSON
    /// encoding.
    private let namesBranches: Bool

    /// - Parameter namesBranches: whether output JSON tags union branches. Input may use either
    ///   form.
    package init(_ schema: AvroSchema, namesBranches: Bool = false) {
        self.schema = schema
        self.namesBranches = namesBranches
    }

    /// Encodes a value.
    ///
    /// - Throws: `DataError` that names the mismatched field or the exceeded limit.
    package func encode(
        _ value: JSONValue, budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) -> [UInt8] {
        budget.addInput(bytes: value.textLength)
        var bytes: [UInt8] = []
        try AvroEncoder(schema: schema, budget: budget).write(value, schema.root, to: &bytes)
        return bytes
    }

    /// Decodes a value.
    ///
    /// - Throws: `DataError` with the position of the invalid byte or the exceeded limit.
    package func decode(
        _ bytes: [UInt8], budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) -> JSONValue {
        budget.addInput(bytes: bytes.count)
        var decoder = AvroDecoder(bytes, schema, namesBranches: namesBranches, budget: budget)
        return try decoder.decode()
    }
}

private struct AvroEncoder {
    let schema: AvroSchema
    let budget: SchemaBudget

    func write(_ value: JSONValue, _ type: AvroType, to bytes: inout [UInt8]) throws(DataError) {
        try budget.enter()
        defer { budget.leave() }
        switch type {
        case .primitive(let primitive, _):
            // Count each value toward the memory limit: field defaults can make the output
            // arbitrarily larger than the input.
            try budget.allocate(value.size)
            try Self.write(value, primitive, to: &bytes)
        case .array(let items, _):
            guard let elements = value.array else { throw Self.typeMismatch(value, type) }
            if !elements.isEmpty { bytes.append(zigZag: Int64(elements.count)) }
            for element in elements { try write(element, items, to: &bytes) }
            bytes.append(0)
        case .map(let values, _):
            guard let object = value.object else { throw Self.typeMismatch(value, type) }
            if !object.isEmpty { bytes.append(zigZag: Int64(object.members.count)) }
            for member in object.members {
                try budget.allocate(member.name.utf8.count)
                bytes.append(text: member.name)
                try write(member.value, values, to: &bytes)
            }
            bytes.append(0)
        case .union(let branches):
            let (index, value) = try branch(of: value, branches)
            bytes.append(zigZag: Int64(index))
            try write(value, branches[index], to: &bytes)
        case .named(let name):
            try budget.spend(name.utf8.count / 64)
            guard let definition = schema.definitions[name] else {
                throw Self.typeMismatch(value, type)
            }
            try write(value, definition, to: &bytes)
        }
    }

    /// Selects the union branch for a value: the one that it names, as in `{"string": "a"}`, or
    /// else the first that accepts it. Returns the branch's index and the unwrapped value.
    private func branch(
        of value: JSONValue, _ branches: [AvroType]
    ) throws(DataError) -> (Int, JSONValue) {
        if let member = value.object?.members.first, value.object?.members.count == 1 {
            try budget.spend(branches.count * (16 + member.name.utf8.count) / 256)
            if let index = branches.firstIndex(where: { $0.name.hasSameBytes(as: member.name) }) {
                return (index, member.value)
            }
        }
        let matcher = AvroValueMatcher(definitions: schema.definitions, budget: budget)
        for (index, branch) in branches.enumerated() where try matcher.accepts(value, as: branch) {
            return (index, value)
        }
        throw DataError(
            "\(value) matches no branch of the union: "
                + "\(branches.map(\.name).joined(separator: ", "))")
    }

    private func write(
        _ value: JSONValue, _ definition: AvroDefinition, to bytes: inout [UInt8]
    ) throws(DataError) {
        switch definition.kind {
        case .enumeration(let symbols, _):
            try budget.spend(on: value)
            guard let index = value.string.flatMap({ definition.indexes[$0] }) else {
                throw DataError(
                    "\(value) is not one of the enum's symbols: \(symbols.joined(separator: ", "))")
            }
            bytes.append(zigZag: Int64(index))
        case .fixed(let size):
            try budget.allocate(value.size)
            guard let data = value.latin1, data.count == size else {
                throw DataError(
                    "fixed \(definition.name.full) requires a string of \(size) characters, one "
                        + "for each byte")
            }
            bytes += data
        case .record(let fields, _):
            guard let object = value.object else {
                throw DataError(
                    "record \(definition.name.full) requires an object, got \(value.kind)")
            }
            if let member = object.members.first(where: { definition.indexes[$0.name] == nil }) {
                throw DataError("record \(definition.name.full) has no field \(member.name)")
            }
            for field in fields {
                try budget.spend(field.name.utf8.count / 32)
                guard let value = object[field.name] ?? field.defaultValue else {
                    throw DataError(
                        "field \(field.name) of \(definition.name.full) is missing and has no "
                            + "default")
                }
                do throws(DataError) { try write(value, field.type, to: &bytes) } catch {
                    throw budget.locating(error, at: "field \(field.name.abbreviated)")
                }
            }
        }
    }

    private static func typeMismatch(_ value: JSONValue, _ type: AvroType) -> DataError {
        DataError("\(value) is not a valid \(type.name)")
    }

    private static func write(
        _ value: JSONValue, _ type: AvroPrimitive, to bytes: inout [UInt8]
    ) throws(DataError) {
        switch (type, value) {
        case (.null, .null): return
        case (.boolean, .boolean(let flag)): return bytes.append(flag ? 1 : 0)
        case (.string, .string(let text)): return bytes.append(text: text)
        case (.bytes, _):
            guard let data = value.latin1 else { break }
            bytes.append(zigZag: Int64(data.count))
            bytes += data
            return
        case (.int, .number(let text)):
            if let number = Int32(text) { return bytes.append(zigZag: Int64(number)) }
        case (.long, .number(let text)):
            if let number = Int64(text) { return bytes.append(zigZag: number) }
        case (.float, .number(let text)):
            // Parse directly as a float: going through a double would round twice.
            if let number = Float(text) { return bytes.append(bits: number.bitPattern) }
        case (.float, _):
            if let number = value.anyDouble { return bytes.append(bits: Float(number).bitPattern) }
        case (.double, _):
            if let number = value.anyDouble { return bytes.append(bits: number.bitPattern) }
        default: break
        }
        throw DataError("\(value) is not a valid \(type.rawValue)")
    }

}

extension [UInt8] {
    fileprivate mutating func append(text: String) {
        append(zigZag: Int64(text.utf8.count))
        self += text.utf8
    }

    /// Appends the bits in little-endian order.
    fileprivate mutating func append(bits: some FixedWidthInteger) {
        for shift in stride(from: 0, to: bits.bitWidth, by: 8) {
            append(UInt8(truncatingIfNeeded: bits >> shift))
        }
    }
}

extension JSONValue {
    /// The bytes of a string that has one character per byte.
    fileprivate var latin1: [UInt8]? {
        guard let scalars = string?.unicodeScalars, scalars.allSatisfy({ $0.value < 0x100 }) else {
            return nil
        }
        return scalars.map { UInt8($0.value) }
    }

    /// The value as a double. NaN and the infinities, which JSON lacks, are given as strings.
    fileprivate var anyDouble: Double? {
        switch self {
        case .string("NaN"): .nan
        case .string("Infinity"): .infinity
        case .string("-Infinity"): -.infinity
        default: double
        }
    }
}
