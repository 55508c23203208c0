import ChangeCapture
import ConnectWorkerCore
import Logging
import PostgresWire

/// Creates and updates the publication, and fails the task if it omits captured changes.
struct Publication {
    private let settings: PostgresSourceSettings
    private let control: PostgresConnection
    private let log: Logger
    /// The database's tables at the last check that found every captured table in the publication.
    /// While they are unchanged, further checks are skipped.
    private var verifiedTables: [PublicationCoverage.Table]?
    /// The database's tables and their publication membership at the previous check.
    private var previousTables: [PublicationCoverage.Table] = []

    /// The row of `pg_publication`.
    private struct Properties {
        let isForAllTables: Bool
        let isViaRoot: Bool
        /// Whether the user owns the publication and no other slot in the database can read it.
        let isExclusive: Bool
        /// Operations that are neither published nor in `skipped.operations`.
        let missingOperations: [String]
    }

    private static let operations: [(key: String, value: ChangeOperation)] = [
        ("delete", .delete), ("insert", .create), ("truncate", .truncate), ("update", .update),
    ]

    /// - Parameter control: a connection outside any transaction.
    init(_ settings: PostgresSourceSettings, _ control: PostgresConnection, _ log: Logger) {
        self.settings = settings
        self.control = control
        self.log = log
    }

    private var name: String { settings.publication }

    // MARK: Start

    /// Creates the publication if it is missing. In mode `filtered`, also updates its tables.
    ///
    /// - Returns: the tables that were not empty (had data pages) when they were added to an
    ///   existing publication.
    /// - Throws: `RunFailure` if `wal_level` is not `logical`, or the publication cannot be created
    ///   or altered.
    func update() async throws -> [TableName] {
        let level = try await control.query("SHOW wal_level").first?[0].string
        guard level == "logical" else {
            throw RunFailure(
                "the server's wal_level is \(level ?? "not known"): set wal_level=logical in "
                    + "postgresql.conf and restart it")
        }
        guard let properties = try await properties() else {
            try await control.query(try await creationStatement())
            return []
        }
        guard settings.publications == .filtered, !properties.isForAllTables else { return [] }
        let coverage = try await settings.coverage(control)
        let removed = properties.isExclusive ? coverage.surplus : []
        let added = coverage.additions(after: removed)
        try await alter(dropping: removed, adding: added)
        let late = try await existing(added.isEmpty ? [] : coverage.unpublished, onlyWritten: true)
            .filter { !coverage.isCopied($0) }
        for table in late {
            log.warning(
                """
                now capturing the table \(table); run an incremental snapshot to capture its \
                existing rows
                """
            )
        }
        return late
    }

    /// Returns whether the publication exists.
    func exists() async throws -> Bool { try await properties() != nil }

    /// Returns the statement that creates the publication.
    ///
    /// - Throws: `RunFailure` if the config does not allow that, or selects no table.
    func creationStatement() async throws -> String {
        let tables: String
        switch settings.publications {
        case .disabled:
            throw RunFailure(
                "the publication \(name) does not exist, and publication.autocreate.mode is "
                    + "disabled: run CREATE PUBLICATION \(name.asName) FOR ALL TABLES"
            )
        case .allTables: tables = " FOR ALL TABLES"
        case .noTables: tables = ""
        case .filtered:
            let captured = try await settings.coverage(control).additions(after: [])
            // Copied tables are added once they exist and have a key.
            guard !captured.isEmpty || settings.capture.copies.includesAll else {
                throw RunFailure(
                    "no table matches table.include.list and the other include and exclude lists")
            }
            tables = captured.isEmpty ? "" : " FOR TABLE \(Self.list(captured))"
        }
        let options = settings.publishesViaRoot ? " WITH (publish_via_partition_root = true)" : ""
        return "CREATE PUBLICATION \(name.asName)\(tables)\(options)"
    }

    /// Checks, before streaming starts, that the publication sends every captured change.
    ///
    /// - Throws: `RunFailure` with the statement that corrects the publication.
    mutating func checkAtStart() async throws {
        let (properties, coverage) = try await checkedState()
        previousTables = coverage.tables
        if settings.publishesViaRoot, !properties.isViaRoot {
            log.warning(
                """
                publish.via.partition.root does not change the existing publication \(name): run \
                ALTER PUBLICATION \(name.asName) SET (publish_via_partition_root = true)
                """)
        }
        for table in coverage.unlogged {
            log.warning("\(table) is not captured because it is unlogged")
        }
        let unpublished = coverage.unpublished.filter {
            settings.publications != .filtered || properties.isForAllTables
                || !coverage.isCopied($0)
        }
        guard !unpublished.isEmpty else { return }
        if requiresAllTables {
            // In mode no_tables the user adds the tables after the connector has started.
            let missed = try await existing(
                unpublished, onlyWritten: settings.publications == .noTables)
            guard missed.isEmpty else { throw failure(unpublished: missed) }
        }
        log.warning("the publication \(name) does not contain \(Self.names(unpublished))")
    }

    // MARK: Streaming

