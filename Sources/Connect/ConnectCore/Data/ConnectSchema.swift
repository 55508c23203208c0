import KafkaText

/// The type of data that a schema describes. Raw values are Kafka's names.
public enum SchemaType: String, Sendable, CaseIterable {
    case int8, int16, int32, int64, float32, float64, boolean, string, bytes, array, map
    case `struct`

    /// Whether the type is not an array, map or struct.
    public var isPrimitive: Bool { self != .array && self != .map && self != .struct }
}

/// A field of a struct's schema.
public struct ConnectField: Sendable {
    public let name: String
    /// The zero-based position in the struct.
    public let index: Int
    public let schema: ConnectSchema
    /// The name as a quoted JSON string, precomputed to avoid per-record work.
    let quotedName: [UInt8]

    init(name: String, index: Int, schema: ConnectSchema) {
        self.name = name
        self.index = index
        self.schema = schema
        var quotedName: [UInt8] = []
        quotedName.append(quoted: name)
        self.quotedName = quotedName
    }
}

extension ConnectField: Hashable {
    public static func == (a: ConnectField, b: ConnectField) -> Bool {
        a.index == b.index && a.name.hasSameBytes(as: b.name) && a.schema == b.schema
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(UTF8Key(name))
        hasher.combine(schema)
    }
}

/// An immutable description of data, shared by all records that it describes. Create each schema
/// once, not per record: converters look up known schemas by identity first.
///
/// Use `.string`, `.optional(.string)` and the like for primitives, `ConnectSchema.struct` for
/// structs, and `SchemaBuilder` for anything else.
public final class ConnectSchema: Sendable {
    /// One name and value of `parameters`.
    public struct Parameter: Sendable, Hashable {
        public let name: String
        public let value: String

        public init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }

        public static func == (a: Parameter, b: Parameter) -> Bool {
            a.name.hasSameBytes(as: b.name) && a.value.hasSameBytes(as: b.value)
        }

        public func hash(into hasher: inout Hasher) {
            hasher.combine(UTF8Key(name))
            hasher.combine(UTF8Key(value))
        }
    }

    public let type: SchemaType
    /// Whether null is allowed.
    public let isOptional: Bool
    /// The name of the struct or logical type.
    public let name: String?
    public let version: Int32?
    public let doc: String?
    /// The parameters of a logical type, such as a decimal's scale. They are ordered and have
    /// unique names.
    public let parameters: [Parameter]
    /// The default value, or null if there is none.
    public let defaultValue: ConnectValue
    /// Fields of a struct, empty for other types.
    public let fields: [ConnectField]
    /// The schema of a map's keys. Nil for other types, and for an empty map inferred from a
    /// string.
    public let keySchema: ConnectSchema?
    /// The schema of a map's values or an array's elements. Nil for other types, and for an empty
    /// collection inferred from a string.
    public let valueSchema: ConnectSchema?
    /// The logical type that `name` stands for, if it is one of Connect's own.
    public let logicalType: LogicalType?
    /// Whether any field has a default value.
    let hasFieldDefaults: Bool
    /// The cost of the default value against a record's limit on decoded values
    /// (`ConnectValue.weight`), or 0 if there is no default.
    let defaultWeight: Int
    /// The approximate size in bytes of the schema's text, excluding nested schemas.
    let ownSize: Int
    /// The approximate size in bytes of the schema's text, including each nested schema once for
    /// each use. It saturates at 2^31.
    let expandedSize: Int
    /// The schema's nesting depth; 1 for a primitive.
    let depth: Int

    /// Field indexes by name. Empty for schemas with few fields, where a linear search is faster.
    private let indexes: UTF8Dictionary<Int>
    private let precomputedHash: Int

    init(unchecked builder: SchemaBuilder) {
        type = builder.type
        isOptional = builder.isOptional
        name = builder.name
        version = builder.version
        doc = builder.doc
        parameters = builder.parameters
        defaultValue = builder.defaultValue
        keySchema = builder.keySchema
        valueSchema = builder.valueSchema
        logicalType = builder.name.flatMap(LogicalType.init(rawValue:))
        fields = builder.fields.enumerated().map { index, field in
            ConnectField(name: field.name, index: index, schema: field.schema)
        }
        hasFieldDefaults = fields.contains { !$0.schema.defaultValue.isNull }
        defaultWeight = defaultValue.isNull ? 0 : defaultValue.weight
        ownSize = builder.textSize + 8 * defaultWeight
        let nested =
            fields.map(\.schema) + [builder.keySchema, builder.valueSchema].compactMap { $0 }
        expandedSize = min(nested.reduce(ownSize) { $0 + $1.expandedSize }, 1 << 31)
        depth = 1 + nested.reduce(0) { max($0, $1.depth) }
        indexes =
            fields.count <= 8
            ? [:]
            : UTF8Dictionary(fields.reversed().map { ($0.name, $0.index) })
        var hasher = Hasher()
        hasher.combine(type)
        hasher.combine(isOptional)
        hasher.combine(name)
        hasher.combine(version)
        hasher.combine(keySchema)
        hasher.combine(valueSchema)
        hasher.combine(fields)
        precomputedHash = hasher.finalize()
    }

    /// Returns the struct field with this name, if any.
    public func field(_ name: String) -> ConnectField? {
        if !indexes.isEmpty { return indexes[name].map { fields[$0] } }
        return fields.first { $0.name.hasSameBytes(as: name) }
    }

    /// Returns the value of a parameter, if it is set.
    public func parameter(_ name: String) -> String? {
        parameters.first { $0.name.hasSameBytes(as: name) }?.value
    }
}

