import ConnectCore
import ConnectWorkerCore
import Foundation
import KafkaConfig
import KafkaText

/// The endpoints that create and reconfigure connectors, and config validation.
extension ConnectAPI {
    /// A request to create or update a connector, with its complete config.
    struct Request: Sendable {
        var name: String
        /// JSON nulls are kept as nil values.
        var config: [String: String?]
        var target = TargetState.started
        /// Whether validation contacts the external system. A worker that starts does not, so that
        /// an outage there cannot stop it.
        var checksConnection = true
    }

    func configure(_ route: APIRoute, _ body: ConnectValue?) async throws(APIError) -> Reply {
        switch route {
        case .create: return try await put(try Self.request(body), replaces: false)
        case .setConfig(let name):
            let config = try Self.properties(body, "the config")
            return try await put(Request(name: name, config: config), replaces: true)
        case .patchConfig(let name):
            var config: [String: String?] = try known(name)
            for (key, value) in try Self.properties(body, "the config patch") {
                // A null value removes the key.
                if let value { config[key] = value } else { config.removeValue(forKey: key) }
            }
            var reply = try await put(Request(name: name, config: config), replaces: true)
            reply.status = 200
            return reply
        case .setTasks(let name):
            _ = try known(name)
            let tasks = try (body?.array ?? []).map { task throws(APIError) in
                try Self.properties(task, "a task config").compactMapValues { $0 }
            }
            try await make(.tasks(name, tasks), name)
            return Reply()
        default: preconditionFailure("the route \(route) belongs to another handler")
        }
    }

    /// Creates a connector or replaces its config.
    func put(_ request: Request, replaces: Bool) async throws(APIError) -> Reply {
        // Contact the external system and the JVM before taking the mutex, so that a slow one does
        // not delay the requests for other connectors.
        let first = try await validate(request, replaces, after: nil)
        let outcome = await mutex.take { () async -> Result<(String, isNew: Bool), APIError> in
            do throws(APIError) {
                return .success(try await decide(request, replaces, after: first))
            } catch {
                return .failure(error)
            }
        }
        let (name, isNew) = try outcome.get()
        if cluster == nil, let failure = await worker.settle(name, { _ in }) {
            throw APIError(500, failure)
        }
        return Reply(
            status: isNew ? 201 : 200, body: info(name),
            location: isNew ? "/connectors/\(name)" : nil)
    }

    /// A config that has passed validation, with its redacted secrets restored.
    private struct ValidConfig {
        let name: String
        let config: [String: String]
        let choice: RuntimeChoice
        let isNew: Bool
        let unknownKeys: [String]
    }

    /// - Parameter first: the result of the request's earlier validation, if any. Neither the
    ///   external system nor the JVM is then contacted again.
    /// - Throws: 409 if the connector exists and may not be replaced, 400 for an invalid config.
    private func validate(
        _ request: Request, _ replaces: Bool, after first: ValidConfig?
    ) async throws(APIError) -> ValidConfig {
        var request = request
        try request.addName()
        let name = request.name
        let old = worker.update { $0.config(of: name) }
        if old != nil, !replaces { throw APIError(409, "Connector \(name) already exists") }
        let given = request.config.compactMapValues { $0 }
        let config = old.map { Secrets.restored(given, from: $0) } ?? given
        request.config.merge(config.mapValues { $0 as String? }) { $1 }
        let known = first?.config == config ? first?.choice : nil
        let choice = known ?? worker.environment.choice(for: config)
        if let error = choice.unrequestedMove(from: worker.profile(of: name)?.runtime) {
            throw APIError(400, error)
        }
        try await rejectPlaceholders(in: config, old: old, choice.runtime)
        if first != nil, choice.runtime == .java {
            return ValidConfig(
                name: name, config: config, choice: choice, isNew: old == nil, unknownKeys: [])
        }
        let check = try await validation(
            of: request.config, choice, connects: request.checksConnection && first == nil)
        guard check.errors.isEmpty else {
            let count = check.errors.count
            throw APIError(
                400,
                "Connector configuration is invalid and contains the following \(count) error(s):\n"
                    + check.errors.joined(separator: "\n")
                    + "\nUse PUT /connector-plugins/CLASS/config/validate to list the errors for "
                    + "each key"
            )
        }
        return ValidConfig(
            name: name, config: config, choice: choice, isNew: old == nil,
            unknownKeys: check.unknownKeys)
    }

    /// Throws 400 if a config would store the placeholder as a password.
    private func rejectPlaceholders(
        in config: [String: String], old: [String: String]?, _ runtime: ConnectorRuntime
    ) async throws(APIError) {
        let changed = config.filter { $1.contains(Secrets.placeholder) && $1 != old?[$0] }
        guard !changed.isEmpty else { return }
        let environment = worker.environment
        let resolved = environment.resolvedIfPossible(config)
        if runtime == .java { await environment.java?.learnPasswords(of: [resolved]) }
        let keys = environment.passwords(in: resolved, runtime).withPlaceholder(in: changed)
        guard !keys.isEmpty else { return }
        throw APIError(
            400,
            "The password in \(keys.joined(separator: ", ")) is \(Secrets.placeholder), but the "
                + "connector has no stored password that this could stand for. Submit the password "
                + "itself")
    }

