import PostgresWire

/// A database's type catalog (`pg_type`).
struct PostgresTypes: Sendable {
    struct Entry: Sendable {
        var name: String
        /// `pg_type.typtype`: b for base, d domain, e enum, r range, and others.
        var kind: String
        /// The base type of a domain.
        var base: UInt32
        var baseModifier: Int32
        /// The element type of an array; 0 for other types.
        var element: UInt32
        /// The comma-separated labels of an enum, in order.
        var labels: String
        /// The comma-separated oids and versions of those labels. Renaming one changes its version.
        var labelVersions = ""
    }

    private let entries: [UInt32: Entry]

    init(_ connection: PostgresConnection) async throws {
        let rows = try await connection.query(
            """
            SELECT oid, typname, typtype, typbasetype, typtypmod,
                CASE WHEN typcategory = 'A' THEN typelem ELSE 0 END,
                (SELECT string_agg(enumlabel, ',' ORDER BY enumsortorder)
                 FROM pg_enum WHERE enumtypid = pg_type.oid),
                (SELECT string_agg(e.oid || ':' || e.xmin::text, ',' ORDER BY e.oid)
                 FROM pg_enum e WHERE enumtypid = pg_type.oid)
            FROM pg_type
            """)
        var entries: [UInt32: Entry] = [:]
        for row in rows {
            guard let oid = row[0].string.flatMap({ UInt32($0) }) else { continue }
            entries[oid] = Entry(
                name: row[1].string ?? "", kind: row[2].string ?? "",
                base: row[3].string.flatMap { UInt32($0) } ?? 0,
                baseModifier: row[4].string.flatMap { Int32($0) } ?? -1,
                element: row[5].string.flatMap { UInt32($0) } ?? 0, labels: row[6].string ?? "",
                labelVersions: row[7].string ?? "")
        }
        self.entries = entries
    }

    /// Creates a type catalog from given entries instead of querying a database, for tests.
    init(_ entries: [UInt32: Entry]) { self.entries = entries }

    /// Resolves domains to their base type, and returns it with the effective modifier.
    func resolve(_ oid: UInt32, _ modifier: Int32) -> (Entry, Int32)? {
        guard let entry = entries[oid] else { return nil }
        guard entry.kind == "d" else { return (entry, modifier) }
        return resolve(entry.base, modifier == -1 ? entry.baseModifier : modifier)
    }

    /// Returns the identity and version of each label of an enum, also within arrays and domains.
    func labelVersions(of oid: UInt32) -> [String] {
        guard let (entry, _) = resolve(oid, -1) else { return [] }
        if entry.element != 0 { return labelVersions(of: entry.element) }
        return entry.labelVersions.split(separator: ",").map(String.init)
    }

    /// Returns the name of a type, without resolving a domain.
    func declaredName(of oid: UInt32) -> String? { entries[oid]?.name }

    /// Returns whether the type existed when the catalog was read.
    func has(_ oid: UInt32) -> Bool { entries[oid] != nil }
}
