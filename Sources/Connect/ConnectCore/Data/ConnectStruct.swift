/// The field values of a struct, in the order of its schema.
public struct ConnectStruct: Sendable, Hashable {
    /// The schema. Share it between structs, since creating one per record is slow.
    public let schema: ConnectSchema
    /// One value per field, null if unset. Defaults are not substituted.
    public private(set) var values: [ConnectValue]

    /// Creates a struct whose fields are all null.
    public init(_ schema: ConnectSchema) {
        self.init(schema, Array(repeating: .null, count: schema.fields.count))
    }

    /// Creates a struct from one value per field. The values are not validated; see
    /// `ConnectSchema.validate`.
    public init(_ schema: ConnectSchema, _ values: [ConnectValue]) {
        precondition(
            schema.type == .struct && schema.fields.count == values.count,
            "a struct needs one value for each field of its schema")
        self.schema = schema
        self.values = values
    }

    /// Returns the field's value, or its default if the value is null.
    public func value(of field: ConnectField) -> ConnectValue {
        let value = values[field.index]
        return value.isNull ? field.schema.defaultValue : value
    }

    /// The named field's value, or its default if the value is null. Nil if there is no such field.
    /// Setting a nonexistent field traps.
    public subscript(name: String) -> ConnectValue? {
        get { schema.field(name).map(value(of:)) }
        set {
            guard let field = schema.field(name) else {
                preconditionFailure("\(schema) has no field \(name)")
            }
            values[field.index] = newValue ?? .null
        }
    }

    /// Sets the value of the field at a position.
    public mutating func set(_ index: Int, _ value: ConnectValue) { values[index] = value }
}
