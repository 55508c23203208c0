import KafkaConfig
import KafkaText

/// The part of a record that a `$Key` or `$Value` transform operates on.
enum RecordPart: String, CaseIterable {
    case key = "Key"
    case value = "Value"
}

extension ConnectRecord {
    subscript(part: RecordPart) -> SchemaAndValue {
        get { part == .key ? key : value }
        set {
            if part == .key { key = newValue } else { value = newValue }
        }
    }
}

/// A transform with a key variant and a value variant.
protocol PartTransformation: Transformation {
    static var keys: [PluginKey] { get }

    init(_ part: RecordPart, _ config: PluginConfig) throws(ConfigError)
}

/// The keys that many transforms share.
enum TransformKeys {
    /// `replace.null.with.default`
    static let replacesNull = TypedKey(
        "replace.null.with.default", .boolean, default: true,
        "Whether to replace a null field with the default value of its schema, if it has one.")
}

extension ConnectStruct {
    /// Returns all values, replacing nulls with defaults if `fillsDefaults` is set.
    func values(fillsDefaults: Bool) -> [ConnectValue] {
        fillsDefaults && schema.hasFieldDefaults ? schema.fields.map { value(of: $0) } : values
    }

    /// Returns a field's value, replacing null with the default if `fillsDefault` is set.
    func value(of field: ConnectField, fillsDefault: Bool) -> ConnectValue {
        fillsDefault ? value(of: field) : values[field.index]
    }
}

extension SchemaAndValue {
    /// Returns the value as a struct.
    ///
    /// - Throws: `DataError` naming the transform and the actual type.
    func requireStruct(_ transform: String) throws(DataError) -> ConnectStruct {
        guard case .struct(let value) = value else {
            throw DataError("\(transform) requires a struct, but got \(value.typeName)")
        }
        return value
    }

    /// Returns a schemaless value as a map, or throws if it has another type.
    func requireMap(_ transform: String) throws(DataError) -> ConnectMap {
        guard case .map(let value) = value else {
            throw DataError(
                "\(transform) requires a map for data without a schema, but got \(value.typeName)")
        }
        return value
    }
}

extension ConnectMap {
    /// Returns a copy of the map with `change` applied. Its entries are in Java's `HashMap` order,
    /// as Kafka's transforms would produce them.
    func changed(_ change: (inout ConnectMap) throws(DataError) -> Void) throws(DataError)
        -> ConnectMap
    {
        var map = self
        try change(&map)
        return JavaHashOrder.copied(count)(map.entries)
    }
}
