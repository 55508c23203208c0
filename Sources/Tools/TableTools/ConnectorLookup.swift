import ClusterDiagnosis
import KafkaText
import MartletHTTPClient
import ToolSupport

/// The REST API of a Connect worker.
struct ConnectService {
    let url: String
    /// Long by default, because the worker validates a config by connecting to the database.
    var timeoutSeconds: Int64 = 120

    /// Returns the body of a successful response.
    ///
    /// - Throws: `Failure` with the worker's message.
    @discardableResult
    func send(_ method: String, _ path: String, _ body: JSONValue? = nil) throws -> JSONValue {
        guard
            let endpoint = HTTPEndpoint((url.hasSuffix("/") ? String(url.dropLast()) : url) + path)
        else { throw Failure.usage("--connect expects a URL, such as http://localhost:8083.") }
        var call = HTTPCall(
            method, endpoint, headers: [("Content-Type", "application/json")],
            body: body?.bytes ?? [])
        call.maxResponseBytes = 32 << 20
        call.timeout = .seconds(timeoutSeconds)
        let reply: HTTPReply
        do { reply = try blocking { [call] in try await call.send() } } catch {
            throw Failure(
                "Cannot reach the Connect worker \(url): \(error)",
                remedy: "Pass the URL of a running worker with --connect.")
        }
        let json = (try? JSONValue(parsing: reply.body)) ?? .null
        guard (200...299).contains(reply.status) else {
            throw Failure(
                "The Connect worker \(url) has responded with status \(reply.status)"
                    + (json["message"]?.string.map { ": \($0)" } ?? "."))
        }
        return json
    }
}

/// A PostgreSQL, MySQL or MariaDB source connector of a worker.
struct RemoteConnector {
    let name: String
    let config: [String: String]
    let service: ConnectService

    var isPostgres: Bool { config["connector.class"]?.lowercased().contains("postgres") == true }

    /// Returns whether the connector already sends copies of a topic's table (ADR 86).
    func copies(_ topic: String) -> Bool {
        config["martlet.table.copies"]?.lowercased() == "true"
            || config[Self.tokenKey(topic)] != nil
    }

    /// Whether transforms change its events, so that they need not be the rows of one table.
    var hasTransforms: Bool { config["transforms"]?.javaTrimmed.isEmpty == false }

    /// Makes the connector copy a topic's table again.
    func requestCopy(of topic: String, token: Int64) throws {
        try service.send(
            "PATCH", "/connectors/\(PercentEncoding.encode(name))/config",
            .object(JSONObject([(Self.tokenKey(topic), .string("\(token)"))])))
    }

    private static func tokenKey(_ topic: String) -> String { "martlet.table.copy.\(topic)" }
}

/// Whether a connector sends changes.
enum ConnectorState {
    case running
    case idle(reason: String)
    /// It is stalled or retries after an error, and may recover by itself.
    case retrying(reason: String)
    /// The workers could not be queried.
    case unknown(reason: String)
}

/// Finds the connector that writes a `cdc` table's topic.
struct ConnectorLookup {
    static let options: [OptionSpec] = [
        .value(
            "--connect", label: "url",
            help: "The REST API of a Connect worker. By default, the cluster's workers are used."),
        .value(
            "--connector", label: "name", help: "The connector, if several could write the topic."),
    ]

    /// A group that the user may not describe is not listed, so it looks like an absent one.
    private static let noWorkers =
        "no Connect worker is running, or this user lacks the DESCRIBE permission on its group."

    private let urls: [String]
    private let name: String?

    /// Uses the cluster's workers.
    init(_ cluster: AdminSession) throws {
        name = nil
        urls = try cluster.call { try await $0.connectWorkerURLs() }
    }

    init(_ options: ParsedOptions, _ cluster: AdminSession) throws {
        name = options.value("--connector")
        urls =
            try options.value("--connect").map { [$0] }
            ?? cluster.call { try await $0.connectWorkerURLs() }
    }

    /// - Throws: `Failure` unless exactly one connector matches.
    func connector(of table: TableOverview) throws -> RemoteConnector {
        var found: [RemoteConnector] = []
        var failure: (any Error)?
        for url in urls {
            do { found += try connectors(at: ConnectService(url: url)) } catch { failure = error }
        }
        let wanted = name ?? table.status?.connector
        found = found.filter { connector in
            wanted.map { $0 == connector.name }
                ?? connector.config["topic.prefix"].map { table.topic.hasPrefix($0 + ".") } ?? false
        }
        let names = Set(found.map(\.name)).sorted()
        if let connector = found.first, names.count == 1 { return connector }
        guard names.isEmpty else {
            throw Failure(
                "The connectors \(names.joined(separator: ", ")) could write \(table.topic).",
                remedy: "Select one with --connector.")
        }
        throw failure
            ?? Failure(
                "No PostgreSQL or MySQL connector of Martlet was found that writes \(table.topic).",
                remedy: "Select it with --connect and --connector. To rebuild from another source, "
                    + "use --from snapshot or --from topic.")
    }

    /// Queries the workers, and returns the state of each connector.
    func states(of connectors: [String]) -> [ConnectorState] {
        var runs: [ConnectRun] = []
        var failure = urls.isEmpty ? Self.noWorkers : nil
        for url in urls {
            let service = ConnectService(url: url, timeoutSeconds: 5)
            do {
                let response = try service.send("GET", "/connectors?expand=status")
                runs += try ConnectRun.all(in: response, at: url)
            } catch { failure = (error as? Failure)?.message ?? "\(url): \(error)" }
        }
        return connectors.map { name in
            let own = runs.filter { $0.connector == name }
            guard !own.isEmpty else {
                return failure.map { .unknown(reason: $0) }
                    ?? .idle(reason: "No running worker has the connector \(name).")
            }
            guard
                let run = own.first(where: \.isIdle)
                    ?? own.first(where: { $0.isRetrying || $0.isStalled })
            else { return .running }
            let error = run.error.map { ": \($0)" } ?? "."
            if run.isIdle { return .idle(reason: "The connector \(name) is \(run.state)\(error)") }
            return .retrying(reason: "The connector \(name) makes no progress\(error)")
        }
    }

    private func connectors(at service: ConnectService) throws -> [RemoteConnector] {
        (try service.send("GET", "/connectors?expand=info").object?.members ?? []).compactMap {
            entry in
            var config: [String: String] = [:]
            for one in entry.value["info"]?["config"]?.object?.members ?? [] {
                config[one.name] = one.value.string
            }
            let kind = config["connector.class"]?.lowercased() ?? ""
            guard
                ["postgresconnector", "mysqlconnector", "mariadbconnector"].contains(
                    where: kind.hasSuffix),
                config["martlet.runtime"]?.lowercased() != "java"
            else { return nil }
            return RemoteConnector(name: entry.name, config: config, service: service)
        }
    }
}
