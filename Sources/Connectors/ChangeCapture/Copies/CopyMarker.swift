import ConnectCore

/// A record without a row in the topic of a copied table (ADR 86).
package enum CopyMarker: Sendable, Equatable {
    /// A copy starts, whose rows replace all earlier ones.
    case copy
    /// The copy is complete.
    case copied
    /// The columns are now those of the marker's schema. Added ones are null in all rows.
    case columns
    /// The table's changes are omitted until a later copy. The reason contains no row values.
    case problem(String)

    /// The header that every record of a copied table has.
    package static let tableHeader = "__martlet.table"
    /// The header of the rows of a snapshot that may omit some rows of their table.
    package static let partialSnapshotHeader = "__martlet.snapshot.partial"

    /// The problem of a table that has no key.
    package static func missingKey(_ table: TableName) -> String {
        "the table \(table) has no key of required columns with supported types; add a primary "
            + "key, or set message.key.columns to unique columns"
    }

    /// The problem of a topic without a table.
    package static let missingTable =
        "the table was dropped or renamed, or is not captured; create it again, or correct "
        + "table.include.list"

    /// The problem of a topic with several tables.
    package static func sharedTopic(_ tables: [TableName]) -> String {
        "the tables \(tables.map(\.description).joined(separator: " and ")) have the same topic; "
            + "exclude all but one, or change topic.naming.strategy"
    }

    fileprivate var header: ConnectHeader {
        switch self {
        case .copy: ConnectHeader(Self.tableHeader + ".copy", text: "")
        case .copied: ConnectHeader(Self.tableHeader + ".copied", text: "")
        case .columns: ConnectHeader(Self.tableHeader + ".columns", text: "")
        case .problem(let reason): ConnectHeader(Self.tableHeader + ".problem", text: reason)
        }
    }
}

extension ChangeRecords {
    /// Returns the record of a marker.
    ///
    /// - Parameter caveats: the ways in which the records can differ from the table's rows.
    package func marker(
        _ marker: CopyMarker, _ format: TableFormat, caveats: [Caveat], source: ConnectValue
    ) -> ConnectRecord {
        let prefix = CopyMarker.tableHeader
        let headers =
            [marker.header, ConnectHeader(prefix + ".connector", text: connector)]
            + caveats.map {
                ConnectHeader(prefix + ($0.isBlindSpot ? ".blindspot" : ".caveat"), text: $0.text)
            }
        return change(
            marker == .copy ? .truncate : .message, format, before: nil, after: nil, source,
            contextHeaders + headers)
    }
}

extension ConnectHeader {
    /// Creates a header with a string value.
    init(_ key: String, text: String) { self.init(key, .init(.string, .string(text))) }
}

extension ConnectRecord {
    /// Whether the record belongs to a copied table.
    package var isOfCopiedTable: Bool { headers.contains { $0.key == CopyMarker.tableHeader } }
}
