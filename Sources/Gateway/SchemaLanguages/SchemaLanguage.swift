/// What a schema is written in. Raw values are the registry's names.
package enum SchemaLanguage: String, Sendable, CaseIterable {
    case avro = "AVRO"
    case json = "JSON"
    case protobuf = "PROTOBUF"
}

/// Another schema that a schema uses.
package struct SchemaImport: Sendable {
    /// What the schema calls it: a full name in Avro, the path of an `import` in Protobuf, a URL in
    /// JSON Schema.
    package let name: String
    /// Its text.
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

/// How much is asked of a schema's text.
package enum SchemaChecks: Sendable {
    /// All that its language asks, also names and default values: for new schemas.
    case all
    /// What is needed to understand it: for those that have been accepted before.
    case structure
}
