/// The language of a schema. Raw values are the registry's names.
package enum SchemaLanguage: String, Sendable, CaseIterable {
    case avro = "AVRO"
    case json = "JSON"
    case protobuf = "PROTOBUF"
}

/// A schema that another schema references.
package struct SchemaImport: Sendable {
    /// The reference name: a full name in Avro, an `import` path in Protobuf, or a URL in JSON
    /// Schema.
    package let name: String
    /// The referenced schema's source.
    package let text: String

    package init(name: String, text: String) {
        self.name = name
        self.text = text
    }
}

extension [SchemaImport] {
    /// The total size of the schemas' text, in bytes.
    var size: Int { reduce(0) { $0 + $1.text.utf8.count } }
}

/// How strictly a schema is validated.
package enum SchemaChecks: Sendable {
    /// All rules of the language, including names and default values. Used for new schemas.
    case all
    /// Only the checks needed to interpret the schema. Used for previously accepted schemas.
    case structure
}
