import KafkaText
import SchemaLanguages

/// Decodes Avro data into the Connect schema that Confluent's Avro converter would give it.
package struct AvroReader: Sendable {
    private indirect enum Node: Sendable {
        case primitive(AvroPrimitive, ConnectSchema)
        case enumeration([String], ConnectSchema)
        case fixed(Int, ConnectSchema)
        case array(Node, ConnectSchema)
        case map(Node, ConnectSchema)
        case entries(key: Node, value: Node, ConnectSchema)
        case record([Node], ConnectSchema)
        /// A union of one type and null.
        case optional(Node, nullIndex: Int)
        /// A union, read as a struct with one field per type. The null branch is nil.
        case union([Node?], ConnectSchema)
        /// Schemaless data, stored in Confluent's `Anything` record, which has one field per type.
        case anything

        var schema: ConnectSchema? {
            switch self {
            case .primitive(_, let schema), .enumeration(_, let schema), .fixed(_, let schema),
                .array(_, let schema), .map(_, let schema), .entries(_, _, let schema),
                .record(_, let schema), .union(_, let schema):
                schema
            case .optional(let node, _): node.schema
            case .anything: nil
            }
        }
    }

    private let root: Node

    /// - Parameter version: the version for a top-level schema without `connect.version`.
    /// - Throws: `DataError` for a recursive type, which Connect cannot represent, or if
    ///   `SchemaBudget` is exceeded.
    init(
        _ schema: AvroSchema, _ options: AvroOptions = AvroOptions(), version: Int32? = nil
    ) throws(DataError) {
        var builder = Builder(schema: schema, options: options, version: version)
        root = try builder.node(schema.root, isOptional: false, defaultValue: nil)
    }

    /// Creates a reader for data that carries its schema as JSON, such as a container file.
    package init(schema text: String, _ options: AvroOptions = AvroOptions()) throws(DataError) {
        try self.init(try AvroSchema(text, checks: .structure), options)
    }

    /// Decodes a block of a container file, which holds `count` consecutive values.
    package func read(block: [UInt8], count: Int) throws(DataError) -> [SchemaAndValue] {
        var input = Input(cursor: AvroCursor(block), budget: ValueBudget(byteCount: block.count))
        try input.budget.charge(count)
        var values: [SchemaAndValue] = []
        for _ in 0..<count { values.append(SchemaAndValue(root.schema, try read(root, &input))) }
        try input.cursor.expectEnd()
        return values
    }

    /// Decodes the value of a Kafka record.
    ///
    /// - Parameter start: the index of the first byte of the Avro data.
    func read(_ bytes: [UInt8], from start: Int) throws(DataError) -> SchemaAndValue {
        if case .primitive(.bytes, let schema) = root {
            let data = Array(bytes[start...])
            guard schema.logicalType == .decimal else { return .init(schema, .bytes(data)) }
            let value = ConnectDecimal(unscaled: data, scale: try schema.decimalScale)
            return SchemaAndValue(schema, .decimal(value))
        }
        var input = Input(
            cursor: AvroCursor(bytes, at: start), budget: ValueBudget(byteCount: bytes.count))
        let value = try read(root, &input)
        try input.cursor.expectEnd()
        return SchemaAndValue(root.schema, value)
    }

    // MARK: Schemas

    private struct Builder {
        let schema: AvroSchema
        private var open: Set<String> = []
        private var budget = SchemaBudget()
        private var depth = 0

        private let options: AvroOptions
        private let version: Int32?

        init(schema: AvroSchema, options: AvroOptions, version: Int32?) {
            self.schema = schema
            self.options = options
            self.version = version
        }

        /// Returns the key and value fields if the type is the record of a map's entries. Earlier
        /// versions numbered its name without marking it.
        private func entryFields(_ type: AvroType) -> [AvroField]? {
            guard case .named(let name) = type, let definition = schema.definitions[name],
                case .record(let fields, _) = definition.kind, fields.count == 2
            else { return nil }
            let isEntry =
                name.hasPrefix(AvroSchemaGenerator.namespace + ".MapEntry")
                || definition.properties[AvroParameters.internalType]?.string == "MapEntry"
            return isEntry ? fields : nil
        }

        mutating func node(
            _ type: AvroType, isOptional: Bool, defaultValue: JSONValue?
        ) throws(DataError) -> Node {
            depth += 1
            defer { depth -= 1 }
            try SchemaBudget.check(depth: depth)
            let node = try build(type, isOptional: isOptional, defaultValue: defaultValue)
            if case .optional = node { return node }
            _ = try budget.admit(node.schema ?? .string)
            return node
        }

        private mutating func build(
            _ type: AvroType, isOptional: Bool, defaultValue: JSONValue?
        ) throws(DataError) -> Node {
            func finish(_ builder: SchemaBuilder, _ properties: JSONObject) throws(DataError)
                -> ConnectSchema
            {
                try self.finish(builder, properties, isOptional, defaultValue)
            }
            switch type {
            case .primitive(let primitive, let properties):
                return .primitive(
                    primitive, try finish(Self.builder(primitive, properties), properties))
            case .array(let items, let properties):
                if let fields = entryFields(items) {
                    let key = try node(fields[0].type, isOptional: false, defaultValue: nil)
                    let value = try node(fields[1].type, isOptional: false, defaultValue: nil)
                    let builder = SchemaBuilder(
                        map: key.schema ?? .string, value.schema ?? .string)
                    return .entries(key: key, value: value, try finish(builder, properties))
                }
                let item = try node(items, isOptional: false, defaultValue: nil)
                return .array(
                    item, try finish(SchemaBuilder(array: item.schema ?? .string), properties))
            case .map(let values, let properties):
                let value = try node(values, isOptional: false, defaultValue: nil)
                return .map(
                    value,
                    try finish(SchemaBuilder(map: .string, value.schema ?? .string), properties))
            case .union(let branches): return try union(branches)
            case .named(let name):
                return try named(name, isOptional: isOptional, defaultValue: defaultValue)
            }
        }

        private mutating func union(_ branches: [AvroType]) throws(DataError) -> Node {
            let nullIndex = branches.firstIndex { $0.name == "null" }
            if branches.count == 2, let nullIndex {
                // As in Confluent's converter, the field's default is dropped, so that it cannot
                // replace a null that was written.
                let node = try node(branches[1 - nullIndex], isOptional: true, defaultValue: nil)
                return .optional(node, nullIndex: nullIndex)
            }
            var builder = SchemaBuilder(.struct)
            builder.name = AvroSchemaGenerator.union
            builder.isOptional = nullIndex != nil
            var nodes: [Node?] = []
            for (index, branch) in branches.enumerated() {
                guard index != nullIndex else {
                    nodes.append(nil)
                    continue
                }
                let node = try node(branch, isOptional: true, defaultValue: nil)
                let short = branch.name.split(separator: ".").last.map(String.init) ?? branch.name
                builder.field(
                    options.isEnhanced ? branch.name : short, node.schema ?? .optionalString)
                nodes.append(node)
            }
            return .union(nodes, try builder.build())
        }

        private mutating func named(
            _ name: String, isOptional: Bool, defaultValue: JSONValue?
        ) throws(DataError) -> Node {
            if name == AvroSchemaGenerator.namespace + ".Anything" { return .anything }
            guard let definition = schema.definitions[name] else {
                throw DataError("the Avro schema does not define the type \(name)")
            }
            let properties = definition.properties
            switch definition.kind {
            case .enumeration(let symbols, let defaultSymbol):
                var builder = SchemaBuilder(SchemaType.string)
                builder.name = name
                note(AvroParameters.enumDoc(definition.name.name), definition.doc, in: &builder)
                note(AvroParameters.enumDefault(definition.name.name), defaultSymbol, in: &builder)
                builder.parameters.append(.init(AvroParameters.enumeration, name))
                builder.parameters += symbols.map {
                    .init("\(AvroParameters.enumeration).\($0)", $0)
                }
                return .enumeration(
                    symbols, try self.finish(builder, properties, isOptional, defaultValue))
            case .fixed(let size):
                var builder = SchemaBuilder(SchemaType.bytes)
                builder.name = name
                builder.parameters = [.init(AvroParameters.fixedSize, "\(size)")]
                return .fixed(
                    size, try self.finish(builder, properties, isOptional, defaultValue))
            case .record(let fields, _):
                guard open.insert(name).inserted else {
                    throw DataError(
                        "the Avro type \(name) is recursive, which Connect schemas do not support")
                }
                defer { open.remove(name) }
                var builder = SchemaBuilder(.struct)
                builder.name = name
                // Restore an unnamed struct: drop the `ConnectDefault` name that the converter
                // generated for it.
                if name.hasPrefix(AvroSchemaGenerator.namespace + ".ConnectDefault") {
                    builder.name = nil
                }
                note(AvroParameters.recordDoc, definition.doc, in: &builder)
                var nodes: [Node] = []
                for field in fields {
                    note(AvroParameters.fieldDoc(field.name), field.doc, in: &builder)
                    let node = try node(
                        field.type, isOptional: false, defaultValue: field.defaultValue)
                    guard let schema = node.schema else {
                        throw DataError(
                            "Avro field \(field.name) holds schemaless data, which a Connect "
                                + "struct cannot contain"
                        )
                    }
                    builder.field(field.name, schema)
                    nodes.append(node)
                }
                return .record(
                    nodes, try self.finish(builder, properties, isOptional, nil))
            }
        }

        /// Preserves a detail of the Avro schema as a parameter, if `connect.meta.data` is set.
        private func note(_ name: String, _ value: String?, in builder: inout SchemaBuilder) {
            if options.keepsMetadata, let value { builder.parameters.append(.init(name, value)) }
        }

        private static func builder(
            _ primitive: AvroPrimitive, _ properties: JSONObject
        ) -> SchemaBuilder {
            switch properties["logicalType"]?.string {
            case "decimal" where primitive == .bytes:
                var builder = SchemaBuilder(
                    .decimal(scale: Int32(clamping: properties["scale"]?.integer ?? 0)))
                let precision = properties["precision"]?.integer ?? 64
                if precision != 64 {
                    builder.parameters.append(.init("connect.decimal.precision", "\(precision)"))
                }
                return builder
            case "date" where primitive == .int: return SchemaBuilder(.date)
            case "time-millis" where primitive == .int: return SchemaBuilder(.time)
            case "timestamp-millis" where primitive == .long: return SchemaBuilder(.timestamp)
            default: break
            }
            switch primitive {
            case .boolean: return SchemaBuilder(SchemaType.boolean)
            case .int:
                let type = properties["connect.type"]?.string.flatMap { SchemaType(rawValue: $0) }
                return SchemaBuilder(type ?? .int32)
            case .long: return SchemaBuilder(SchemaType.int64)
            case .float: return SchemaBuilder(SchemaType.float32)
            case .double: return SchemaBuilder(SchemaType.float64)
            case .bytes: return SchemaBuilder(SchemaType.bytes)
            case .string, .null: return SchemaBuilder(SchemaType.string)
            }
        }

        /// Builds the Connect schema, restoring its name, doc, version, parameters and default from
        /// the `connect.*` properties of the Avro schema.
        private func finish(
            _ builder: SchemaBuilder, _ properties: JSONObject, _ isOptional: Bool,
            _ defaultValue: JSONValue?
        ) throws(DataError) -> ConnectSchema {
            var builder = builder
            builder.isOptional = isOptional
            if let name = properties["connect.name"]?.string { builder.name = name }
            if options.keepsMetadata { builder.doc = properties["connect.doc"]?.string }
            if let version = properties["connect.version"]?.integer {
                builder.version = Int32(truncatingIfNeeded: version)
            } else if depth == 1, builder.version == nil {
                builder.version = version
            }
            if options.keepsMetadata, let stored = properties["connect.parameters"]?.object {
                let names = Set(stored.members.map(\.name))
                builder.parameters.removeAll { names.contains($0.name) }
                builder.parameters += stored.members.map { .init($0.name, $0.value.string ?? "") }
            }
            let plain = builder.unchecked
            let json = properties["connect.default"] ?? defaultValue
            if let json, json != .null {
                builder.defaultValue = AvroDefault.value(json, plain)
                let isOfField = properties["connect.default"] == nil && !builder.defaultValue.isNull
                note(AvroParameters.fieldDefault, isOfField ? "true" : nil, in: &builder)
            }
            return try builder.build()
        }
    }

    // MARK: Data

    private struct Input {
        var cursor: AvroCursor
        var budget: ValueBudget

        mutating func text() throws(DataError) -> String {
            String(decoding: try cursor.content(), as: UTF8.self)
        }

        /// Reads the union of a field of `Anything`, and returns whether a value follows.
        mutating func isSet() throws(DataError) -> Bool { try cursor.long() == 1 }
    }

    /// Reads the elements of an Avro array or map. They are stored in blocks that start with an
    /// element count; a count of 0 marks the end.
    private func blocks(
        _ input: inout Input, _ element: (inout Input) throws(DataError) -> Void
    ) throws(DataError) {
        while let count = try input.cursor.blockCount() {
            try input.budget.charge(count)
            for _ in 0..<count { try element(&input) }
        }
    }

    private func read(_ node: Node, _ input: inout Input) throws(DataError) -> ConnectValue {
        switch node {
        case .primitive(let primitive, let schema):
            return try Self.read(primitive, schema, &input)
        case .enumeration(let symbols, _):
            return .string(symbols[try input.cursor.symbol(of: symbols.count)])
        case .fixed(let size, _):
            let range = try input.cursor.fixed(size)
            return .bytes(Array(input.cursor.bytes[range]))
        case .array(let item, _):
            var elements: [ConnectValue] = []
            try blocks(&input) { input throws(DataError) in
                elements.append(try read(item, &input))
            }
            return .array(elements)
        case .map(let value, _):
            var map = UniqueEntries()
            try blocks(&input) { input throws(DataError) in
                let key = try input.text()
                map.set(.string(key), try read(value, &input))
            }
            return .map(ConnectMap(uniqueEntries: map.entries))
        case .entries(let key, let value, _):
            var map = UniqueEntries()
            try blocks(&input) { input throws(DataError) in
                let name = try read(key, &input)
                map.set(name, try read(value, &input))
            }
            return .map(ConnectMap(uniqueEntries: map.entries))
        case .record(let fields, let schema):
            try input.budget.charge(fields.count)
            var values: [ConnectValue] = []
            values.reserveCapacity(fields.count)
            for field in fields { values.append(try read(field, &input)) }
            return .struct(ConnectStruct(schema, values))
        case .optional(let node, let nullIndex):
            let index = try input.cursor.branch(of: 2)
            return index == nullIndex ? .null : try read(node, &input)
        case .union(let nodes, let schema):
            let index = try input.cursor.branch(of: nodes.count)
            guard let node = nodes[index] else { return .null }
            try input.budget.charge(nodes.count)
            var value = ConnectStruct(schema)
            let place = nodes[..<index].count { $0 != nil }
            value.set(place, try read(node, &input))
            return .struct(value)
        case .anything: return try readAnything(&input, depth: 1)
        }
    }

    private static func read(
        _ primitive: AvroPrimitive, _ schema: ConnectSchema?, _ input: inout Input
    ) throws(DataError) -> ConnectValue {
        switch primitive {
        case .null: return .null
        case .boolean: return .boolean(try input.cursor.byte() == 1)
        case .string: return .string(try input.text())
        case .float: return .float32(try input.cursor.float())
        case .double: return .float64(try input.cursor.double())
        case .bytes:
            let data = Array(try input.cursor.content())
            guard let schema, schema.logicalType == .decimal else { return .bytes(data) }
            return .decimal(ConnectDecimal(unscaled: data, scale: try schema.decimalScale))
        case .int, .long:
            let number = try input.cursor.long()
            let type: SchemaType = schema?.type ?? (primitive == .int ? .int32 : .int64)
            switch schema?.logicalType {
            case .date?: return .date(days: Int32(truncatingIfNeeded: number))
            case .time?, .timestamp?: return .date(Int64(number))
            default: return .integer(Int64(number), type)
            }
        }
    }

    private func readAnything(_ input: inout Input, depth: Int) throws(DataError) -> ConnectValue {
        try SchemaBudget.check(depth: depth)
        let kinds: [AvroPrimitive] = [.boolean, .bytes, .double, .float, .int, .long, .string]
        var value = ConnectValue.null
        for kind in kinds where try input.isSet() {
            value = try Self.read(kind, nil, &input)
        }
        if try input.isSet() {
            var elements: [ConnectValue] = []
            try blocks(&input) { input throws(DataError) in
                elements.append(try readAnything(&input, depth: depth + 1))
            }
            value = .array(elements)
        }
        if try input.isSet() {
            var map = UniqueEntries()
            try blocks(&input) { input throws(DataError) in
                let key = try readAnything(&input, depth: depth + 1)
                map.set(key, try readAnything(&input, depth: depth + 1))
            }
            value = .map(ConnectMap(uniqueEntries: map.entries))
        }
        return value
    }
}
