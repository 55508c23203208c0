import KafkaText

/// Builds a schema from scratch or from a copy of another schema.
public struct SchemaBuilder: Sendable {
    public let type: SchemaType
    public var isOptional = false
    public var name: String?
    public var version: Int32?
    public var doc: String?
    /// The parameters, in order. Names must be unique.
    public var parameters: [ConnectSchema.Parameter] = []
    /// The default value, or null for none.
    public var defaultValue: ConnectValue = .null
    /// A struct's fields, in order.
    public var fields: [(name: String, schema: ConnectSchema)] = []
    /// The schema of a map's keys.
    public var keySchema: ConnectSchema?
    /// The schema of a map's values or an array's elements.
    public var valueSchema: ConnectSchema?

    /// Starts a required schema with no name or default.
    public init(_ type: SchemaType) { self.type = type }

    /// Starts an array schema.
    public init(array elements: ConnectSchema) {
        self.init(.array)
        valueSchema = elements
    }

    /// Starts a map schema.
    public init(map keys: ConnectSchema, _ values: ConnectSchema) {
        self.init(.map)
        keySchema = keys
        valueSchema = values
    }

    /// Copies all properties of a schema.
    public init(_ schema: ConnectSchema) {
        self.init(basicsOf: schema)
        isOptional = schema.isOptional
        defaultValue = schema.defaultValue
        fields = schema.fields.map { ($0.name, $0.schema) }
        keySchema = schema.keySchema
        valueSchema = schema.valueSchema
    }

    /// Copies only the name, version, doc and parameters of a schema, optionally with a different
    /// type.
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

    /// Builds the schema.
    ///
    /// - Throws: `DataError` for an empty or duplicate field name, or a default value of the wrong
    ///   type.
    public func build() throws(DataError) -> ConnectSchema {
        var names = UTF8Set()
        for field in fields {
            guard !field.name.isEmpty else { throw DataError("a struct field must have a name") }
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

    /// The schema, built without validation.
    var unchecked: ConnectSchema { ConnectSchema(unchecked: self) }
}
