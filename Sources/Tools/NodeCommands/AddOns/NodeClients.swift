import BrokerCore
import CommandLineSupport
import KafkaConfig
import KafkaText

/// Derives the client configs with which a node's add-ons connect to it. They
/// never use the node's own credentials or certificate.
extension BrokerConfig {
    private func securityProtocol(_ listener: NodeOptions.Listener) -> SecurityProtocol {
        listeners.first { $0.name == listener.name }?.securityProtocol ?? .plaintext
    }

    func usesSASL(_ listener: NodeOptions.Listener) -> Bool { securityProtocol(listener).usesSASL }

    /// Properties of clients that have no user behind them, overridden by `own`. They prefer a
    /// listener without SASL, because they have no credentials unless the config file gives some.
    func clientProperties(
        _ listeners: [NodeOptions.Listener], _ own: [String: String]
    ) -> [String: String] {
        let listener = listeners.first { !usesSASL($0) } ?? listeners.first
        return (listener.map(clientProperties) ?? [:]).merging(own) { $1 }
    }

    /// Properties of clients that connect to a listener.
    func clientProperties(_ listener: NodeOptions.Listener) -> [String: String] {
        let values = values(ofListener: listener.name)
        var properties = [
            "bootstrap.servers": "\(HostPort(host: listener.host, port: Int(listener.port)))",
            "security.protocol": securityProtocol(listener).rawValue,
        ]
        let known = ["PLAIN", "SCRAM-SHA-512", "SCRAM-SHA-256"]
        let enabled = values.list(.saslEnabledMechanisms)
        properties["sasl.mechanism"] = known.first { enabled.contains($0) }
        for key: ConfigKey<String> in [
            .sslTruststoreLocation, .sslTruststorePassword, .sslTruststoreCertificates,
        ] {
            properties[key.name] = values.text(key)
        }
        // As for the listener itself, its own file overrides inline certificates without a prefix.
        let inline = ConfigKey.sslTruststoreCertificates
        if values.ownText(.sslTruststoreLocation)?.isEmpty == false,
            values.ownText(inline) == nil
        {
            properties[inline.name] = nil
        }
        return properties
    }
}

extension [String: String] {
    /// Returns the entries whose keys start with `prefix`, without it and with trimmed values.
    package func keys(under prefix: String) -> [String: String] {
        reduce(into: [:]) { found, entry in
            guard entry.key.hasPrefix(prefix) else { return }
            found[String(entry.key.dropFirst(prefix.count))] = entry.value.trimmed
        }
    }
}
