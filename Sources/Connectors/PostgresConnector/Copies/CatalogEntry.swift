import ChangeCapture
import PostgresWire

/// The catalog's description of a copied table. It is equal as long as no DDL affects the table.
struct CatalogEntry: Equatable, Sendable {
    /// The relation of a table to the publication and to other tables.
    struct Placement: Equatable, Sendable {
        let table: TableName
        /// The partitioned tables above the table.
        var ancestors: [TableName] = []
        /// The oids of the rows of `pg_publication_rel` for the table and its ancestors.
        var listings: [String] = []
        /// Whether some of its changes are not produced under its name.
        var isDiverted = false
        /// Whether its copy must wait until the connector has added it to the publication.
        var isPending = false
        /// Whether other tables, which are not partitions, inherit from it.
        var hasHeirs = false
    }

    /// The primary key or, in its absence, the unique index that records use.
    struct Key: Equatable, Sendable {
        let id: String
        let isPrimary: Bool
        let isDeferrable: Bool
        /// The `attnum` of each column.
        let numbers: [Int]
        /// Whether a column may be null, so that several rows can have the same key.
        var isNullable = false
    }

    /// A row of `pg_attribute`.
    struct Column: Equatable, Sendable {
        let number: Int
        let name: String
        let type: UInt32
        let modifier: Int32
        /// The transaction that last altered the column.
        let version: String
        /// A hash of a generated column's expression.
        let expression: String?
        /// The identity and version of each label of an enum.
        var labels: [String] = []
    }

    /// The table itself, or one of its partitions at any level.
    struct Member: Equatable, Sendable {
        let id: UInt32
        /// Changes when the rows are rewritten, or are attached or published again. Nil for a
        /// partitioned table, which has no rows of its own.
        let storage: String?
        /// The columns of the replica identity; nil for all.
        let identity: [String]?
        /// The columns that were added with a value for the existing rows.
        let filled: [String]
    }

    let placement: Placement
    let id: UInt32
    /// Changes when the table is renamed, or the options of the publication are set.
    let version: String
    let isPartitioned: Bool
    let hasRowFilter: Bool
    let key: Key?
    var columns: [Column] = []
    var members: [Member] = []
}

/// Reads catalog entries. Its queries lock no user table, so they do not wait for DDL.
final class CatalogReader {
    /// The types as of the last `entries`.
    private(set) var types = PostgresTypes([:])
    private var enumVersion: String?
    private let settings: PostgresSourceSettings
    private let connection: PostgresConnection

    init(_ settings: PostgresSourceSettings, _ connection: PostgresConnection) {
        self.settings = settings
        self.connection = connection
    }

    /// Returns the entries of the tables that exist. Call it in a REPEATABLE READ transaction.
    func entries(of placements: [CatalogEntry.Placement]) async throws -> [TableName: CatalogEntry]
    {
        guard !placements.isEmpty else { return [:] }
        var entries = try await tables(placements)
        let ids = "'{\(entries.keys.sorted().map(String.init).joined(separator: ","))}'::oid[]"
        for (id, column) in try await columns(ids) { entries[id]?.columns.append(column) }
        for (id, member) in try await members(ids) { entries[id]?.members.append(member) }
        return Dictionary(entries.values.map { ($0.placement.table, $0) }) { first, _ in first }
    }

    private func tables(_ placements: [CatalogEntry.Placement]) async throws
        -> [UInt32: CatalogEntry]
    {
        let names = placements.enumerated().map {
            "(\($0), \($1.table.schema.asText)::name, \($1.table.name.asText)::name)"
        }
        var entries: [UInt32: CatalogEntry] = [:]
        for row in try await connection.query(tablesQuery(names.joined(separator: ", "))) {
            let index: Int = row.number(0)
            guard placements.indices.contains(index) else { continue }
            let key = row[5].string.map {
                CatalogEntry.Key(
                    id: $0, isPrimary: row.isTrue(6), isDeferrable: !row.isTrue(7),
                    numbers: row.list(8).compactMap { Int($0) }, isNullable: row.isTrue(9))
            }
            entries[row.number(1)] = CatalogEntry(
                placement: placements[index], id: row.number(1), version: row[2].string ?? "",
                isPartitioned: row.isTrue(3), hasRowFilter: row.isTrue(4), key: key)
        }
        return entries
    }