    /// Validates a config and stores it as the connector's.
    private func decide(
        _ request: Request, _ replaces: Bool, after first: ValidConfig
    ) async throws(APIError) -> (String, isNew: Bool) {
        let valid = try await validate(request, replaces, after: first)
        let name = valid.name
        let config = valid.config
        let prefixes = (try? worker.environment.plugins.connector(config))?.prefixes ?? []
        for key in valid.unknownKeys where !prefixes.contains(where: key.hasPrefix) {
            worker.environment.log.warning(
                "connector \(name): ignoring the unknown config key \(key)")
        }
        let change = ConnectWorkerCore.ConfigChange.connector(
            name, config: config, target: request.target)
        if let cluster {
            try await mappingErrors { try await cluster.write(change) }
        } else {
            worker.update { $0.apply(change) }
        }
        return (name, valid.isNew)
    }

    /// Validates each key of a config for the native runtime.
    ///
    /// - Parameter connects: whether to contact the external system if all keys are valid.
    /// - Throws: 400 if the connector class is missing or unknown.
    func check(_ config: [String: String?], connects: Bool) async throws(APIError) -> ConfigCheck {
        let given = config.compactMapValues { $0 }
        let environment = worker.environment
        let hasChoice = environment.java != nil || given[ConnectorRuntime.keyName] != nil
        do throws(ConfigError) {
            let resolved = try environment.variables.resolve(given)
            let plugin = try environment.plugins.connector(resolved)
            var check = ConfigCheck(
                config, resolved: resolved, plugin.kind,
                own: plugin.keys + (hasChoice ? [ConnectorRuntime.key] : []),
                catalog: environment.catalog, worker: environment.settings.properties,
                together: { config in
                    environment.settings.overridePolicy.violations(in: config)
                        + plugin.check(config) + exactlyOnceErrors(plugin, config)
                        + taskErrors(plugin.kind, config)
                })
            if connects, check.errors.isEmpty {
                check.add(await ConnectionCheck.run { await plugin.checkConnection(resolved) })
            }
            return check
        } catch { throw APIError(400, environment.secrets(of: given).hide(error.description)) }
    }

    /// Returns the errors in client overrides and topic creation rules, which would fail each task.
    private func taskErrors(
        _ kind: ConnectorKind, _ config: [String: String]
    ) -> [(key: String, error: String)] {
        let settings = worker.environment.settings
        let log = worker.environment.log
        let errors = ClientConfigs(worker: settings.properties, connector: config, log: log)
            .overrideErrors(kind)
        guard kind == .source, settings.createsTopics else { return errors }
        do throws(ConfigError) { _ = try TopicRules(config) } catch {
            switch error {
            case .missing(let name), .invalidValue(let name, _, _):
                return errors + [(key: name, error: error.description)]
            default: return errors + [(key: "topic.creation.groups", error: error.description)]
            }
        }
        return errors
    }

    private func exactlyOnceErrors(
        _ plugin: ConnectorPlugin, _ config: [String: String]
    ) -> [(key: String, error: String)] {
        guard plugin.kind == .source else { return [] }
        // Ignore settings that cannot be decoded here; the connector's own validation reports them.
        let delivers = try? plugin.deliversExactlyOnce(config)
        return worker.environment.settings.exactlyOnceSources.errors(
            in: config, delivers: delivers)
    }

    // MARK: Bodies

    private static func request(_ body: ConnectValue?) throws(APIError) -> Request {
        guard let map = body?.map else {
            throw APIError(400, "The request body must be {\"name\": …, \"config\": {…}}")
        }
        var request = Request(name: "", config: [:])
        for entry in map.entries {
            switch entry.key.string {
            case "name": request.name = entry.value.string ?? ""
            case "config": request.config = try properties(entry.value, "config")
            case "initial_state" where !entry.value.isNull:
                request.target = try target(entry.value)
            case "initial_state": break
            case let key:
                throw APIError(
                    400,
                    "Unknown field '\(key ?? "")' in the request body; expected name, config or "
                        + "initial_state"
                )
            }
        }
        return request
    }

    private static func target(_ value: ConnectValue) throws(APIError) -> TargetState {
        switch value.string?.uppercased() {
        case "RUNNING": return .started
        case "PAUSED": return .paused
        case "STOPPED": return .stopped
        default: throw APIError(400, "initial_state must be RUNNING, PAUSED or STOPPED")
        }
    }

    /// Converts a JSON object to properties. Numbers and booleans become strings.
    static func properties(
        _ body: ConnectValue?, _ what: String
    ) throws(APIError) -> [String: String?] {
        guard let map = body?.map else {
            throw APIError(400, "Expected \(what) as a JSON object: {\"key\": \"value\"}")
        }
        var properties: [String: String?] = [:]
        for entry in map.entries {
            let key = entry.key.string ?? ""
            switch entry.value {
            case .null: properties.updateValue(nil, forKey: key)
            case .string(let text): properties[key] = text
            case .boolean(let value): properties[key] = value ? "true" : "false"
            case .int64(let number): properties[key] = String(number)
            case .float64(let number): properties[key] = String(number)
            default:
                throw APIError(
                    400, "The value of \(key) must be a string, not an object or an array")
            }
        }
        return properties
    }
}

extension ConnectAPI.Request {
    /// Adds the name to the config, where Kafka Connect also stores it.
    fileprivate mutating func addName() throws(APIError) {
        name = name.trimmingCharacters(in: .whitespacesAndNewlines)
        guard let given = config["name"] ?? nil else {
            config["name"] = name
            return
        }
        if name.isEmpty { name = given }
        guard given.hasSameBytes(as: name) else {
            throw APIError(
                400,
                "Connector name configuration (\(given)) doesn't match connector name in the URL "
                    + "(\(name))")
        }
    }
}
