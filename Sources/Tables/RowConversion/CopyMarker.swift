import Iceberg
import KafkaRecords
import KafkaText

/// A record with which a connector reports on its copy of a database table (ADR 86).
package struct CopyMarker: Equatable, Sendable {
    /// The event.
    package enum Kind: Equatable, Sendable {
        /// The rows that follow, up to `copied`, replace all others.
        case copy
        case copied
        /// The table has exactly the marker's columns.
        case columns
        /// The connector cannot follow the table, for this reason.
        case problem(String)
    }

    /// The header of every record of such a table, and the start of the other headers' names.
    package static let header = "__martlet.table"
    /// The limits on a marker's strings, which are stored in the table's properties and its status.
    static let maxCaveats = 6, maxTextLength = 400

    package let kind: Kind
    package let connector: String?
    /// The ways in which the table can still differ from its source, and that a comparison with
    /// the source cannot find.
    package let blindSpots: [String]
    /// The other ways in which the table can still differ.
    package let caveats: [String]
    /// The columns that the table must have; nil if it has them.
    package var schema: IcebergSchema?

    /// Returns nil unless the headers are a marker's.
    init?(_ headers: [RecordHeader]) {
        func texts(_ name: String) -> [String] {
            headers.filter { $0.key == "\(Self.header).\(name)" }.map {
                String(decoding: ($0.value ?? []).prefix(Self.maxTextLength), as: UTF8.self)
            }
        }
        let kinds: [(name: String, kind: Kind)] = [
            ("copy", .copy), ("copied", .copied), ("columns", .columns),
            ("problem", .problem(texts("problem").first ?? "")),
        ]
        guard let found = kinds.first(where: { !texts($0.name).isEmpty }) else { return nil }
        kind = found.kind
        connector = texts("connector").first
        blindSpots = Array(texts("blindspot").prefix(Self.maxCaveats))
        caveats = Array(texts("caveat").prefix(Self.maxCaveats - blindSpots.count))
    }
}

extension TableColumns {
    /// Removes the columns that the writer has added, unless the table's definition uses them.
    package mutating func removeOwnColumns() {
        schema.fields = schema.fields.filter {
            KafkaColumns.contains($0.name) || !isOwn($0.id) || $0.contains(anyOf: fixedIDs)
        }
    }

    /// Returns the table with the top-level columns that a database row declares, and no others.
    ///
    /// - Parameter isEmpty: whether the table has no rows, so that a column can change its type.
    func conformed(to format: RecordFormat, isEmpty: Bool) throws(DataError) -> TableColumns {
        guard format.row != Shapes.any || isEmpty else { return self }
        var blank = self
        blank.schema.fields.removeAll { !KafkaColumns.contains($0.name) }
        let wanted = try SchemaDraft(blank, declaring: format.row, in: format.shapes).finish()
            .schema.fields
        func name(_ field: IcebergField) -> UTF8Key {
            UTF8Key(ColumnNote(of: field).fieldNames(of: field).last ?? "")
        }
        let order = Dictionary(wanted.enumerated().map { (name($1), $0) }) { first, _ in first }
        var result = self
        result.schema.fields.removeAll { field in
            if KafkaColumns.contains(field.name) || field.contains(anyOf: fixedIDs) { return false }
            guard let index = order[name(field)] else {
                return format.row != Shapes.any || isOwn(field.id)
            }
            return isEmpty && isOwn(field.id) && !field.hasType(of: wanted[index])
        }
        result = try SchemaDraft(result, declaring: format.row, in: format.shapes).finish()
        if isEmpty {
            result.schema.fields.sort { order[name($0)] ?? .max < order[name($1)] ?? .max }
        }
        return result
    }
}

extension IcebergField {
    fileprivate func contains(anyOf ids: Set<Int>) -> Bool {
        ids.contains(id) || type.children.contains { $0.contains(anyOf: ids) }
    }

    /// Returns whether the types and units are the same, whatever the field IDs.
    fileprivate func hasType(of other: IcebergField) -> Bool {
        type.description == other.type.description
            && ColumnNote(of: self).unit == ColumnNote(of: other).unit
            && type.children.elementsEqual(other.type.children) {
                $0.name.hasSameBytes(as: $1.name) && $0.hasType(of: $1)
            }
    }
}
