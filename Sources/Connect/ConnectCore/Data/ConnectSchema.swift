import KafkaText

/// What kind of data a schema describes. Raw values are Kafka's names.
public enum SchemaType: String, Sendable, CaseIterable {
    case int8, int16, int32, int64, float32, float64, boolean, string, bytes, array, map
    case `struct`

    /// Neither array, map nor struct.
    public var isPrimitive: Bool { self != .array && self != .map && self != .struct }
}

/// A field of a struct's schema.
public struct ConnectField: Sendable {
    public let name: String
    /// Place among the fields, from 0.
    public let index: Int
    public let schema: ConnectSchema
    /// The name as it stands in JSON, made once and not for each record.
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

/// Description of data: immutable, and shared by all records that it describes. Make each schema
/// once, not for each record: converters recognise one they have seen by its identity first.
///
/// A primitive is at hand as `.string` or `.optional(.string)`, a struct is made by
/// `ConnectSchema.struct`, all else by `SchemaBuilder`.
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
    /// Null is allowed.
    public let isOptional: Bool
    /// Name of the structure or of a logical type.
    public let name: String?
    public let version: Int32?
    public let doc: String?
    /// What a logical type needs besides its name, such as a decimal's scale; in order, no name
    /// twice.
    public let parameters: [Parameter]
    /// Null where there is none.
    public let defaultValue: ConnectValue
    /// Fields of a struct, empty for other types.
    public let fields: [ConnectField]
    /// Of a map's keys. Nil for other types, and for an empty map read from text.
    public let keySchema: ConnectSchema?
    /// Of a map's values or an array's elements. Nil for other types, and for an empty collection
    /// read from text.
    public let valueSchema: ConnectSchema?
    /// The logical type that `name` stands for, if it is one of Connect's own.
    public let logicalType: LogicalType?
    /// A field has a default value.
    let hasFieldDefaults: Bool
    /// The `weight` of the default value; 0 without one.
    let defaultWeight: Int
    /// The approximate bytes of the schema's text, without nested schemas.
    let ownSize: Int
    /// The same with every nested schema, counted once for each use. It saturates at 2^31.
    let expandedSize: Int
    /// The levels of nesting; 1 for a primitive.
    let depth: Int

    /// Only for schemas of many fields; a few are faster compared one by one.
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

    /// The field of a struct by its name.
    public func field(_ name: String) -> ConnectField? {
        if !indexes.isEmpty { return indexes[name].map { fields[$0] } }
        return fields.first { $0.name.hasSameBytes(as: name) }
    }

    /// The value of a parameter.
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
    /// Type and name, as messages show them.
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

    /// The same schema with null allowed.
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

    /// A struct of fields in their order. A name that comes twice stops the program; build from
    /// unknown names with `SchemaBuilder`.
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
