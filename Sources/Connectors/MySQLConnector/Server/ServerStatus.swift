import ChangeCapture
import MySQLCore

/// The server does not have the binlog from the stored offset on.
struct MissingPosition: Error, CustomStringConvertible {
    let reason: String

    var description: String {
        "cannot resume because \(reason). Connect to a server that has the changes, or set "
            + "snapshot.mode=when_needed to take a new snapshot"
    }
}

/// The settings of a server that change data capture depends on.
struct ServerStatus: Sendable {
    private static let names = [
        "version", "log_bin", "binlog_format", "binlog_row_image", "gtid_mode",
        "binlog_row_value_options", "log_slave_updates", "log_replica_updates",
        "lower_case_table_names", "character_set_server", "collation_server", "have_backup_locks",
    ]
    private let variables: [String: String]

    init(_ connection: MySQLConnection) async throws {
        let names = Self.names.map { "'\($0)'" }.joined(separator: ", ")
        let rows = try await connection.query(
            "SHOW GLOBAL VARIABLES WHERE Variable_name IN (\(names))")
        variables = Dictionary(rows.map { ($0[0] ?? "", $0[1] ?? "") }) { first, _ in first }
    }

    /// Returns the value of a global variable; empty if the server does not have it.
    subscript(name: String) -> String { variables[name] ?? "" }

    var isMariaDB: Bool { self["version"].contains("MariaDB") }
    /// Whether every transaction has a GTID.
    var hasGTIDs: Bool { isMariaDB || self["gtid_mode"] == "ON" }
    var foldsCase: Bool { self["lower_case_table_names"] != "0" }

    /// Whether the server is MySQL in at least this version.
    private func isMySQL(since version: [Int]) -> Bool {
        let own = self["version"].split { !$0.isNumber }.prefix(3).compactMap { Int($0) }
        return !isMariaDB && !own.lexicographicallyPrecedes(version)
    }

    private var statusStatement: String {
        isMySQL(since: [8, 2]) ? "SHOW BINARY LOG STATUS" : "SHOW MASTER STATUS"
    }

    // MARK: Positions

    /// Returns the end of the binlog, and the databases that it includes or omits, if any.
    func position(_ connection: MySQLConnection) async throws -> (
        offset: BinlogOffset, only: [String], ignored: [String]
    ) {
        guard let row = try await connection.query(statusStatement).first, let file = row[0],
            let position = row[1].flatMap({ Int64($0) })
        else {
            throw MySQLError.unsupported("the server has no binlog; set log_bin and restart it")
        }
        var offset = BinlogOffset(file: file, position: position)
        if isMariaDB {
            offset.gtids = try await gtids("@@global.gtid_binlog_pos", connection)
        } else if hasGTIDs {
            offset.gtids = GTIDSet(row[4] ?? "")
        }
        let lists = [row[2], row[3]].map { ($0 ?? "").split(separator: ",").map(String.init) }
        return (offset, lists[0], lists[1])
    }

    /// Returns the position of the session's consistent snapshot or, outside of one, of the last
    /// commit that is visible. Only MariaDB and Percona Server report it.
    func snapshotPosition(_ connection: MySQLConnection) async throws -> BinlogOffset {
        let rows = try await connection.query("SHOW STATUS LIKE 'binlog_snapshot_%'")
        func value(_ name: String) -> String? {
            rows.first { $0[0]?.lowercased() == "binlog_snapshot_" + name }?[1]
        }
        guard let file = value("file"), let position = value("position").flatMap({ Int64($0) })
        else { throw MySQLError.malformed("the snapshot has no binlog position") }
        return BinlogOffset(file: file, position: position)
    }

    /// Returns the value of an expression that is a set of GTIDs.
    func gtids(_ expression: String, _ connection: MySQLConnection) async throws -> GTIDSet {
        guard let set = GTIDSet(try await connection.query("SELECT \(expression)").first?[0] ?? "")
        else { throw MySQLError.malformed("\(expression) is not a valid GTID set") }
        return set
    }

    /// Checks that the server has executed the transactions that the connector has read. The server
    /// itself would stream from a position that it does not know.
    ///
    /// - Throws: `MissingPosition`.
    func requireTransactions(
        of offset: BinlogOffset, _ config: MySQLConfig, _ connection: MySQLConnection
    ) async throws {
        guard config.capture.snapshotMode.streams,
            let read = offset.gtids?.filter(config.gtidSources.passes)
        else { return }
        guard hasGTIDs else {
            throw MissingPosition(
                reason: "the offset has GTIDs, but the server has gtid_mode=\(self["gtid_mode"]) "
                    + "(gtid.ignore.on.recovery=true resumes by file and position)")
        }
        let executed = try await gtids(
            isMariaDB ? "@@global.gtid_binlog_pos" : "@@global.gtid_executed", connection)
        guard !read.isSubset(of: executed) else { return }
        throw MissingPosition(
            reason: "the connector has read the transactions '\(read)', but the server has only "
                + "'\(executed)'")
    }

    // MARK: Validation

