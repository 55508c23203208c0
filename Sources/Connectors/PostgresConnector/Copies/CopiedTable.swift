import ChangeCapture
import ConnectCore
import KafkaText
import Logging
import PostgresWire

/// One definition of a copied table, with the format of its records.
final class CopiedTable: Sendable {
    let entry: CatalogEntry
    /// Converts rows that have a value for each of the entry's columns.
    let relation: RelationFormat
    /// The indexes of the key's columns in the entry.
    let key: [Int]
    /// The reason why the table's changes cannot be followed; nil if they can.
    let problem: String?
    let caveats: [Caveat]
    /// A hash of the settings and the definition. It includes the catalog rows' versions, so that
    /// it does not return to an earlier value when DDL is undone.
    let fingerprint: String

    var table: TableName { entry.placement.table }
    var format: TableFormat { relation.format }

    /// - Throws: `DataError` if records cannot represent the table.
    init(
        _ entry: CatalogEntry, _ settings: PostgresSourceSettings, _ types: PostgresTypes,
        _ log: Logger
    ) throws(DataError) {
        let table = entry.placement.table
        let capture = settings.capture
        let indexed = (entry.key?.numbers ?? []).compactMap { number in
            entry.columns.first { $0.number == number }?.name
        }
        let known = TableColumns(entry)
        let names =
            capture.filters.messageKey(of: table, columns: entry.columns.map(\.name)) ?? indexed
        let relation = try RelationFormat(
            table, streamed: nil, known: known, ancestors: entry.placement.ancestors, key: names,
            settings, types, log)
        self.entry = entry
        self.relation = relation
        key = names.compactMap(known.index)
        problem =
            names == indexed && entry.key?.isNullable == true
            ? CopyMarker.missingKey(table) : Self.problem(entry, key: names, relation.format)
        let isPrimary = entry.key?.isPrimary == true && indexed.allSatisfy(names.containsBytes)
        caveats =
            capture.caveats(of: table, hasPrimaryKey: isPrimary || names.isEmpty)
            + Self.caveats(entry, relation, capture.filters)
        fingerprint = capture.copies.fingerprint(
            topic: relation.format.topic, definition: entry.definition)
    }

    private static func problem(_ entry: CatalogEntry, key: [String], _ format: TableFormat)
        -> String?
    {
        let table = entry.placement.table
        guard format.keySchema?.fields.count == key.count else {
            return CopyMarker.missingKey(table)
        }
        if entry.placement.isDiverted {
            return "not all changes of \(table) are produced under its name; capture either a "
                + "partitioned table or its partitions, and publish every partition"
        }

        let isCovered = entry.members.allSatisfy { member in
            member.storage == nil
                || member.identity.map { key.allSatisfy($0.containsBytes) } ?? true
        }
        if isCovered { return nil }
        return "the replica identity of \(table) does not cover its key; run ALTER TABLE "
            + "\(table.quoted) REPLICA IDENTITY FULL"
            + (entry.isPartitioned ? ", and the same for each partition" : "")
    }

    private static func caveats(
        _ entry: CatalogEntry, _ relation: RelationFormat, _ filters: CaptureFilters
    ) -> [Caveat] {
        let placement = entry.placement
        let omitted = entry.columns.enumerated().filter { index, column in
            !relation.format.usesColumn(at: index)
                && filters.includes(
                    column: column.name, of: placement.table, ancestors: placement.ancestors)
        }
        var losses = omitted.map {
            "the column \($1.name) has an unsupported type, and is omitted without "
                + "include.unknown.datatypes=true"
        }
        for (index, column) in entry.columns.enumerated() {
            let schema = relation.format.schema(ofColumnAt: index)
            guard (schema?.valueSchema ?? schema)?.name == "io.debezium.time.MicroDuration" else {
                continue
            }
            losses.append(
                "the months and days of \(column.name) become microseconds without "
                    + "interval.handling.mode=string")
        }
        if placement.hasHeirs {
            losses.append("the rows of tables that inherit from it are only in their own tables")
        }
        return losses.map { Caveat($0, isBlindSpot: true) }
            + (entry.hasRowFilter ? [Caveat("the publication's row filter omits changes")] : [])
    }

