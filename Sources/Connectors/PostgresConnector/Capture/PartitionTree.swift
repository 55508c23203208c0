import PostgresWire

/// Catalog queries for partitions whose changes are produced under a partitioned table's name.
extension PostgresConnection {
    /// Returns the partitioned tables above a relation, nearest first; none for other relations.
    func ancestors(ofRelation id: UInt32) async throws -> [TableName] {
        try await ancestors(oid: "\(id)::oid")
    }

    /// Returns the partitioned tables above a table, nearest first; none for other tables.
    func ancestors(of table: TableName) async throws -> [TableName] {
        try await ancestors(oid: "to_regclass(\(table.quoted.asText))")
    }

    private func ancestors(oid: String) async throws -> [TableName] {
        try await query(
            """
            SELECT n.nspname, c.relname
            FROM pg_partition_ancestors(\(oid)) WITH ORDINALITY AS a(relid, level)
            JOIN pg_class c ON c.oid = a.relid JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE c.oid <> \(oid) ORDER BY a.level
            """
        ).map { TableName($0) }
    }

    /// Returns the relation ids of the partitions that hold a partitioned table's rows.
    func leafPartitions(of table: TableName) async throws -> [UInt32] {
        try await query(
            """
            SELECT relid::oid FROM pg_partition_tree(to_regclass(\(table.quoted.asText)))
            WHERE isleaf
            """
        ).compactMap { $0[0].string.flatMap { UInt32($0) } }
    }
}
