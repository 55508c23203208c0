import KafkaText
import SchemaLanguages

/// Encodes Connect data with a registered Avro schema that differs from the generated one only in
/// its representation, as the schemas of earlier releases do: in properties, defaults, the order of
/// fields, optionality, the scale of decimals, or the form of enums, fixed types and maps.
///
/// No field is added or dropped, and a value that the schema cannot hold exactly is an error.
struct RegisteredAvroWriter: Sendable {
    private indirect enum Plan: Sendable {
        /// A value that `AvroWriter` encodes with this schema.
        case plain(ConnectSchema)
        case decimal(scale: Int32, precision: Int)
        case symbol([String])
        case fixed(size: Int)
        /// The index of a union's null branch, if any, and of the branch for other values.
        case union(null: Int?, value: Int, Plan)
        /// A Connect union: the index of the null branch, and the branch of each field.
        case choice(null: Int?, [(index: Int, plan: Plan)])
        case array(Plan)
        case map(key: Plan, value: Plan)
        case record([(field: ConnectField, plan: Plan)])
    }

    private let plan: Plan
    private let options: AvroOptions
    /// Whether the schema is `bytes`, whose value fills the message without a length prefix.
    private let isRaw: Bool
    /// Whether the schema can hold every value of the Connect schema.
    let isComplete: Bool

    /// Returns nil if the schemas differ in their fields or in the meaning of a type.
    init?(_ schema: ConnectSchema, as registered: AvroSchema, _ options: AvroOptions) {
        var matcher = Matcher(definitions: registered.definitions, options: options)
        guard let plan = matcher.plan(schema, registered.root) else { return nil }
        self.plan = plan
        self.options = options
        isComplete = matcher.isComplete
        isRaw = if case .primitive(.bytes, _) = registered.root { true } else { false }
    }

    /// - Throws: `DataError` naming the field whose value the schema cannot hold.
    func write(_ value: ConnectValue, to bytes: inout [UInt8]) throws(DataError) {
        let start = bytes.count
        try write(value, plan, to: &bytes)
        if isRaw, let last = bytes[start...].firstIndex(where: { $0 < 0x80 }) {
            bytes.removeSubrange(start...last)
        }
    }

    private func write(_ value: ConnectValue, _ plan: Plan, to bytes: inout [UInt8])
        throws(DataError)
    {
        switch (plan, value) {
        case (.union(let null?, _, _), .null), (.choice(let null?, _), .null):
            bytes.append(zigZag: Int64(null))
        case (_, .null): throw DataError("null is not allowed")
        case (.plain(let schema), _): try AvroWriter.write(value, schema, options, to: &bytes)
        case (.union(_, let index, let branch), _):
            bytes.append(zigZag: Int64(index))
            try write(value, branch, to: &bytes)
        case (.choice(_, let branches), .struct(let fields)):
            guard let (branch, chosen) = zip(branches, fields.values).first(where: { !$1.isNull })
            else { throw DataError("all branches of a union are null") }
            bytes.append(zigZag: Int64(branch.index))
            try write(chosen, branch.plan, to: &bytes)
        case (.decimal(let scale, let precision), .decimal(let number)):
            guard let exact = number.exactly(scale: scale), exact.digits.count <= precision else {
                throw DataError(
                    "a decimal does not fit the precision \(precision) and the scale \(scale)")
            }
            bytes.append(data: exact.unscaled)
        case (.symbol(let symbols), .string(let text)):
            guard let index = symbols.firstIndex(where: text.hasSameBytes) else {
                throw DataError("\(text) is not a symbol of the enum")
            }
            bytes.append(zigZag: Int64(index))
        case (.fixed(let size), .bytes(let data)) where data.count == size: bytes += data
        case (.array(let items), .array(let elements)):
            if !elements.isEmpty { bytes.append(zigZag: Int64(elements.count)) }
            for element in elements { try write(element, items, to: &bytes) }
            bytes.append(0)
        case (.map(let keys, let values), .map(let map)):
            if !map.isEmpty { bytes.append(zigZag: Int64(map.count)) }
            for entry in map.entries {
                try write(entry.key, keys, to: &bytes)
                try write(entry.value, values, to: &bytes)
            }
            bytes.append(0)
        case (.record(let fields), .struct(let row)) where row.values.count == fields.count:
            for (field, plan) in fields {
                let fills = !options.ignoresDefaults || !field.schema.isOptional
                do throws(DataError) {
                    try write(row.value(of: field, fillsDefault: fills), plan, to: &bytes)
                } catch { throw DataError("field \(field.name): \(error)") }
            }
        default: throw DataError("a value of type \(value.typeName) does not match its schema")
        }
    }

    /// Pairs the parts of a Connect schema with those of an Avro schema.
    private struct Matcher {
        let definitions: UTF8Dictionary<AvroDefinition>
        let options: AvroOptions
        var isComplete = true