    /// Checks the publication again, since tables can be created or removed from it at any time.
    /// In mode `filtered`, adds new tables.
    ///
    /// - Throws: `RunFailure` if a captured table was written while it was not published.
    mutating func checkWhileStreaming() async throws {
        let (properties, coverage) = try await checkedState()
        guard requiresAllTables, !properties.isForAllTables, coverage.tables != verifiedTables
        else { return }
        try await checkRepairedGaps(coverage)
        previousTables = coverage.tables
        verifiedTables = nil
        let unpublished = try await existing(coverage.unpublished, onlyWritten: false)
        guard !unpublished.isEmpty else {
            verifiedTables = coverage.tables
            return
        }
        if settings.publications == .filtered {
            let added = try await existing(coverage.additions(after: []), onlyWritten: false)
            try await alter(dropping: [], adding: added)
        }
        let missed = try await existing(unpublished, onlyWritten: true)
        guard !missed.isEmpty else { return }
        guard settings.publications == .filtered else { throw failure(unpublished: missed) }
        let late = missed.filter { !coverage.isCopied($0) }
        guard late.isEmpty else { throw failure(addedLate: late) }
    }

    /// Detects tables that were missing from the publication only between two checks.
    private func checkRepairedGaps(_ coverage: PublicationCoverage) async throws {
        let readded = try await existing(coverage.readded(since: previousTables), onlyWritten: true)
            .filter { !coverage.isCopied($0) }
        guard readded.isEmpty else {
            throw RunFailure(
                "\(Self.names(readded)) was dropped from the publication \(name) and added again, "
                    + "so changes in between were not captured. Restart the task to capture "
                    + "further changes, and run an incremental snapshot for the existing rows")
        }
        var late: [TableName] = []
        for table in coverage.newlyListed(since: previousTables)
        where !coverage.isCopied(table.name) {
            if try await wasWrittenBeforeListing(table) { late.append(table.name) }
        }
        guard late.isEmpty else { throw failure(addedLate: late) }
    }

    /// Whether the transaction that wrote the table's first row started between the creation of the
    /// table and the transaction that added it to the publication.
    private func wasWrittenBeforeListing(_ table: PublicationCoverage.Table) async throws -> Bool {
        guard let id = table.id, let entryID = table.entryID else { return false }
        do {
            return try await control.query(
                """
                SELECT age(f.written) > age(r.xmin) AND age(f.written) <= age(t.xmin)
                FROM (SELECT xmin AS written FROM ONLY \(table.name.quoted) LIMIT 1) f,
                    pg_publication_rel r, pg_type t
                WHERE r.oid = \(entryID.asText) AND t.typrelid = \(id.asText)
                """
            ).first?.isTrue(0) ?? false
        } catch let error as PostgresError where ["42P01", "42501"].contains(error.code) {
            // Skip the check if the table was dropped meanwhile, or the user may not read it.
            log.warning("cannot check whether rows of \(table.name) were missed: \(error)")
            return false
        }
    }

    /// The failure for tables that had rows before they were added to the publication.
    func failure(addedLate tables: [TableName]) -> RunFailure {
        RunFailure(
            "rows were written to \(Self.names(tables)) before the table was added to the "
                + "publication \(name), and were not captured. Restart the task to capture further "
                + "changes, and run an incremental snapshot for the existing rows")
    }

    // MARK: Checks

    /// Whether every captured table must be published. Without an include list, a user-maintained
    /// publication selects the tables instead.
    private var requiresAllTables: Bool {
        settings.publications == .filtered || !settings.capture.filters.tables.included.isEmpty
            || !settings.capture.filters.namespaces.included.isEmpty
    }

    private func checkedState() async throws -> (Properties, PublicationCoverage) {
        guard let properties = try await properties() else {
            throw RunFailure("the publication \(name) was dropped: restart the task")
        }
        guard properties.missingOperations.isEmpty else {
            throw RunFailure(
                "the publication \(name) does not publish "
                    + "\(properties.missingOperations.joined(separator: ", ")): run ALTER "
                    + "PUBLICATION \(name.asName) SET (publish = 'insert, update, delete, "
                    + "truncate'), or list the operations in skipped.operations")
        }
        let coverage = try await settings.coverage(control)
        if properties.isViaRoot, let (partition, root) = coverage.hiddenPartitions.first {
            throw RunFailure(
                "the publication \(name) sends the changes of \(partition) as changes of \(root), "
                    + "which is not captured: capture \(root), or run ALTER PUBLICATION "
                    + "\(name.asName) SET (publish_via_partition_root = false)")
        }
        return (properties, coverage)
    }

    private func failure(unpublished tables: [TableName]) -> RunFailure {
        RunFailure(
            "the publication \(name) does not contain \(Self.names(tables)), so changes would be "
                + "missed: run ALTER PUBLICATION \(name.asName) ADD TABLE \(Self.list(tables)), "
                + "set publication.autocreate.mode=filtered, or correct table.include.list")
    }

    // MARK: Statements