    /// `to_jsonb` reads `prqual` only on the servers that have it.
    private func tablesQuery(_ names: String) -> String {
        """
        SELECT w.place, c.oid, concat(t.xmin, ':', (SELECT p.xmin FROM pg_publication p
                WHERE p.pubname = \(settings.publication.asText))), c.relkind = 'p',
            EXISTS (SELECT FROM pg_publication_rel r JOIN pg_publication p ON p.oid = r.prpubid
                WHERE r.prrelid = c.oid AND p.pubname = \(settings.publication.asText)
                    AND to_jsonb(r) ->> 'prqual' IS NOT NULL), k.*
        FROM (VALUES \(names)) w(place, nspname, relname)
        JOIN pg_namespace n ON n.nspname = w.nspname
        JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = w.relname
        JOIN pg_type t ON t.oid = c.reltype
        LEFT JOIN LATERAL (
            SELECT coalesce((SELECT min(o.oid::bigint) FROM pg_constraint o WHERE o.conrelid = c.oid
                    AND o.conindid = x.oid AND o.contype IN ('p', 'u')), x.oid::bigint),
                i.indisprimary, i.indimmediate, (i.indkey::int2[])[0:i.indnkeyatts - 1],
                EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = c.oid AND NOT a.attnotnull
                    AND a.attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1]))
            FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid
            WHERE i.indrelid = c.oid AND i.indisunique AND i.indisvalid
                AND i.indexprs IS NULL AND i.indpred IS NULL
            ORDER BY NOT i.indisprimary, NOT i.indisclustered, x.relname LIMIT 1) k ON true
        """
    }

    private func columns(_ ids: String) async throws -> [(UInt32, CatalogEntry.Column)] {
        let rows = try await connection.query(
            """
            SELECT a.attrelid, a.attnum, a.attname, a.atttypid, a.atttypmod, a.xmin,
                CASE WHEN a.attgenerated <> '' THEN (SELECT md5(d.adbin::text) FROM pg_attrdef d
                    WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum) END,
                (SELECT count(*) || ':' || sum(e.xmin::text::bigint) FROM pg_enum e)
            FROM pg_attribute a
            WHERE a.attrelid = ANY (\(ids)) AND a.attnum > 0 AND NOT a.attisdropped
            ORDER BY a.attrelid, a.attnum
            """)
        if let first = rows.first,
            first[7].string != enumVersion || !rows.allSatisfy({ types.has($0.number(3)) })
        {
            types = try await PostgresTypes(connection)
            enumVersion = first[7].string
        }
        return rows.map { row in
            let column = CatalogEntry.Column(
                number: row.number(1), name: row[2].string ?? "", type: row.number(3),
                modifier: row.number(4), version: row[5].string ?? "", expression: row[6].string,
                labels: types.labelVersions(of: row.number(3)))
            return (row.number(0), column)
        }
    }

    private func members(_ ids: String) async throws -> [(UInt32, CatalogEntry.Member)] {
        try await connection.query(
            """
            WITH RECURSIVE tree(root, id, link) AS (
                SELECT id, id, '' FROM unnest(\(ids)) id
                UNION ALL SELECT t.root, i.inhrelid, t.link || i.xmin::text || ':' FROM tree t
                JOIN pg_inherits i ON i.inhparent = t.id
                JOIN pg_class p ON p.oid = i.inhrelid AND p.relispartition)
            SELECT t.root, t.id,
                CASE WHEN c.relkind <> 'p' THEN concat(t.link, t.id, ':', c.relfilenode, ':', (
                    SELECT r.oid FROM pg_publication_rel r
                    JOIN pg_publication p ON p.oid = r.prpubid
                    WHERE r.prrelid = t.id AND p.pubname = \(settings.publication.asText))) END,
                c.relreplident = 'f',
                ARRAY(SELECT a.attname FROM pg_index i JOIN pg_attribute a ON a.attrelid = t.id
                        AND a.attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1])
                    WHERE i.indrelid = t.id AND i.indimmediate AND CASE c.relreplident
                        WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident END
                    ORDER BY a.attnum),
                ARRAY(SELECT a.attname FROM pg_attribute a
                    WHERE a.attrelid = t.id AND a.atthasmissing ORDER BY a.attnum)
            FROM tree t JOIN pg_class c ON c.oid = t.id ORDER BY t.root, t.id
            """
        ).map { row in
            let member = CatalogEntry.Member(
                id: row.number(1), storage: row[2].string,
                identity: row.isTrue(3) ? nil : row.list(4), filled: row.list(5))
            return (row.number(0), member)
        }
    }
}

extension RowText {
    /// Returns an integer column; 0 for NULL.
    fileprivate func number<Number: FixedWidthInteger>(_ index: Int) -> Number {
        self[index].string.flatMap { Number($0) } ?? 0
    }

    /// Returns the elements of an array column.
    fileprivate func list(_ index: Int) -> [String] {
        guard case .text(let bytes) = self[index] else { return [] }
        return ColumnText.elements(bytes).map { String(decoding: $0?.text ?? [], as: UTF8.self) }
    }
}
