import KafkaText

/// Converts a Connect schema to an Avro schema, as Confluent's Avro converter does.
package struct AvroSchemaGenerator {
    static let namespace = "io.confluent.connect.avro"
    static let unnamed = namespace + ".ConnectDefault"
    /// The name of structs that represent a union.
    static let union = namespace + ".Union"

    /// The full names of the Avro records already defined, by Connect schema. A later use of the
    /// same struct refers to its record by name.
    private var written: [ConnectSchema: String] = [:]
    private var names: Set<String> = []
    /// The symbols of the enums and the sizes of the fixed types already defined, by full name.
    private var definitions: [String: JSONValue] = [:]
    private let options: AvroOptions

    private init(_ options: AvroOptions) { self.options = options }

    /// - Parameter schema: nil for schemaless data.
    /// - Throws: `DataError` for a name that Avro does not allow.
    package static func text(
        _ schema: ConnectSchema?, _ options: AvroOptions = AvroOptions()
    ) throws(DataError) -> String {
        guard let schema else { return anything }
        var form = AvroSchemaGenerator(options)
        return try form.type(schema, in: "").description
    }

    private mutating func type(
        _ schema: ConnectSchema, in namespace: String
    ) throws(DataError) -> JSONValue {
        let type = try required(schema, in: namespace)
        guard schema.isOptional else { return type }
        let isNullFirst = schema.defaultValue.isNull
        let branches = type.array ?? [type]
        return .array(isNullFirst ? [.string("null")] + branches : branches + [.string("null")])
    }

    private mutating func required(
        _ schema: ConnectSchema, in namespace: String
    ) throws(DataError) -> JSONValue {
        var members = JSONObject()
        switch schema.type {
        case .int8, .int16, .int32: members["type"] = .string("int")
        case .int64: members["type"] = .string("long")
        case .float32: members["type"] = .string("float")
        case .float64: members["type"] = .string("double")
        case .boolean, .string, .bytes:
            let type = try enumOrFixed(schema, in: namespace)
            if case .string? = type, let type { return type }
            members = type?.object ?? JSONObject([("type", .string(schema.type.rawValue))])
        case .array:
            members["type"] = .string("array")
            members["items"] = try type(schema.valueSchema ?? .string, in: namespace)
        case .map: members = try map(schema, in: namespace)
        case .struct:
            if schema.isAvroUnion(options) { return try union(schema, in: namespace) }
            if let known = written[ConnectSchema.required(schema)] {
                return .string(Self.relative(known, to: namespace))
            }
            members = try record(schema, in: namespace)
        }
        if schema.logicalType == .decimal {
            members["scale"] = .integer(try schema.decimalScale)
            members["precision"] = .integer(
                schema.parameter("connect.decimal.precision").flatMap { Int($0) } ?? 64)
        }
        if options.keepsMetadata { addMetadata(of: schema, to: &members) }
        addLogicalType(of: schema, to: &members)
        return members.members.count == 1 && schema.type != .struct
            ? members["type"] ?? .null : .object(members)
    }

    private mutating func union(
        _ schema: ConnectSchema, in namespace: String
    ) throws(DataError) -> JSONValue {
        var branches: [JSONValue] = []
        for field in schema.fields { branches.append(try required(field.schema, in: namespace)) }
        return .array(branches)
    }

    private func addMetadata(of schema: ConnectSchema, to members: inout JSONObject) {
        if let doc = schema.doc { members["connect.doc"] = .string(doc) }
        if let version = schema.version { members["connect.version"] = .integer(version) }
        let parameters = schema.parameters.filter { $0.name != AvroParameters.fieldDefault }
        if !parameters.isEmpty {
            members["connect.parameters"] = .object(
                JSONObject(parameters.map { ($0.name, .string($0.value)) }))
        }
        if !schema.defaultValue.isNull, parameters.count == schema.parameters.count {
            members["connect.default"] = AvroDefault.json(schema.defaultValue, schema)
        }
        if let name = schema.name { members["connect.name"] = .string(name) }
        if schema.type == .int8 || schema.type == .int16 {
            members["connect.type"] = .string(schema.type.rawValue)
        }
    }

    private func addLogicalType(of schema: ConnectSchema, to members: inout JSONObject) {
        let logical: String? =
            switch schema.logicalType {
            case .decimal?: "decimal"
            case .date?: "date"
            case .time?: "time-millis"
            case .timestamp?: "timestamp-millis"
            case nil: nil
            }
        if let logical { members["logicalType"] = .string(logical) }
    }

    // MARK: Named types

    private static func relative(_ name: String, to namespace: String) -> String {
        let prefix = namespace + "."
        guard name.hasPrefix(prefix) else { return name }
        let rest = name.dropFirst(prefix.count)
        return rest.contains(".") ? name : String(rest)
    }

    /// Returns a name that is valid in Avro if `scrub.invalid.names` is set.
    private func scrubbed(_ name: String) -> String {
        guard options.scrubsNames, !Self.isName(name) else { return name }
        // Unlike Protobuf, Avro allows a leading underscore.
        let text = ProtobufNames.scrubbed(name)
        return name.utf8.first == UInt8(ascii: "_") ? String(text.dropFirst()) : text
    }

    /// Starts the definition of a named type. Returns its initial members, full name and namespace.
    private mutating func begin(
        _ name: String, as kind: String = "record", in namespace: String
    ) throws(DataError) -> (members: JSONObject, full: String, namespace: String) {
        let name = name.split(separator: ".", omittingEmptySubsequences: false)
            .map { scrubbed(String($0)) }.joined(separator: ".")
        var full = name
        var number = 1
        // Append a number to a generated name (an unnamed struct or a map entry) that is already in
        // use, because Avro record names must be unique.
        while full.hasPrefix(Self.namespace + "."), names.contains(full) {
            number += 1
            full = "\(name)\(number)"
        }
        let dot = full.lastIndex(of: ".")
        let own = dot.map { String(full[..<$0]) } ?? ""
        let short = dot.map { String(full[full.index(after: $0)...]) } ?? full
        for part in full.split(separator: ".", omittingEmptySubsequences: false)
        where !Self.isName(part) {
            throw DataError(
                "the schema name \(full) is not valid in Avro; set scrub.invalid.names=true, rename "
                    + "the schema with the SetSchemaMetadata transform, or set Debezium's "
                    + "schema.name.adjustment.mode=avro"
            )
        }
        guard names.insert(full).inserted else {
            throw DataError("two different types are named \(full), which Avro does not allow")
        }
        var members = JSONObject()
        members["type"] = .string(kind)
        members["name"] = .string(short)
        if own != namespace { members["namespace"] = .string(own) }
        return (members, full, own)
    }

    static func isName(_ text: some StringProtocol) -> Bool {
        guard let first = text.utf8.first, !(48...57).contains(first) else { return false }
        return text.utf8.allSatisfy {
            (48...57).contains($0) || (65...90).contains($0) || (97...122).contains($0) || $0 == 95
        }
    }

    private mutating func record(
        _ schema: ConnectSchema, in namespace: String
    ) throws(DataError) -> JSONObject {
        let name = schema.name.flatMap { $0.isEmpty ? nil : $0 } ?? Self.unnamed
        var (members, full, own) = try begin(name, in: namespace)
        written[ConnectSchema.required(schema)] = full
        if let doc = schema.parameter(AvroParameters.recordDoc) { members["doc"] = .string(doc) }
        var fields: [JSONValue] = []
        for field in schema.fields {
            let name = scrubbed(field.name)
            guard Self.isName(name) else {
                throw DataError(
                    "the name of field \(name) in \(full) is not valid in Avro; set "
                        + "scrub.invalid.names=true, or rename it with the ReplaceField transform"
                )
            }
            let doc = schema.parameter(AvroParameters.fieldDoc(field.name))
            fields.append(try self.field(name, field.schema, doc: doc, in: own))
        }
        members["fields"] = .array(fields)
        return members
    }

    private mutating func field(
        _ name: String, _ schema: ConnectSchema, doc: String? = nil, in namespace: String
    ) throws(DataError) -> JSONValue {
        var member = JSONObject()
        member["name"] = .string(name)
        member["type"] = try type(schema, in: namespace)
        if let doc { member["doc"] = .string(doc) }
        if !schema.defaultValue.isNull {
            member["default"] = AvroDefault.json(schema.defaultValue, schema)
        } else if schema.isOptional {
            member["default"] = .null
        }
        return .object(member)
    }

    /// Returns the definition of an enum or a fixed type, or its name if it is already defined.
    /// Returns nil for other schemas.
    private mutating func enumOrFixed(
        _ schema: ConnectSchema, in namespace: String
    ) throws(DataError) -> JSONValue? {
        let symbols = schema.avroSymbols(options).map { JSONValue.array($0.map { .string($0) }) }
        guard let content = symbols ?? schema.avroFixedSize.map({ JSONValue.integer($0) }),
            let name = schema.parameter(AvroParameters.enumeration) ?? schema.name
        else { return nil }
        if definitions[name] == content { return .string(Self.relative(name, to: namespace)) }
        var (members, full, _) = try begin(
            name, as: symbols == nil ? "fixed" : "enum", in: namespace)
        definitions[full] = content
        let short = members["name"]?.string ?? name
        if let doc = schema.parameter(AvroParameters.enumDoc(short)) {
            members["doc"] = .string(doc)
        }
        members[symbols == nil ? "size" : "symbols"] = content
        if let symbol = schema.parameter(AvroParameters.enumDefault(short)) {
            members["default"] = .string(symbol)
        }
        return .object(members)
    }

    /// Converts a map schema to an Avro map, or to an array of key-value records.
    private mutating func map(
        _ schema: ConnectSchema, in namespace: String
    ) throws(DataError) -> JSONObject {
        let keys = schema.keySchema ?? .string
        let values = schema.valueSchema ?? .string
        var members = JSONObject()
        if schema.isAvroMap(options) {
            members["type"] = .string("map")
            members["values"] = try type(values, in: namespace)
            return members
        }
        members["type"] = .string("array")
        var pair = SchemaBuilder(map: keys, values)
        pair.name = schema.name
        let identity = pair.unchecked
        if let known = written[identity] {
            members["items"] = .string(Self.relative(known, to: namespace))
            return members
        }
        let unnamed = Self.namespace + ".MapEntry"
        // A map's name is used only if Avro allows it and no other type has it.
        let name = schema.name.flatMap { name in
            let parts = name.split(separator: ".", omittingEmptySubsequences: false)
            return parts.allSatisfy(Self.isName) && !names.contains(name) ? name : nil
        }
        var (entry, full, own) = try begin(name ?? unnamed, in: namespace)
        written[identity] = full
        entry["fields"] = .array([
            try field("key", keys, in: own), try field("value", values, in: own),
        ])
        if full != unnamed { entry[AvroParameters.internalType] = .string("MapEntry") }
        members["items"] = .object(entry)
        return members
    }

    /// The Avro schema of schemaless data.
    static let anything: String = {
        var fields: [JSONValue] = []
        func add(_ name: String, _ type: JSONValue) {
            fields.append(
                .members([
                    "name": .string(name), "type": .array([.string("null"), type]),
                    "default": .null,
                ]))
        }
        for name in ["boolean", "bytes", "double", "float", "int", "long", "string"] {
            add(name, .string(name))
        }
        let anything = JSONValue.string("Anything")
        add("array", .members(["type": .string("array"), "items": anything]))
        let parts = ["key", "value"].map {
            JSONValue.members(["name": .string($0), "type": anything])
        }
        let entry = JSONValue.members([
            "type": .string("record"), "name": .string("MapEntry"), "fields": .array(parts),
        ])
        add("map", .members(["type": .string("array"), "items": entry]))
        return JSONValue.members([
            "type": .string("record"), "name": .string("Anything"),
            "namespace": .string(namespace), "fields": .array(fields),
        ]).description
    }()
}

extension ConnectSchema {
    /// Returns the non-optional version of a schema.
    static func required(_ schema: ConnectSchema) -> ConnectSchema {
        guard schema.isOptional else { return schema }
        var builder = SchemaBuilder(schema)
        builder.isOptional = false
        return builder.unchecked
    }
}
