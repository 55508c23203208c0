import ConnectCore
import ConnectWorkerCore
import KafkaConfig

/// The result of validating a config in the runtime that would run it.
struct ConfigValidation: Sendable {
    /// The response of `PUT /connector-plugins/CLASS/config/validate`.
    let body: ConnectValue
    let errors: [String]
    /// The keys that a native connector does not read.
    var unknownKeys: [String] = []
}

extension ConnectAPI {
    /// Validates each key of a config.
    ///
    /// - Parameters:
    ///   - choice: the runtime that the config selects.
    ///   - connects: whether to contact the external system if all keys are valid.
    /// - Throws: 400 if the connector class is missing or unknown, 500 if the JVM is not available.
    func validation(
        of config: [String: String?], _ choice: RuntimeChoice, connects: Bool
    ) async throws(APIError) -> ConfigValidation {
        let environment = worker.environment
        let given = config.compactMapValues { $0 }
        guard let name = given["connector.class"] else {
            throw APIError(400, "Connector config contains no connector type")
        }
        var javaError: APIError?
        if choice.runtime == .java {
            do throws(APIError) { return try await validateInJava(config, connects) } catch {
                // For a built-in connector, the native errors show why it needs the JVM.
                let isBuiltIn = (try? environment.plugins.connector(given)) != nil
                guard isBuiltIn, choice != .forced(.java) else { throw error }
                javaError = error
            }
        }
        var check = try await check(config, connects: connects && javaError == nil)
        if let value = given[ConnectorRuntime.keyName], value.contains("${") {
            let error = "The runtime cannot be the variable \(value); use auto, native or java"
            check.add([(key: ConnectorRuntime.keyName, error: error)])
        }
        if let javaError {
            let error = "The JVM cannot run this config either: \(javaError.message)"
            check.add([(key: ConnectorRuntime.keyName, error: error)])
        }
        return ConfigValidation(
            body: APIBody.check(check, of: name), errors: check.errors, unknownKeys: check.unknown)
    }

    private func validateInJava(
        _ config: [String: String?], _ connects: Bool
    ) async throws(APIError) -> ConfigValidation {
        let given = config.compactMapValues { $0 }
        var body =
            try await callJava("validate", config, ["connects": .boolean(connects)]).map ?? [:]
        let secrets = worker.environment.secrets(of: given)
        let passwords = worker.environment.passwords(in: given, .java)
        var errors: [String] = []
        let entries = (body["configs"]?.array ?? []) + [Self.runtimeEntry(given)]
        body["configs"] = .array(
            entries.map { entry in
                guard var fields = entry.map, var value = fields["value"]?.map else { return entry }
                let found = (value["errors"]?.array ?? []).compactMap(\.string).map(secrets.hide)
                errors += found
                value["errors"] = .array(found.map { .string($0) })
                if let name = value["name"]?.string, given[name] != nil,
                    let text = value["value"]?.string
                {
                    value["value"] = .string(passwords.shown(text, of: name))
                }
                fields["value"] = .map(value)
                return .map(fields)
            })
        body["error_count"] = .int64(Int64(errors.count))
        return ConfigValidation(body: .map(body), errors: errors)
    }

    /// Returns the validation of `martlet.runtime`, which Apache Kafka does not know.
    private static func runtimeEntry(_ config: [String: String]) -> ConnectValue {
        var errors: [ConnectValue] = []
        do throws(ConfigError) { _ = try ConnectorRuntime.key.parse(config) } catch {
            errors = [.string(error.description)]
        }
        let name = ConnectorRuntime.keyName
        let value: ConnectMap = [
            "name": .string(name), "value": .string(config[name] ?? "auto"),
            "recommended_values": .array([]), "errors": .array(errors), "visible": .boolean(true),
        ]
        return .map([
            "definition": APIBody.definition(ConfigKeyInfo(ConnectorRuntime.key)),
            "value": .map(value),
        ])
    }

    /// Sends a request about a connector's config to the JVM, and hides secrets in its error.
    func callJava(
        _ op: String, _ config: [String: String?], _ fields: ConnectMap = [:]
    ) async throws(APIError) -> ConnectValue {
        var fields = fields
        fields["config"] = .hostConfig(config)
        let host: JavaHost
        do throws(RunFailure) { host = try worker.environment.javaHost() } catch {
            throw APIError(400, error.trace)
        }
        do throws(APIError) { return try await host.call(op, fields) } catch {
            let secrets = worker.environment.secrets(of: config.compactMapValues { $0 })
            throw APIError(error.status, secrets.hide(error.message))
        }
    }
}
