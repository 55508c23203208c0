import KafkaText

/// The parts of a schema, to be set one by one or changed in those of another.
public struct SchemaBuilder: Sendable {
    public let type: SchemaType
    public var isOptional = false
    public var name: String?
    public var version: Int32?
    public var doc: String?
    /// In order, no name twice.
    public var parameters: [ConnectSchema.Parameter] = []
    /// Null for none.
    public var defaultValue: ConnectValue = .null
    /// Of a struct, in order.
    public var fields: [(name: String, schema: ConnectSchema)] = []
    /// Of a map's keys.
    public var keySchema: ConnectSchema?
    /// Of a map's values or an array's elements.
    public var valueSchema: ConnectSchema?

    /// A required value without name or default.
    public init(_ type: SchemaType) { self.type = type }

    /// An array of elements.
    public init(array elements: ConnectSchema) {
        self.init(.array)
        valueSchema = elements
    }

    /// A map.
    public init(map keys: ConnectSchema, _ values: ConnectSchema) {
        self.init(.map)
        keySchema = keys
        valueSchema = values
    }

    /// All parts of a schema.
    public init(_ schema: ConnectSchema) {
        self.init(basicsOf: schema)
        isOptional = schema.isOptional
        defaultValue = schema.defaultValue
        fields = schema.fields.map { ($0.name, $0.schema) }
        keySchema = schema.keySchema
        valueSchema = schema.valueSchema
    }

    /// Name, version, doc and parameters of a schema, for one of the same or another type.
    public init(_ type: SchemaType? = nil, basicsOf schema: ConnectSchema) {
        self.init(type ?? schema.type)
        name = schema.name
        version = schema.version
        doc = schema.doc
        parameters = schema.parameters
    }

    /// Adds a field to a struct.
    public mutating func field(_ name: String, _ schema: ConnectSchema) {
        fields.append((name, schema))
    }

    /// The schema.
    ///
    /// - Throws: `DataError` for a field without a name or with one that another has, and for a
    ///   default value of another type.
    public func build() throws(DataError) -> ConnectSchema {
        var names = UTF8Set()
        for field in fields {
            guard !field.name.isEmpty else { throw DataError("a field of a struct has no name") }
            guard names.insert(field.name).inserted else {
                throw DataError("the struct has two fields named \(field.name)")
            }
        }
        let schema = unchecked
        if !defaultValue.isNull {
            do throws(DataError) { try schema.validate(defaultValue) } catch {
                throw DataError("invalid default value: \(error)")
            }
        }
        return schema
    }

    /// The schema of parts that are known to fit.
    var unchecked: ConnectSchema { ConnectSchema(unchecked: self) }
}
