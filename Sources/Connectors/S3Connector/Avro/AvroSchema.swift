import KafkaText
import MartletConnect

/// Converts a Connect schema to an Avro schema, as Confluent's converters do.
struct AvroSchema {
    private static let namespace = "io.confluent.connect.avro"
    private var defined: [String: ConnectSchema] = [:]
    private var unnamed = 0

    /// - Throws: `DataError` naming a field whose name is not valid in Avro.
    static func text(of schema: ConnectSchema) throws(DataError) -> String {
        var writer = AvroSchema()
        return try writer.value(schema).description
    }

    private mutating func value(_ schema: ConnectSchema) throws(DataError) -> JSONValue {
        let type = try type(schema)
        return schema.isOptional ? .array([.string("null"), type]) : type
    }

    private mutating func type(_ schema: ConnectSchema) throws(DataError) -> JSONValue {
        if let logical = schema.logicalType {
            switch logical {
            case .decimal:
                return .members([
                    "type": .string("bytes"), "scale": .integer(try schema.decimalScale),
                    "precision": .integer(64), "logicalType": .string("decimal"),
                ])
            case .date: return Self.logical("int", "date")
            case .time: return Self.logical("int", "time-millis")
            case .timestamp: return Self.logical("long", "timestamp-millis")
            }
        }
        switch schema.type {
        case .int8, .int16:
            return .members([
                "type": .string("int"), "connect.type": .string(schema.type.rawValue),
            ])
        case .int32: return .string("int")
        case .int64: return .string("long")
        case .float32: return .string("float")
        case .float64: return .string("double")
        case .boolean, .string, .bytes: return .string(schema.type.rawValue)
        case .array:
            return .members([
                "type": .string("array"), "items": try value(schema.valueSchema ?? .optionalString),
            ])
        case .map: return try map(schema)
        case .struct: return try record(schema)
        }
    }

    private static func logical(_ type: String, _ name: String) -> JSONValue {
        .members(["type": .string(type), "logicalType": .string(name)])
    }

    /// Converts a map. With non-string keys, it becomes an array of entries.
    private mutating func map(_ schema: ConnectSchema) throws(DataError) -> JSONValue {
        let keys = schema.keySchema ?? .string
        let values = schema.valueSchema ?? .optionalString
        if keys.type == .string, !keys.isOptional {
            return .members(["type": .string("map"), "values": try value(values)])
        }
        unnamed += 1
        let fields: [JSONValue] = [
            .members(["name": .string("key"), "type": try value(keys)]),
            .members(["name": .string("value"), "type": try value(values)]),
        ]
        let entry = JSONValue.members([
            "type": .string("record"), "name": .string("MapEntry\(unnamed)"),
            "namespace": .string(Self.namespace), "fields": .array(fields),
        ])
        return .members([
            "type": .string("array"), "items": entry, "connect.type": .string("map"),
        ])
    }

    private mutating func record(_ schema: ConnectSchema) throws(DataError) -> JSONValue {
        var name = schema.name ?? ""
        if name.isEmpty {
            unnamed += 1
            name = "\(Self.namespace).ConnectDefault\(unnamed == 1 ? "" : "\(unnamed)")"
        }
        if let known = defined[name] {
            guard known.fields == schema.fields else {
                throw DataError("there are two schemas of the name \(name)")
            }
            return .string(name)
        }
        for part in name.split(separator: ".", omittingEmptySubsequences: false) {
            try Self.check(String(part), of: "the schema \(name)")
        }
        defined[name] = schema
        var fields: [JSONValue] = []
        for field in schema.fields {
            try Self.check(field.name, of: "a field")
            fields.append(
                .members([
                    "name": .string(field.name), "type": try value(field.schema),
                    "default": field.schema.isOptional ? .null : nil,
                ]))
        }
        return .members([
            "type": .string("record"), "name": .string(name), "fields": .array(fields),
        ])
    }

    private static func check(_ name: String, of what: String) throws(DataError) {
        guard name.wholeMatch(of: /[A-Za-z_][A-Za-z0-9_]*/) != nil else {
            throw DataError("Avro has no such name for \(what): \(name)")
        }
    }
}
