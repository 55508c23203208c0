import ChangeCapture
import ConnectWorkerCore
import Logging
import PostgresWire

/// Checks that the server's settings and the user's privileges allow a source to run.
struct SourceValidation {
    typealias Errors = [(key: String, error: String)]

    private let settings: PostgresSourceSettings
    private let control: PostgresConnection

    /// The longest wait for each response of the server.
    private static let timeoutSeconds: Int64 = 20

    /// Connects to the server, and returns each key that prevents the source from running.
    static func errors(_ settings: PostgresSourceSettings) async -> Errors {
        do {
            var address = try settings.address()
            let keys = PostgresAddress.Keys(
                server: "database.hostname", user: "database.user", password: "database.password",
                database: "database.dbname")
            if let failure = await address.connectionErrors(keys).first {
                let port = "Check the port \(settings.port): \(failure.error)"
                let isUnreachable = failure.key == keys.server && !failure.error.contains("TLS")
                return isUnreachable ? [failure, ("database.port", port)] : [failure]
            }
            address.socketTimeoutSeconds = timeoutSeconds
            let validation = SourceValidation(
                settings: settings, control: try await PostgresConnection.open(address))
            var errors = try await validation.tableErrors()
            guard settings.capture.snapshotMode.streams else { return errors }
            errors += try await validation.replicationErrors(address)
            return errors + (try await validation.publicationErrors())
        } catch {
            return [("database.hostname", "Cannot check the server: \(error)")]
        }
    }

    private var publication: Publication {
        Publication(settings, control, Logger(label: "martlet.connect"))
    }

    private func replicationErrors(_ address: PostgresAddress) async throws -> Errors {
        let level = try await control.query("SHOW wal_level").first?[0].string
        guard level == "logical" else {
            let reason =
                "The server's wal_level is \(level ?? "not known"): run ALTER SYSTEM SET "
                + "wal_level = logical, and restart it"
            return [("database.hostname", reason)]
        }
        do {
            _ = try await PostgresConnection.open(address, isReplication: true)
            return []
        } catch let error as PostgresError where error.code == "42501" {
            let reason =
                "The user \(settings.user) may not stream changes: run ALTER ROLE "
                + "\(settings.user.asName) REPLICATION"
            return [("database.user", reason)]
        } catch let error as PostgresError where error.code == "53300" {
            // All WAL senders are in use, possibly by the task that the new config replaces.
            return []
        }
    }

    /// Creates a missing publication in a transaction that is rolled back. Hosted databases grant
    /// that right through roles of their own, so the catalog does not show it.
    private func publicationErrors() async throws -> Errors {
        guard try await !publication.exists() else { return [] }
        let statement: String
        do { statement = try await publication.creationStatement() } catch let failure as RunFailure
        {
            let key = settings.publications == .disabled ? "publication.name" : "table.include.list"
            return [(key, failure.description)]
        }
        var errors: Errors = []
        do {
            try await control.query("BEGIN; SET LOCAL lock_timeout = 2000; \(statement)")
        } catch let error as PostgresError where error.code != nil {
            // Other errors, such as a lock timeout, need not recur when the task starts.
            if error.code == "42501" {
                let reason =
                    "The user \(settings.user) cannot create the publication: \(error). As a "
                    + "superuser, run \(statement)"
                errors = [("publication.autocreate.mode", reason)]
            }
        }
        try await control.query("ROLLBACK")
        return errors
    }

    /// Reports the tables that the first snapshot must read and the user may not.
    private func tableErrors() async throws -> Errors {
        let slots = try await control.query(
            "SELECT 1 FROM pg_replication_slots WHERE slot_name = \(settings.slot.asText)")
        guard settings.capture.snapshotMode.rows != .never, slots.isEmpty else { return [] }
        let denied = try await control.query(
            """
            SELECT n.nspname, c.relname
            FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE c.relkind IN ('r', 'p') AND NOT (has_any_column_privilege(c.oid, 'SELECT')
                AND has_schema_privilege(n.oid, 'USAGE'))
            """)
        let unreadable = Set(denied.map { TableName($0) })
        let filters = settings.capture.filters
        let exists = try await publication.exists()
        let publishesAll = !exists && settings.publications != .noTables
        let captured = try await settings.coverage(control, assumingPublished: publishesAll)
            .captured
        let tables = filters.snapshotOrder(of: captured)
            .filter { unreadable.contains($0) && filters.snapshotStatement(for: $0) == nil }
        guard !tables.isEmpty else { return [] }
        let user = settings.user.asName
        let schemas = Set(tables.map(\.schema.asName)).sorted().joined(separator: ", ")
        let reason =
            "The user \(settings.user) may not read all captured tables: run GRANT USAGE ON SCHEMA "
            + "\(schemas) TO \(user); GRANT SELECT ON "
            + "\(tables.map(\.quoted).joined(separator: ", ")) TO \(user)"
        return [("database.user", reason)]
    }
}
