import ChangeCapture
import KafkaText
import ToolSupport

/// Checks that each pattern of `martlet tables capture --tables` selects a table. The connector
/// accepts one that does not, because it copies tables that are created later.
struct TableSelection {
    private static let key = "table.include.list"

    /// The connector's config.
    let config: [String: String]
    let service: ConnectService

    /// Rejects the patterns that match no table, or warns if that cannot be determined.
    ///
    /// - Throws: `Failure`, which names the patterns.
    func check(_ list: String, _ console: Console) throws {
        // `--config table.include.list` replaces the option.
        guard config[Self.key] == list, let connector = config["connector.class"] else { return }
        let patterns = NamePattern.split(list).filter { !$0.isEmpty }
        let isPostgres = connector.lowercased().contains("postgres")
        let form = isPostgres ? "SCHEMA.TABLE" : "DATABASE.TABLE"
        let bare = patterns.filter { $0.allSatisfy { $0.isLetter || $0.isNumber || $0 == "_" } }
        guard bare.isEmpty else {
            throw Failure(Self.message(bare), remedy: "Name each table as \(form).")
        }
        guard isPostgres else {
            console.error(
                "Warning: --tables is not checked against this database. A name that matches no "
                    + "table gets no topic, so compare martlet tables --list with your list.")
            return
        }
        let unmatched = try unmatched(patterns, connector)
        guard unmatched.isEmpty else {
            throw Failure(
                Self.message(unmatched),
                remedy: "Check the \(form) names. To include a table that will be created later, "
                    + "pass the list with --config \(Self.key)=LIST instead of --tables.")
        }
    }

    private static func message(_ patterns: [String]) -> String {
        "No table that can be captured matches "
            + patterns.map { "'\($0)'" }.joined(separator: ", ") + " in --tables."
    }

    /// Queries the worker, because only it may have the password and a route to the database.
    private func unmatched(_ patterns: [String], _ connector: String) throws -> [String] {
        // Without copies, validation rejects a new filtered publication that would be empty.
        var probe = config.merging([
            "name": "martlet_table_check", "publication.name": "martlet_table_check",
            "publication.autocreate.mode": "filtered", "martlet.table.copies": "false",
        ]) { $1 }
        var unmatched: [String] = []
        for pattern in patterns {
            probe[Self.key] = pattern.replacing(",", with: "\\,")
            let body = JSONObject(probe.sorted { $0.key < $1.key }.map { ($0, .string($1)) })
            let path = "/connector-plugins/\(PercentEncoding.encode(connector))/config/validate"
            let keys = try service.send("PUT", path, .object(body))["configs"]?.array ?? []
            let invalid = keys.compactMap { $0["value"] }.filter {
                $0["errors"]?.array?.isEmpty == false
            }
            // Creating the connector reports a failed connection.
            if invalid.contains(where: { $0["name"]?.string?.hasPrefix("database.") == true }) {
                break
            }
            let errors = invalid.flatMap { $0["errors"]?.array ?? [] }.compactMap(\.string)
            if errors.contains(where: { $0.contains("no table matches") }) {
                unmatched.append(pattern)
            }
        }
        return unmatched
    }
}
