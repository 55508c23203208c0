import KafkaText

/// A version of JSON Schema, which determines the keywords that apply.
enum JSONSchemaDraft: Int, Sendable, Comparable {
    case draft4, draft6, draft7, draft2019, draft2020

    /// Returns the draft that a `$schema` URI names, or nil for any other URI.
    init?(uri: String) {
        let names: [(String, JSONSchemaDraft)] = [
            ("draft-04", .draft4), ("draft-06", .draft6), ("draft-07", .draft7),
            ("draft/2019-09/schema", .draft2019), ("draft/2020-12/schema", .draft2020),
        ]
        guard uri.utf8.count < 100, uri.contains("json-schema.org/"),
            let draft = names.first(where: { uri.contains($0.0) })?.1
        else { return nil }
        self = draft
    }

    static func < (a: JSONSchemaDraft, b: JSONSchemaDraft) -> Bool { a.rawValue < b.rawValue }
}

/// The rules by which a schema is interpreted, as its `$schema` selects them.
struct JSONSchemaDialect: Sendable {
    /// Nil without a known `$schema`. References then work as in draft 7, which is the default of
    /// Confluent's registry, and the keywords of all drafts apply.
    var draft: JSONSchemaDraft?
    /// False if a custom metaschema omits the validation vocabulary (`type`, `minimum` and so on).
    var hasValidation = true

    /// Whether keywords next to `$ref` apply, which they do since draft 2019-09.
    var appliesReferenceSiblings: Bool { draft ?? .draft7 >= .draft2019 }

    /// Returns whether the keywords that a draft introduced apply.
    func includes(_ other: JSONSchemaDraft) -> Bool { draft ?? .draft2020 >= other }

    /// Returns a subschema's `$id`, or its `id` in draft 4.
    func identifier(of object: JSONObject) -> String? {
        switch draft {
        case .draft4?: object["id"]?.string
        case nil: (object["$id"] ?? object["id"])?.string
        default: object["$id"]?.string
        }
    }
}
