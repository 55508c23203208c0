import KafkaConfig
import KafkaText
import ToolSupport

/// The configs that the scripts of `apache/kafka` and `confluentinc/cp-kafka` derive from
/// variables.
enum ApacheImage {
    /// The cluster ID used for formatting if the environment does not set `CLUSTER_ID`.
    static let defaultClusterID = "5L6g3nShT-eMCtK--X86sw"
    /// A config file that is mounted here replaces the image's own.
    static let mountedConfig = "/mnt/shared/config/server.properties"

    /// Returns the `ssl.*` configs for the stores and password files under `/etc/kafka/secrets`.
    static func tlsConfigs(_ container: Container) throws(Failure) -> [String: String] {
        let secrets = container.root + "/etc/kafka/secrets/"
        var configs: [String: String] = [:]
        for store in ["keystore", "truststore"] {
            let file = container["KAFKA_SSL_\(store.uppercased())_FILENAME"]
            configs["ssl.\(store).location"] = file.map { secrets + $0 }
        }
        for part in ["key", "keystore", "truststore"] {
            let variable = "KAFKA_SSL_\(part.uppercased())_CREDENTIALS"
            guard let file = container[variable] else { continue }
            configs["ssl.\(part).password"] = try Container.secret(
                at: secrets + file, namedBy: variable)
        }
        return configs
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