    /// Returns the settings and privileges that the config needs and the server lacks, each with
    /// the statement that fixes it.
    func problems(
        _ config: MySQLConfig, _ connection: MySQLConnection
    ) async throws -> [(key: String, error: String)] {
        var found: [String] = []
        if self["log_bin"] != "ON" {
            found.append(
                "The binlog is disabled. Set log_bin in the server's option file and restart it.")
        }
        if config.capture.snapshotMode.streams {
            found += settingProblems + (try await replicaProblems(connection))
        }
        var problems = found.isEmpty ? [] : [("database.hostname", found.joined(separator: " "))]
        if let problem = try await grantProblem(config, connection) {
            problems.append(("database.user", problem))
        }
        if config.capture.isReadOnly, config.readsSignals, !hasGTIDs {
            problems.append(
                (
                    "read.only",
                    "read.only=true needs gtid_mode=ON, but the server has \(self["gtid_mode"]). "
                        + "Enable GTIDs, or set read.only=false."
                ))
        }
        return problems.map { (key: $0.0, error: $0.1) }
    }

    /// Returns the error of a locking mode that the server lacks, which affects only snapshots.
    func lockProblems(_ config: MySQLConfig) -> [(key: String, error: String)] {
        guard config.locking.isPercona, self["have_backup_locks"] != "YES" else { return [] }
        let error =
            "snapshot.locking.mode=\(config.locking.rawValue) needs the backup locks of Percona "
            + "Server, which this server (\(self["version"])) lacks. Use minimal or none."
        return [("snapshot.locking.mode", error)]
    }

    private var settingProblems: [String] {
        let required = [
            ("binlog_format", "ROW"), ("binlog_row_image", "FULL"),
            ("binlog_row_value_options", ""),
        ]
        return required.filter { self[$0.0] != $0.1 }.map { name, value in
            let isPersistent = isMySQL(since: [8])
            return "\(name) is \(self[name]). Run: SET \(isPersistent ? "PERSIST" : "GLOBAL") "
                + "\(name) = '\(value)';"
                + (isPersistent ? "" : " and set it in the server's option file.")
        }
    }

    private func replicaProblems(_ connection: MySQLConnection) async throws -> [String] {
        guard self["log_slave_updates"] == "OFF" || self["log_replica_updates"] == "OFF" else {
            return []
        }
        let isRenamed = isMySQL(since: [8, 0, 26])
        let rows = try await unlessDenied(
            isRenamed ? "SHOW REPLICA STATUS" : "SHOW SLAVE STATUS", connection)
        // The first column is the state of the replication thread, which is empty if it is stopped.
        guard rows?.contains(where: { $0[0]?.isEmpty == false }) == true else { return [] }
        return [
            "The server is a replica that does not log replicated changes. Set "
                + "\(isRenamed ? "log_replica_updates" : "log_slave_updates") in its option file "
                + "and restart it."
        ]
    }

    private func grantProblem(
        _ config: MySQLConfig, _ connection: MySQLConnection
    ) async throws -> String? {
        let grants = try await Grants(connection)
        var missing: [String] = []
        if !grants.has("SELECT") { missing.append("SELECT") }
        let locks = config.locking != .none && config.capture.snapshotMode.name != "never"
        if locks, !grants.allowFlush, !grants.has("LOCK TABLES") {
            missing.append("RELOAD")
        }
        if config.capture.snapshotMode.streams, !grants.has("REPLICATION SLAVE", globally: true) {
            missing.append("REPLICATION SLAVE")
        }
        if try await unlessDenied(statusStatement, connection) == nil {
            missing.append("REPLICATION CLIENT")
        }
        guard !missing.isEmpty else { return nil }
        let account = try await connection.query("SELECT CURRENT_USER()").first?[0] ?? ""
        let at = account.lastIndex(of: "@") ?? account.endIndex
        let name = "'\(account[..<at])'@'\(account[at...].dropFirst())'"
        return "The account lacks privileges. Run: GRANT \(missing.joined(separator: ", ")) ON *.* "
            + "TO \(name);"
    }

    /// Runs a statement. Returns nil if the account lacks the privilege.
    private func unlessDenied(_ statement: String, _ connection: MySQLConnection) async throws
        -> [TextRow]?
    {
        do { return try await connection.query(statement) } catch MySQLError.server(1227, _) {
            return nil
        }
    }
}

/// The privileges of a connection's account.
struct Grants {
    private let lines: [Substring]

    init(_ connection: MySQLConnection) async throws {
        lines = try await connection.query("SHOW GRANTS").compactMap { row in
            row[0].map { $0.split(separator: " TO ").first ?? "" }
        }
    }

    /// Whether the account may request the global read lock.
    var allowFlush: Bool { has("RELOAD", globally: true) || has("FLUSH_TABLES", globally: true) }

    /// Returns whether the account has a privilege on any object or, with `globally`, on all.
    func has(_ privilege: String, globally: Bool = false) -> Bool {
        lines.contains {
            ($0.contains(privilege) || $0.contains("ALL PRIVILEGES"))
                && (!globally || $0.hasSuffix(" ON *.*"))
        }
    }
}
