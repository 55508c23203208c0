import CommandLineSupport
import KafkaConfig
import KafkaText

/// The configs that the scripts of `apache/kafka` and `confluentinc/cp-kafka` derive from
/// variables.
enum ApacheImage {
    /// The cluster ID used for formatting if the environment does not set `CLUSTER_ID`.
    static let defaultClusterID = "5L6g3nShT-eMCtK--X86sw"
    /// A config file that is mounted here replaces the image's own.
    static let mountedConfig = "/mnt/shared/config/server.properties"

    /// Returns the `ssl.*` configs for the stores and password files under `/etc/kafka/secrets`.
    ///
    /// The scripts read these variables only if the name of an advertised listener ends in `SSL`,
    /// and those of the trust store only if `KAFKA_SSL_CLIENT_AUTH` enables client certificates.
    /// They then override other settings. Otherwise, the files that exist are only fallbacks.
    static func tlsConfigs(
        _ container: Container
    ) throws(Failure) -> (overrides: [String: String], fallbacks: [String: String]) {
        let secrets = container.root + "/etc/kafka/secrets/"
        let usesTLS = container["KAFKA_ADVERTISED_LISTENERS"]?.contains("SSL://") == true
        let checksClients = container["KAFKA_SSL_CLIENT_AUTH"]?.hasPrefix("requ") == true
        var overrides: [String: String] = [:]
        var fallbacks: [String: String] = [:]
        for part in ["key", "keystore", "truststore"] {
            let isRead = usesTLS && (part != "truststore" || checksClients)
            for (suffix, key) in [("FILENAME", "location"), ("CREDENTIALS", "password")] {
                let variable = "KAFKA_SSL_\(part.uppercased())_\(suffix)"
                guard let file = container[variable], isRead || TextFile.exists(secrets + file)
                else { continue }
                var value = secrets + file
                if key == "password" { value = try Container.secret(at: value, namedBy: variable) }
                if isRead {
                    overrides["ssl.\(part).\(key)"] = value
                } else {
                    fallbacks["ssl.\(part).\(key)"] = value
                }
            }
        }
        return (overrides, fallbacks)
    }

    /// Returns a value for `listeners` that binds the advertised ports on all interfaces.
    static func listeners(advertised: String) -> String {
        advertised.commaSeparated.map { listener in
            guard let (name, address) = HostPort.parseListener(listener), let name else {
                return listener
            }
            return "\(name)://0.0.0.0:\(address.port)"
        }.joined(separator: ",")
    }
}