        mutating func plan(_ schema: ConnectSchema, _ type: AvroType) -> Plan? {
            guard case .union(let branches) = type else {
                if schema.isOptional { isComplete = false }
                return required(schema, type)
            }
            let null = branches.firstIndex {
                if case .primitive(.null, _) = $0 { true } else { false }
            }
            if schema.isOptional, null == nil { isComplete = false }
            guard schema.name == AvroSchemaGenerator.union, schema.isAvroUnion(options) else {
                return branch(schema, branches).map { .union(null: null, value: $0.index, $0.plan) }
            }
            let chosen = schema.fields.compactMap { branch($0.schema, branches) }
            let isDistinct = Set(chosen.map(\.index)).count == schema.fields.count
            return isDistinct ? .choice(null: null, chosen) : nil
        }

        private mutating func branch(_ schema: ConnectSchema, _ branches: [AvroType])
            -> (index: Int, plan: Plan)?
        {
            for (index, type) in branches.enumerated() {
                if let plan = required(schema, type) { return (index, plan) }
            }
            return nil
        }

        private mutating func required(_ schema: ConnectSchema, _ type: AvroType) -> Plan? {
            let element = schema.valueSchema ?? .string
            switch (schema.type, type) {
            case (_, .primitive(let primitive, let properties)):
                return hasSameMeaning(schema, properties)
                    ? leaf(schema, primitive, properties) : nil
            case (.array, .array(let items, _)): return plan(element, items).map { .array($0) }
            case (.map, .map(let values, _)) where schema.keySchema?.type == .string:
                return plan(element, values).map { .map(key: .plain(.string), value: $0) }
            case (.map, .array(.named(let name), _)):
                guard case .record(let fields, _)? = definitions[name]?.kind,
                    fields.map(\.name) == ["key", "value"],
                    let key = plan(schema.keySchema ?? .string, fields[0].type)
                else { return nil }
                return plan(element, fields[1].type).map { .map(key: key, value: $0) }
            case (_, .named(let name)): return definitions[name].flatMap { named(schema, $0) }
            default: return nil
            }
        }

        /// Returns whether the registered type is the same semantic type, such as a time in µs.
        private func hasSameMeaning(_ schema: ConnectSchema, _ properties: JSONObject) -> Bool {
            guard let name = properties["connect.name"]?.string else {
                let logical: [String: LogicalType] = [
                    "decimal": .decimal, "date": .date, "time-millis": .time,
                    "timestamp-millis": .timestamp,
                ]
                if let declared = properties["logicalType"]?.string {
                    return logical[declared].map { $0 == schema.logicalType } ?? false
                }
                return schema.name == nil || !options.keepsMetadata && schema.logicalType == nil
            }
            return name == schema.name
        }

        private mutating func leaf(
            _ schema: ConnectSchema, _ primitive: AvroPrimitive, _ properties: JSONObject
        ) -> Plan? {
            switch (schema.type, primitive) {
            case (.bytes, .bytes) where schema.logicalType == .decimal:
                guard let scale = Int32(exactly: properties["scale"]?.integer ?? 0) else {
                    return nil
                }
                if schema.parameter("scale") != "\(scale)" { isComplete = false }
                return .decimal(scale: scale, precision: properties["precision"]?.integer ?? .max)
            case (.bytes, .bytes): return .plain(.bytes)
            case (.string, .string): return .plain(.string)
            case (.int8, .int), (.int16, .int), (.int32, .int):
                // Readers narrow the value to this type.
                let narrow = properties["connect.type"]?.string
                return narrow == nil || narrow == schema.type.rawValue
                    ? .plain(.required(schema)) : nil
            case (.int64, .long), (.float32, .float), (.float64, .double), (.boolean, .boolean):
                return .plain(.required(schema))
            default: return nil
            }
        }

        private mutating func named(_ schema: ConnectSchema, _ definition: AvroDefinition) -> Plan?
        {
            switch definition.kind {
            case .enumeration(let symbols, _):
                guard let own = schema.avroSymbols(options) else { return nil }
                if !own.allSatisfy(symbols.contains) { isComplete = false }
                return .symbol(symbols)
            case .fixed(let size): return schema.avroFixedSize == size ? .fixed(size: size) : nil
            case .record(let fields, _):
                let name = definition.name.full
                let isGenerated = name.hasPrefix(AvroSchemaGenerator.namespace + ".")
                guard schema.type == .struct, fields.count == schema.fields.count,
                    schema.name == name || schema.name == nil && isGenerated
                else { return nil }
                var plans: [(field: ConnectField, plan: Plan)] = []
                for registered in fields {
                    guard let field = schema.field(registered.name),
                        let plan = plan(field.schema, registered.type)
                    else { return nil }
                    plans.append((field, plan))
                }
                return .record(plans)
            }
        }
    }
}

extension ConnectDecimal {
    /// Returns the same number with another scale; nil if that would round it.
    fileprivate func exactly(scale: Int32) -> ConnectDecimal? {
        if scale == self.scale { return self }
        if unscaled == [0] { return ConnectDecimal(0, scale: scale) }
        let dropped = Int(self.scale) - Int(scale)
        guard dropped > 0 else { return scaled(to: scale) }
        let digits = digits
        guard digits.suffix(dropped).allSatisfy({ $0 == UInt8(ascii: "0") }) else { return nil }
        let sign = isNegative ? [UInt8(ascii: "-")] : []
        return ConnectDecimal(utf8: sign + digits.dropLast(dropped)).map {
            ConnectDecimal(unscaled: $0.unscaled, scale: scale)
        }
    }
}
