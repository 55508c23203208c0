import KafkaText

/// A table by its schema and name, which compare by their bytes.
package struct TableName: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The schema or, in MySQL, the database. Empty for an unqualified name.
    package let schema: String
    package let name: String

    package init(schema: String, name: String) {
        self.schema = schema
        self.name = name
    }

    /// Parses `schema.table`.
    package init(_ text: String) {
        let parts = text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        self.init(
            schema: parts.count > 1 ? String(parts[0]) : "", name: parts.last.map(String.init) ?? ""
        )
    }

    /// The name as written in configs.
    package var description: String { schema.isEmpty ? name : "\(schema).\(name)" }

    package static func == (a: TableName, b: TableName) -> Bool {
        a.name.hasSameBytes(as: b.name) && a.schema.hasSameBytes(as: b.schema)
    }

    package static func < (a: TableName, b: TableName) -> Bool {
        (UTF8Key(a.schema), UTF8Key(a.name)) < (UTF8Key(b.schema), UTF8Key(b.name))
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(UTF8Key(schema))
        hasher.combine(UTF8Key(name))
    }
}
