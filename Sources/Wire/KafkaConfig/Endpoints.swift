import KafkaText

extension HostPort {
    /// Parses an entry of `controller.quorum.bootstrap.servers`.
    ///
    /// - Throws: `ConfigError.invalidValue` if the entry is not `host:port`.
    init(bootstrapServer text: String) throws(ConfigError) {
        guard let address = HostPort(text) else {
            throw .invalidValue(
                name: "controller.quorum.bootstrap.servers", value: text,
                reason: "Each entry should be in the form {host}:{port}")
        }
        self = address
    }
}

/// A static voter of the metadata quorum: an entry of `controller.quorum.voters`.
public struct QuorumVoter: Sendable, Equatable {
    /// Node id of the voter.
    public let id: Int32
    /// The voter's address.
    public let address: HostPort

    /// Parses `id@host:port` entries.
    ///
    /// - Throws: `ConfigError.invalidValue` for a malformed entry, a negative id or a duplicate id.
    static func parse(_ entries: [String]) throws(ConfigError) -> [QuorumVoter] {
        var voters: [QuorumVoter] = []
        for entry in entries {
            let parts = entry.split(separator: "@", omittingEmptySubsequences: false)
            guard parts.count == 2, let id = Int32(parts[0]), id >= 0,
                let address = HostPort(parts[1]),
                !voters.contains(where: { $0.id == id })
            else {
                throw .invalidValue(
                    name: "controller.quorum.voters", value: entry,
                    reason: "Each entry should be in the form {id}@{host}:{port}, with a unique id")
            }
            voters.append(QuorumVoter(id: id, address: address))
        }
        return voters
    }
}

/// The security protocol of a listener.
public enum SecurityProtocol: String, Sendable, Equatable, CaseIterable {
    case plaintext = "PLAINTEXT"
    case ssl = "SSL"
    case saslPlaintext = "SASL_PLAINTEXT"
    case saslSSL = "SASL_SSL"

    /// All names, in Apache Kafka's order.
    static let names = allCases.map(\.rawValue)

    /// The protocol's id in broker registrations and Metadata (KIP-103).
    public var code: Int16 {
        switch self {
        case .plaintext: 0
        case .ssl: 1
        case .saslPlaintext: 2
        case .saslSSL: 3
        }
    }

    /// Returns whether any listener is named after a TLS or SASL protocol. Controller listeners
    /// default to PLAINTEXT only if none is.
    static func protects(_ listenerNames: [String]) -> Bool {
        listenerNames.contains { SecurityProtocol(rawValue: $0) ?? .plaintext != .plaintext }
    }

    /// Whether clients must authenticate with SASL.
    public var usesSASL: Bool { self == .saslPlaintext || self == .saslSSL }
}