extension ConnectSchema: Hashable {
    public static func == (a: ConnectSchema, b: ConnectSchema) -> Bool {
        if a === b { return true }
        return a.precomputedHash == b.precomputedHash && a.type == b.type
            && a.isOptional == b.isOptional
            && a.name.map(UTF8Key.init(_:)) == b.name.map(UTF8Key.init(_:))
            && a.version == b.version
            && a.doc.map(UTF8Key.init(_:)) == b.doc.map(UTF8Key.init(_:))
            && a.defaultValue == b.defaultValue && a.fields == b.fields
            && a.keySchema == b.keySchema && a.valueSchema == b.valueSchema
            && Set(a.parameters) == Set(b.parameters)
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(precomputedHash) }
}

extension ConnectSchema: CustomStringConvertible {
    /// The type and name, for error messages.
    public var description: String { name.map { "\(type.rawValue) \($0)" } ?? type.rawValue }
}

extension ConnectSchema {
    public static let int8 = SchemaBuilder(.int8).unchecked
    public static let int16 = SchemaBuilder(.int16).unchecked
    public static let int32 = SchemaBuilder(.int32).unchecked
    public static let int64 = SchemaBuilder(.int64).unchecked
    public static let float32 = SchemaBuilder(.float32).unchecked
    public static let float64 = SchemaBuilder(.float64).unchecked
    public static let boolean = SchemaBuilder(.boolean).unchecked
    public static let string = SchemaBuilder(.string).unchecked
    public static let bytes = SchemaBuilder(.bytes).unchecked
    public static let optionalInt8 = optional(int8)
    public static let optionalInt16 = optional(int16)
    public static let optionalInt32 = optional(int32)
    public static let optionalInt64 = optional(int64)
    public static let optionalFloat32 = optional(float32)
    public static let optionalFloat64 = optional(float64)
    public static let optionalBoolean = optional(boolean)
    public static let optionalString = optional(string)
    public static let optionalBytes = optional(bytes)

    /// Returns the optional version of a schema.
    public static func optional(_ schema: ConnectSchema) -> ConnectSchema {
        if schema.isOptional { return schema }
        var builder = SchemaBuilder(schema)
        builder.isOptional = true
        return builder.unchecked
    }

    public static func array(_ elements: ConnectSchema) -> ConnectSchema {
        SchemaBuilder(array: elements).unchecked
    }

    public static func map(_ keys: ConnectSchema, _ values: ConnectSchema) -> ConnectSchema {
        SchemaBuilder(map: keys, values).unchecked
    }

    /// Returns a struct schema with the fields in the given order. Traps on a duplicate name; use
    /// `SchemaBuilder` for names that are known only at run time.
    public static func `struct`(
        name: String? = nil, version: Int32? = nil, isOptional: Bool = false,
        _ fields: KeyValuePairs<String, ConnectSchema>
    ) -> ConnectSchema {
        var builder = SchemaBuilder(.struct)
        builder.name = name
        builder.version = version
        builder.isOptional = isOptional
        builder.fields = fields.map { (name: $0.key, schema: $0.value) }
        do throws(DataError) { return try builder.build() } catch {
            preconditionFailure(error.description)
        }
    }
}
