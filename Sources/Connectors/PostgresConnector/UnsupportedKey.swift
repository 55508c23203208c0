import ConnectWorkerCore
import KafkaText

/// A config key of Debezium, the JDBC connectors or the JDBC driver that is not implemented and
/// cannot be ignored, because it affects results or security. Only its default is accepted.
struct UnsupportedKey: Sendable {
    let name: String
    private let accepted: [String]
    private let remedy: String

    /// - Parameter accepted: values without effect, besides the empty string. Case is ignored.
    init(_ name: String, accepts accepted: [String] = [], _ remedy: String) {
        self.name = name
        self.accepted = accepted
        self.remedy = remedy
    }

    /// Returns the error for a value; nil if it is accepted. The value may be a secret, so the
    /// error does not contain it.
    func error(for value: String) -> String? {
        let value = value.javaTrimmed.lowercased()
        guard !value.isEmpty, !accepted.contains(where: { $0.lowercased() == value }) else {
            return nil
        }
        let allowed = accepted.joined(separator: " or ")
        return "\(name) is \(accepted.isEmpty ? "not supported" : "only supported as \(allowed)"). "
            + remedy
    }
}

extension [UnsupportedKey] {
    /// Returns a validation error for each of these keys that `config` sets.
    func errors(in config: [String: String]) -> [(key: String, error: String)] {
        compactMap { key in config[key.name].flatMap(key.error).map { (key.name, $0) } }
    }
}

/// Fails a task whose config has validation errors. A stored config is not validated again when
/// the worker loads it.
func requireValidConfig(_ errors: [(key: String, error: String)]) throws {
    guard !errors.isEmpty else { return }
    let messages = errors.map { $1.hasBytePrefix($0) ? $1 : "\($0): \($1)" }
    throw RunFailure("invalid connector configuration: \(messages.joined(separator: "; "))")
}
