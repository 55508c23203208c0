import BrokerCore
import ClientCore
import KafkaConfig

/// Derives the client configs with which a node's gateway and Connect worker connect to it. They
/// never use the node's own credentials or certificate.
extension BrokerConfig {
    private func securityProtocol(_ listener: NodeOptions.Listener) -> SecurityProtocol {
        listeners.first { $0.name == listener.name }?.securityProtocol ?? .plaintext
    }

    func usesSASL(_ listener: NodeOptions.Listener) -> Bool { securityProtocol(listener).usesSASL }

    /// Properties of clients that connect to a listener.
    func clientProperties(_ listener: NodeOptions.Listener) -> [String: String] {
        let values = values(ofListener: listener.name)
        var properties = [
            "bootstrap.servers": "\(BrokerAddress(host: listener.host, port: listener.port))",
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
