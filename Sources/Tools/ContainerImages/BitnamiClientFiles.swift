import CommandLineSupport
import KafkaConfig

extension BitnamiImage {
    /// The files in which Bitnami's image configures the tools for the node's client listener.
    static let clientFiles = ["producer", "consumer"].map {
        "/opt/bitnami/kafka/config/\($0).properties"
    }

    /// Returns the contents of `clientFiles`: the node's stores, and the credentials of the first
    /// client user if the listener `KAFKA_CLIENT_LISTENER_NAME` uses SASL.
    func clientConfigs() throws(Failure) -> [String: String] {
        var configs: [String: String] = [:]
        if listeners.contains(where: { $0.securityProtocol.hasSuffix("SSL") }) {
            configs = try tlsConfigs()
            configs["ssl.client.auth"] = nil
        }
        let name = try value("KAFKA_CLIENT_LISTENER_NAME")?.uppercased() ?? "CLIENT"
        let strongest = ["SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"].first(
            where: mechanisms.contains)
        guard let listener = listeners.first(where: { $0.name == name }),
            listener.securityProtocol.hasPrefix("SASL"), let client = try clients().first,
            let mechanism = container["KAFKA_CLIENT_SASL_MECHANISM"] ?? strongest
        else { return configs }
        configs["security.protocol"] = listener.securityProtocol
        configs["sasl.mechanism"] = mechanism
        configs["sasl.jaas.config"] = Self.jaasConfig(mechanism, own: client, accepting: [])
        return configs
    }
}
