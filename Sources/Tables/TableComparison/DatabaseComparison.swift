import Iceberg
import IcebergOperations
import KafkaRecords
import KafkaText
import RowConversion

/// Compares a `cdc` table with the current rows of its database table.
///
/// The table trails the database, so a row differs only if it differs in two rounds, and neither
/// side has changed it in between. A row that keeps changing is `unchecked`.
package struct DatabaseComparison {
    /// Passes each row of the database to a function, as a change event in JSON with its schema,
    /// and with the names of its key's fields.
    package typealias Reader = (_ visit: ([UInt8], [String]) throws -> Void) throws -> Void

    /// The hashes of a row; nil where it is absent.
    private struct Pair: Equatable {
        var database: Int?
        var table: Int?
        var isDuplicate = false
        var isBad = false
        /// Whether several rows of the database have this key.
        var isShared = false

        var kind: Comparison.Kind? {
            if isBad { return .bad }
            if isDuplicate { return .duplicate }
            if isShared { return .missing }
            if database == table { return nil }
            return table == nil ? .missing : database == nil ? .extra : .changed
        }
    }

    /// What describes a row that differed in the first round.
    private struct Evidence {
        var key = ""
        var database: RowContent?
        var table: RowContent?
        var problem: String?
    }

    private struct NoRegistry: SchemaLookup {
        func schema(_ id: SchemaID, isKey: Bool) -> SchemaLookupResult { .invalid("none") }
    }

    /// The number of rows whose contents the second round keeps.
    private static let maxEvidence = 1000
    private static let sharedKey =
        "several rows of the database have this key, so choose a unique one"

    private let table: OpenTable
    private var keyFields: [String] = []
    private var evidence: [RowID: Evidence] = [:]
    private var equal = 0

    /// Returns the differences.
    ///
    /// - Parameter catchUp: waits until the table has had time to get the database's changes.
    package static func run(_ table: OpenTable, read: Reader, catchUp: () throws -> Void) throws
        -> Comparison
    {
        var comparison = DatabaseComparison(table: table)
        var result = Comparison()
        let passes = try Comparison.passes(for: table)
        for pass in 0..<passes {
            let first = try comparison.round(read) { $0.pass(of: passes) == pass }
            result.equal += exchange(&comparison.equal, with: 0)
            guard !first.isEmpty else { continue }
            try catchUp()
            try table.reload()
            comparison.evidence = Dictionary(
                uniqueKeysWithValues: first.keys.prefix(maxEvidence).map { ($0, Evidence()) })
            let second = try comparison.round(read) { first[$0] != nil }
            result.equal += exchange(&comparison.equal, with: 0)
            comparison.report(second, after: first, to: &result)
        }
        return result
    }

    private init(table: OpenTable) { self.table = table }

    private func report(
        _ second: [RowID: Pair], after first: [RowID: Pair], to result: inout Comparison
    ) {
        let described = second.sorted { a, b in
            (evidence[a.key]?.key ?? "\u{10FFFF}") < (evidence[b.key]?.key ?? "\u{10FFFF}")
        }
        for (id, pair) in described {
            guard first[id] == pair, let kind = pair.kind else {
                result.unchecked += 1
                continue
            }
            result.add(kind) {
                guard let found = evidence[id] else { return ("a row", []) }
                let columns = found.database.flatMap { found.table?.differences(from: $0) }
                return (found.key, found.problem.map { [$0] } ?? columns ?? [])
            }
        }
    }

    /// Returns the selected rows that differ, and counts the others.
    private mutating func round(_ read: Reader, _ isSelected: @escaping (RowID) -> Bool) throws
        -> [RowID: Pair]
    {
        var pairs: [RowID: Pair] = [:]
        var source = try SourceRows(table, mode: .cdc, isRaw: false, schemas: NoRegistry())
        try read { value, fields in
            keyFields = fields
            let outcome = try source.map(Record(key: [], value: value), partition: 0)
            let content = outcome == .row ? source.content(withMetadata: false) : nil
            // A record that cannot become a row has no key either, so it is identified by its
            // values.
            let key = try content.map(key(of:)) ?? Self.values(of: value)
            let id = RowID(Array(key.utf8))
            guard isSelected(id) else { return }
            let isShared = pairs[id] != nil
            pairs[id] = Pair(database: content?.digest, isBad: content == nil, isShared: isShared)
            guard evidence[id] != nil else { return }
            evidence[id] = Evidence(
                key: content == nil ? "a row" : key, database: content,
                problem: outcome.problem ?? (isShared ? Self.sharedKey : nil))
        }
        let contents = try RowContents(table.metadata.schema)
        var scan = try TableScan(table, as: contents.layout)
        while try scan.next() {
            let content = contents.content(of: scan.row, withMetadata: false)
            let key =
                keyFields.isEmpty ? "a row with the hash \(content.digest)" : describe(content)
            let id = RowID(Array(key.utf8))
            guard isSelected(id) else { continue }
            if pairs[id]?.table != nil { pairs[id]?.isDuplicate = true }
            pairs[id, default: Pair()].table = content.digest
            evidence[id]?.key = key
            evidence[id]?.table = content
        }
        equal += pairs.values.count { $0.kind == nil }
        return pairs.filter { $0.value.kind != nil }
    }

    private func key(of content: RowContent) throws(DataError) -> String {
        guard !keyFields.isEmpty, keyFields.allSatisfy({ content.fields[$0] != nil }) else {
            throw DataError(
                "the database table has no key, or its rows lack a column of the key, so they "
                    + "cannot be matched")
        }
        return describe(content)
    }

    private func describe(_ content: RowContent) -> String {
        keyFields.map { "\($0)=\(content.fields[$0] ?? .null)" }.joined(separator: ", ")
    }

    private static func values(of event: [UInt8]) -> String {
        "\((try? JSONValue(parsing: event))?["payload"]?["after"] ?? .null)"
    }
}
