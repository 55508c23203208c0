import KafkaText

/// A parsed Avro, JSON or Protobuf schema.
package enum ParsedSchema: Sendable {
    case avro(AvroSchema)
    case json(JSONSchema)
    case protobuf(ProtobufSchema)

    /// Parses a schema. The work and memory for later building its canonical text, normalized form
    /// and codec are charged to `budget` in advance.
    ///
    /// - Parameter imports: the referenced schemas, in dependency order.
    /// - Throws: `DataError` with the location and description of the problem.
    package init(
        _ language: SchemaLanguage, _ text: String, imports: [SchemaImport] = [],
        checks: SchemaChecks = .all, budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) {
        let limit = language == .protobuf ? SchemaLimits.protobufLength : SchemaLimits.length
        guard text.utf8.count <= limit else {
            throw DataError("the schema is larger than the limit of \(limit) bytes")
        }
        switch language {
        case .avro:
            self = .avro(try AvroSchema(text, imports: imports, checks: checks, budget: budget))
        case .json:
            self = .json(try JSONSchema(text, imports: imports, checks: checks, budget: budget))
        case .protobuf:
            self = .protobuf(
                try ProtobufSchema(text, imports: imports, checks: checks, budget: budget))
        }
    }

    package var language: SchemaLanguage {
        switch self {
        case .avro: .avro
        case .json: .json
        case .protobuf: .protobuf
        }
    }

    /// The text that a registry stores.
    package var canonicalText: String {
        switch self {
        case .avro(let schema): schema.canonicalText
        case .json(let schema): schema.canonicalText
        case .protobuf(let schema): schema.canonicalText
        }
    }

    /// The schema with all unordered parts sorted (`normalize`).
    package var normalized: ParsedSchema {
        switch self {
        case .avro(let schema): .avro(schema.normalized)
        case .json(let schema): .json(schema.normalized)
        case .protobuf(let schema): .protobuf(schema.normalized)
        }
    }

    /// The name that the record name strategies use as a subject: the full name of an Avro type or
    /// of the first Protobuf message, or the `title` of a JSON Schema.
    package var recordName: String? {
        switch self {
        case .avro(let schema): if case .named(let name) = schema.root { name } else { nil }
        case .json(let schema): schema.json["title"]?.string
        case .protobuf(let schema): schema.message(at: [0])
        }
    }

    /// The field names of the top-level record or object, or of all top-level messages.
    package var topLevelFields: [String] {
        switch self {
        case .avro(let schema):
            guard case .named(let name) = schema.root,
                case .record(let fields, _)? = schema.definitions[name]?.kind
            else { return [] }
            return fields.map(\.name)
        case .json(let schema): return schema.json["properties"]?.object?.members.map(\.name) ?? []
        case .protobuf(let schema): return schema.file.messages.flatMap(\.allFields).map(\.name)
        }
    }

    /// Returns the schema in another format: `resolved` for Avro inlines its references, and
    /// `serialized` for Protobuf is a base64 descriptor. Unsupported formats return the canonical
    /// text.
    ///
    /// - Throws: `DataError` for an invalid option value or an exceeded limit.
    package func text(format: String) throws(DataError) -> String {
        switch (self, format) {
        case (.avro(let schema), "resolved"): try schema.resolvedText()
        case (.protobuf(let schema), "serialized"): try schema.serialized()
        default: canonicalText
        }
    }

    /// Returns the reasons why this schema cannot read data written with `writer`; empty if it can.
    ///
    /// - Throws: `DataError` if the comparison exceeds the budget.
    package func differences(
        reading writer: ParsedSchema, _ roles: SchemaRoles, isLenient: Bool = false,
        budget: SchemaBudget = SchemaBudget()
    ) throws(DataError) -> [SchemaDifference] {
        switch (self, writer) {
        case (.avro(let reader), .avro(let writer)):
            return try reader.differences(reading: writer, roles, budget: budget)
        case (.json(let reader), .json(let writer)):
            return try reader.differences(
                reading: writer, roles, isLenient: isLenient, budget: budget)
        case (.protobuf(let reader), .protobuf(let writer)):
            return try reader.differences(reading: writer, roles, budget: budget)
        default:
            return [
                SchemaDifference(
                    rule: "SCHEMA_TYPE_CHANGED", location: "/",
                    reason:
                        "the \(roles.reader) schema is of type \(language.rawValue), but the "
                        + "\(roles.writer) schema is of type \(writer.language.rawValue)")
            ]
        }
    }
}
