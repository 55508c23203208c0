import ConnectCore

/// A column whose type records can represent.
package struct TableColumn: Sendable {
    /// The column's index in incoming rows.
    package let index: Int
    package let name: String
    package let type: DeclaredType
    /// The field's schema, which includes whether it is optional, and its default. Its `doc` is
    /// replaced by `comment`, if there is one.
    package let schema: SchemaBuilder
    /// The value of a required field without a default when the log has no value for it.
    package let zero: ConnectValue
    package let comment: String?
    /// Whether the column is NOT NULL.
    let isRequired: Bool

    /// - Parameter isRequired: true for a NOT NULL column whose field is nevertheless optional.
    package init(
        index: Int, name: String, type: DeclaredType, schema: SchemaBuilder, zero: ConnectValue,
        comment: String? = nil, isRequired: Bool = false
    ) {
        self.index = index
        self.name = name
        self.type = type
        self.schema = schema
        self.zero = zero
        self.comment = comment
        self.isRequired = isRequired || !schema.isOptional
    }

    /// The column with an optional field that has no default, so that a null stays a null.
    var unconstrained: TableColumn {
        var schema = schema
        schema.isOptional = true
        schema.defaultValue = .null
        return TableColumn(
            index: index, name: name, type: type, schema: schema, zero: zero, comment: comment)
    }

    /// The schema parameters for `column.propagate.source.type`.
    var typeParameters: [ConnectSchema.Parameter] {
        let values: [(String, String?)] = [
            ("type", type.name.uppercased()), ("length", type.length.map { String($0) }),
            ("scale", type.scale.map { String($0) }), ("comment", comment), ("name", name),
        ]
        return values.compactMap { name, value in
            guard let value, !value.isEmpty else { return nil }
            return .init("__debezium.source.column." + name, value)
        }
    }
}

/// A column's SQL type as JDBC describes it, for masks and source type propagation.
package struct DeclaredType: Sendable {
    package let name: String
    /// Whether the column holds character strings or enum labels.
    package let isCharacterType: Bool
    /// The column size; nil if none is declared.
    package let length: Int?
    package let scale: Int?

    package init(name: String, isCharacterType: Bool, length: Int?, scale: Int?) {
        self.name = name
        self.isCharacterType = isCharacterType
        self.length = length
        self.scale = scale
    }

    /// The maximum length of a value.
    var maxLength: Int { length.flatMap { $0 > 0 ? $0 : nil } ?? .max }
}
