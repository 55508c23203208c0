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

    /// - Parameter schema: nil for schemaless data.
    /// - Throws: `DataError` for a name that Avro does not allow.
    package static func text(_ schema: ConnectSchema?) throws(DataError) -> String {
        guard let schema else { return anything }
        var form = AvroSchemaGenerator()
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
        case .int8, .int16:
            members["type"] = .string("int")
            members["connect.type"] = .string(schema.type.rawValue)
        case .int32: members["type"] = .string("int")
        case .int64: members["type"] = .string("long")
        case .float32: members["type"] = .string("float")
        case .float64: members["type"] = .string("double")
        case .boolean, .string, .bytes: members["type"] = .string(schema.type.rawValue)
        case .array:
            members["type"] = .string("array")
            members["items"] = try type(schema.valueSchema ?? .string, in: namespace)
        case .map: members = try map(schema, in: namespace)
        case .struct:
            if schema.isAvroUnion { return try union(schema, in: namespace) }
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
        addProperties(of: schema, to: &members)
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

    private func addProperties(of schema: ConnectSchema, to members: inout JSONObject) {
        if let doc = schema.doc { members["connect.doc"] = .string(doc) }
        if let version = schema.version { members["connect.version"] = .integer(version) }
        if !schema.parameters.isEmpty {
            members["connect.parameters"] = .object(
                JSONObject(schema.parameters.map { ($0.name, .string($0.value)) }))
        }
        if !schema.defaultValue.isNull {
            members["connect.default"] = AvroDefault.json(schema.defaultValue, schema)
        }
        if let name = schema.name { members["connect.name"] = .string(name) }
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

    /// Starts a record definition. Returns its initial members, full name and namespace.
    private mutating func begin(
        _ name: String, in namespace: String
    ) throws(DataError) -> (members: JSONObject, full: String, namespace: String) {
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
                "the schema name \(full) is not valid in Avro; rename the schema with the "
                    + "SetSchemaMetadata transform, or set Debezium's "
                    + "schema.name.adjustment.mode=avro"
            )
        }
        guard names.insert(full).inserted else {
            throw DataError("two different structs are named \(full), which Avro does not allow")
        }
        var members = JSONObject()
        members["type"] = .string("record")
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
        var fields: [JSONValue] = []
        for field in schema.fields {
            guard Self.isName(field.name) else {
                throw DataError(
                    "the name of field \(field.name) in \(full) is not valid in Avro; rename the "
                        + "field with the ReplaceField transform"
                )
            }
            var member = JSONObject()
            member["name"] = .string(field.name)
            member["type"] = try type(field.schema, in: own)
            if !field.schema.defaultValue.isNull {
                member["default"] = AvroDefault.json(field.schema.defaultValue, field.schema)
            } else if field.schema.isOptional {
                member["default"] = .null
            }
            fields.append(.object(member))
        }
        members["fields"] = .array(fields)
        return members
    }

    /// Converts a map schema to an Avro map if its keys are non-optional strings, and otherwise to
    /// an array of key-value records.
    private mutating func map(
        _ schema: ConnectSchema, in namespace: String
    ) throws(DataError) -> JSONObject {
        let (keys, values) = (schema.keySchema ?? .string, schema.valueSchema ?? .string)
        var members = JSONObject()
        if keys.type == .string, !keys.isOptional {
            members["type"] = .string("map")
            members["values"] = try type(values, in: namespace)
            return members
        }
        var (entry, _, own) = try begin(Self.namespace + ".MapEntry", in: namespace)
        entry["fields"] = .array([
            .members(["name": .string("key"), "type": try type(keys, in: own)]),
            .members(["name": .string("value"), "type": try type(values, in: own)]),
        ])
        members["type"] = .string("array")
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

extension ConnectSchema {
    /// Whether this struct is written as an Avro union.
    ///
    /// Avro forbids two branches of one unnamed type, which a string and an enum become in Connect.
    /// Such a union is written as a record with one optional field for each branch.
    var isAvroUnion: Bool {
        guard name == AvroSchemaGenerator.union else { return false }
        let types = fields.map(\.schema).filter { $0.type != .struct }.map { branch -> SchemaType in
            switch branch.type {
            case .int8, .int16: .int32
            case .map where branch.keySchema?.type != .string: .array
            case .map where branch.keySchema?.isOptional == true: .array
            default: branch.type
            }
        }
        return Set(types).count == types.count
    }
}

/// Converts default values to and from Avro's JSON encoding, in which bytes are a string with one
/// character per byte.
enum AvroDefault {
    static func json(_ value: ConnectValue, _ schema: ConnectSchema) -> JSONValue {
        switch value {
        case .null: .null
        case .boolean(let value): .boolean(value)
        case .int8, .int16, .int32, .int64: .integer(value.integer ?? 0)
        case .float32(let value): .number("\(value)")
        case .float64(let value): .number("\(value)")
        case .string(let value): .string(value)
        case .bytes(let value): text(value)
        case .decimal(let value): text(value.unscaled)
        case .date(let value):
            .integer((try? schema.logicalType?.number(ofDate: value)) ?? value)
        case .array(let elements):
            .array(elements.map { json($0, schema.valueSchema ?? schema) })
        case .map(let map):
            .object(
                JSONObject(
                    map.entries.map {
                        ($0.key.string ?? "", json($0.value, schema.valueSchema ?? schema))
                    }))
        case .struct(let fields):
            .object(
                JSONObject(
                    zip(fields.schema.fields, fields.values).map {
                        ($0.name, json($1, $0.schema))
                    }))
        }
    }

    private static func text(_ bytes: [UInt8]) -> JSONValue {
        var text = ""
        for byte in bytes { text.unicodeScalars.append(Unicode.Scalar(byte)) }
        return .string(text)
    }

    /// Converts an Avro default to a Connect value. Returns null for a map, a struct, or a default
    /// that does not match the schema.
    static func value(_ json: JSONValue, _ schema: ConnectSchema) -> ConnectValue {
        switch schema.logicalType {
        case .decimal?:
            guard let bytes = bytes(json), let scale = try? schema.decimalScale else {
                return .null
            }
            return .decimal(ConnectDecimal(unscaled: bytes, scale: scale))
        case .date?: return json.integer.map { .date(days: Int32(truncatingIfNeeded: $0)) } ?? .null
        case .time?, .timestamp?: return json.integer.map { .date(Int64($0)) } ?? .null
        case nil: break
        }
        let number = json.integer
        let value: ConnectValue? =
            switch schema.type {
            case .int8: number.flatMap { Int8(exactly: $0) }.map { .int8($0) }
            case .int16: number.flatMap { Int16(exactly: $0) }.map { .int16($0) }
            case .int32: number.flatMap { Int32(exactly: $0) }.map { .int32($0) }
            case .int64: number.map { .int64(Int64($0)) }
            case .float32: json.double.map { .float32(Float($0)) }
            case .float64: json.double.map { .float64($0) }
            case .boolean: json.boolean.map { .boolean($0) }
            case .string: json.string.map { .string($0) }
            case .bytes: bytes(json).map { .bytes($0) }
            case .array:
                schema.valueSchema.flatMap { items in
                    json.array.map { .array($0.map { AvroDefault.value($0, items) }) }
                }
            case .map, .struct: nil
            }
        return value ?? .null
    }

    private static func bytes(_ json: JSONValue) -> [UInt8]? {
        json.string.map { $0.unicodeScalars.map { UInt8(truncatingIfNeeded: $0.value) } }
    }
}