    // MARK: Changes of the definition

    /// Returns whether rows that were emitted with an older definition remain correct, given that
    /// added columns are null in them and that new partitions are empty.
    func keepsRows(of old: CopiedTable) -> Bool {
        let before = old.entry
        guard problem == nil, before.placement == entry.placement, before.id == entry.id,
            before.version == entry.version, before.key == entry.key,
            old.key.map({ before.columns[$0] }) == key.map({ entry.columns[$0] }),
            Set(before.members.map(\.storage)).isSubset(of: entry.members.map(\.storage))
        else { return false }
        return entry.columns.enumerated().allSatisfy { index, column in
            guard let oldIndex = before.columns.firstIndex(where: { $0.number == column.number })
            else { return isNullInOldRows(column, before) }
            let oldColumn = before.columns[oldIndex]
            return oldColumn.name.hasSameBytes(as: column.name)
                && Set(oldColumn.labels).isSubset(of: column.labels)
                && old.signature(at: oldIndex) == signature(at: index)
        }
    }

    /// Returns the partitions with rows of their own that an older definition lacks.
    func addedPartitions(since old: CopiedTable) -> [UInt32] {
        let known = Set(old.entry.members.map(\.id))
        return entry.members.filter { $0.storage != nil && !known.contains($0.id) }.map(\.id)
    }

    private func isNullInOldRows(_ added: CatalogEntry.Column, _ before: CatalogEntry) -> Bool {
        added.expression == nil && !before.columns.contains { $0.name == added.name }
            && !entry.members.contains { $0.filled.containsBytes(of: added.name) }
    }

    /// Returns the properties of a column that determine its values in records.
    private func signature(at index: Int) -> [String?] {
        guard let schema = format.schema(ofColumnAt: index) else { return [] }
        let column = entry.columns[index]
        let item = schema.valueSchema ?? schema
        let varchar: UInt32 = 1043
        let text: UInt32 = 25
        // A hash mask is cut to the column's length.
        return [
            String(column.type == varchar ? text : column.type), column.expression,
            item.type.rawValue, item.name, item.parameter("scale"),
            schema.parameter("masked").map { _ in String(column.modifier) },
        ]
    }

    // MARK: Rows

    /// The expressions that select a row for `relation`.
    var selectList: [String] { relation.selectList(TableColumns(entry)) }

    /// The table for a FROM clause.
    var fromClause: String { entry.isPartitioned ? table.quoted : "ONLY \(table.quoted)" }

    /// Returns a row that has only the values of a key.
    func row(ofKey values: [RowText.Value]) throws(DataError) -> TableFormat.Row {
        try relation.row { index in key.firstIndex(of: index).map { values[$0] } ?? .null }
    }

    /// Returns the query for the current rows that have one of the keys.
    func query(keys: [[RowText.Value]]) -> String {
        let conditions = keys.map { values in
            zip(key, values).map { index, value in
                entry.columns[index].name.asName
                    + (value.string.map { " = \($0.asText)" } ?? " IS NULL")
            }.joined(separator: " AND ")
        }
        return "SELECT \(selectList.joined(separator: ", ")) FROM \(fromClause) "
            + "WHERE \(conditions.joined(separator: " OR "))"
    }
}

extension CatalogEntry {
    /// The entry as text, which is the same in every release.
    fileprivate var definition: [String] {
        let table = ["\(id)", version, key?.id ?? "", "\(placement.isDiverted)"]
        let columnParts = columns.flatMap {
            ["\($0.number)", $0.name, "\($0.type)", $0.version, $0.expression ?? ""] + $0.labels
        }
        let memberParts = members.flatMap { [$0.storage ?? ""] + ($0.identity ?? ["*"]) }
        return table + placement.listings + columnParts + memberParts
    }
}

extension TableColumns {
    /// Describes the columns without constraints and defaults, which copied tables do not use.
    fileprivate init(_ entry: CatalogEntry) {
        columns = entry.columns.map {
            Column(
                name: $0.name, type: $0.type, modifier: $0.modifier, isRequired: false,
                defaultValue: nil, keyIndex: nil)
        }
    }
}