    private func properties() async throws -> Properties? {
        let rows = try await control.query(
            """
            SELECT puballtables, pubviaroot,
                pg_has_role(pubowner, 'USAGE') AND NOT EXISTS (
                    SELECT FROM pg_replication_slots WHERE database = current_database()
                        AND plugin = 'pgoutput' AND slot_name <> \(settings.slot.asText)),
                \(Self.operations.map { "pub" + $0.key }.joined(separator: ", "))
            FROM pg_publication WHERE pubname = \(name.asText)
            """)
        guard let row = rows.first else { return nil }
        let missing = Self.operations.enumerated()
            .filter { !row.isTrue(3 + $0.offset) && !settings.capture.skips($0.element.value) }
        return Properties(
            isForAllTables: row.isTrue(0), isViaRoot: row.isTrue(1), isExclusive: row.isTrue(2),
            missingOperations: missing.map(\.element.key))
    }

    /// Returns the tables that still exist; with `onlyWritten`, only those that have data pages.
    private func existing(_ tables: [TableName], onlyWritten: Bool) async throws -> [TableName] {
        guard !tables.isEmpty else { return [] }
        let rows = try await control.query(
            """
            SELECT n.nspname, c.relname, \(onlyWritten ? "pg_relation_size(c.oid) > 0" : "true")
            FROM pg_class c
            JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE (n.nspname, c.relname) IN (VALUES \(Self.pairs(tables)))
            """)
        return rows.filter { $0.isTrue(2) }.map { TableName($0) }.sorted()
    }

    /// Changes the publication's tables in one transaction.
    private func alter(dropping removed: [TableName], adding added: [TableName]) async throws {
        let statements = [("DROP", removed), ("ADD", added)].filter { !$0.1.isEmpty }
            .map { "ALTER PUBLICATION \(name.asName) \($0.0) TABLE \(Self.list($0.1))" }
            .joined(separator: "; ")
        guard !statements.isEmpty else { return }
        do { try await control.query(statements) } catch let error as PostgresError
            where !error.isRetriable
        {
            // A migration has dropped or renamed a table meanwhile, so the next check tries again.
            if error.code == "42P01", settings.capture.copies.includesAll {
                return log.info("cannot update the publication at present: \(error)")
            }
            throw RunFailure(
                "cannot update the publication \(name): \(error). As its owner, run \(statements)"
                    + " and restart the task")
        }
        log.info("updated the publication: \(statements)")
    }

    private static func list(_ tables: [TableName]) -> String {
        tables.map { "ONLY \($0.quoted)" }.joined(separator: ", ")
    }

    private static func pairs(_ tables: [TableName]) -> String {
        tables.map { "(\($0.schema.asText), \($0.name.asText))" }.joined(separator: ", ")
    }

    private static func names(_ tables: [TableName]) -> String {
        tables.map(\.description).joined(separator: ", ")
    }
}

extension PostgresSourceSettings {
    /// Reads the user tables of the database, and their relation to the publication.
    ///
    /// - Parameter assumingPublished: whether to treat every table as published, as is always done
    ///   if the connector does not stream.
    func coverage(
        _ connection: PostgresConnection, assumingPublished: Bool = false
    ) async throws -> PublicationCoverage {
        let isAssumed = assumingPublished || !capture.snapshotMode.streams
        let rows = try await connection.query(
            """
            SELECT n.nspname, c.relname, pn.nspname, p.relname, c.relkind = 'p',
                c.relpersistence = 'p',
                (n.nspname, c.relname) IN (SELECT schemaname, tablename FROM pg_publication_tables
                    WHERE pubname = \(publication.asText)),
                r.oid, c.oid, c.relreplident = 'f' OR EXISTS (SELECT FROM pg_index x
                    WHERE x.indrelid = c.oid AND x.indimmediate AND CASE c.relreplident
                        WHEN 'd' THEN x.indisprimary WHEN 'i' THEN x.indisreplident END),
                c.relkind = 'r' AND EXISTS (SELECT FROM pg_inherits h WHERE h.inhparent = c.oid)
            FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            LEFT JOIN pg_publication_rel r ON r.prrelid = c.oid AND r.prpubid =
                (SELECT oid FROM pg_publication WHERE pubname = \(publication.asText))
            LEFT JOIN pg_inherits i ON c.relispartition AND i.inhrelid = c.oid
            LEFT JOIN pg_class p ON p.oid = i.inhparent
            LEFT JOIN pg_namespace pn ON pn.oid = p.relnamespace
            WHERE c.relkind IN ('r', 'p') AND c.relpersistence <> 't'
                AND n.nspname NOT IN ('pg_catalog', 'information_schema')
            """)
        let tables = rows.map { row in
            PublicationCoverage.Table(
                name: TableName(row), parent: row[2] == .null ? nil : TableName(row, at: 2),
                isPartitioned: row.isTrue(4), isLogged: row.isTrue(5),
                isPublished: isAssumed ? row.isTrue(5) : row.isTrue(6),
                isListed: row[7] != .null, id: row[8].string, entryID: row[7].string,
                hasIdentity: row.isTrue(9), hasHeirs: row.isTrue(10))
        }
        return PublicationCoverage(tables, self)
    }
}
