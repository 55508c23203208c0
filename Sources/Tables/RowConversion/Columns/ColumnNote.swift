import Iceberg
import KafkaText

/// The facts about a column that its name and type do not state. They are stored as JSON at the end
/// of its `doc`, so that they are committed with the schema, and readers can see them.
package struct ColumnNote: Equatable {
    private static let prefix = "martlet:"

    /// The names of the field that fills the column, oldest first; empty if it has the column's.
    var fields: [String] = []
    /// The unit of a column of numbers that are dates or times.
    var unit: NumberUnit?
    /// The message and number of the Protobuf field.
    var protobuf: String?

    init() {}

    /// Reads a column's note, which is empty if it has none.
    package init(of field: IcebergField) {
        guard let text = Self.split(field.doc).note, let json = try? JSONValue(parsing: text) else {
            return
        }
        fields = json["fields"]?.array?.compactMap(\.string) ?? []
        unit = json["unit"]?.string.flatMap(NumberUnit.init(rawValue:))
        protobuf = json["protobuf"]?.string
    }

    /// Returns the names of the field that fills the column, oldest first. There is at least one.
    package func fieldNames(of column: IcebergField) -> [String] {
        fields.isEmpty ? [column.name] : fields
    }

    /// Returns a column's `doc` with this note. A comment of the user is kept.
    func doc(of column: IcebergField) -> String? {
        guard self != ColumnNote(of: column) else { return column.doc }
        let json = JSONValue.members([
            "fields": fields.isEmpty ? nil : .array(fields.map { .string($0) }),
            "unit": unit.map { .string($0.rawValue) }, "protobuf": protobuf.map { .string($0) },
        ])
        let comment = Self.split(column.doc).comment
        return (comment.isEmpty ? "" : comment + " ") + Self.prefix + json.description
    }

    private static func split(_ doc: String?) -> (comment: String, note: String?) {
        guard let doc else { return ("", nil) }
        let start = doc.indices.first { doc[$0...].hasPrefix(prefix + "{") }
        guard let start else { return (doc, nil) }
        return (String(doc[..<start]).javaTrimmed, String(doc[start...].dropFirst(prefix.count)))
    }
}
