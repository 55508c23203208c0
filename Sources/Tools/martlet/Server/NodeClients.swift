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
        let enabled = values.list("sasl.enabled.mechanisms")
        properties["sasl.mechanism"] = known.first { enabled.contains($0) }
        for key in ["location", "password", "certificates"] {
            let key = "ssl.truststore.\(key)"
            properties[key] = values.text(key)
        }
        // As for the listener itself, its own file overrides inline certificates without a prefix.
        let inline = "ssl.truststore.certificates"
        if values.ownValue("ssl.truststore.location")?.text?.isEmpty == false,
            values.ownValue(inline) == nil
        {
            properties[inline] = nil
        }
        return properties
    }
}
