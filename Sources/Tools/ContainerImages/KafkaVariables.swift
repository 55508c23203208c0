import CommandLineSupport
import Foundation
import KafkaConfig
import KafkaText

/// The environment variables by which Kafka's container images are configured: `KAFKA_*` for
/// `apache/kafka` and `confluentinc/cp-kafka`, and `KAFKA_CFG_*` for `bitnami/kafka`.
package struct KafkaVariables {
    /// An environment variable and the broker config key that its name maps to.
    private struct Variable {
        let name: String
        let key: String
        let value: String

        /// Whether a broker has a config of that name.
        var isKnown: Bool { ConfigKeyKinds([key: value]).unknown.isEmpty }

        /// Whether Bitnami's image defines the name.
        var isBitnamis: Bool { name.hasPrefix(bitnamiPrefix) || bitnamiAliases[name] != nil }
    }

    private static let bitnamiPrefix = "KAFKA_CFG_"
    /// The `KAFKA_*` variables of the JVM and the images' scripts, which are not broker configs.
    private static let notConfigs: Set<String> = [
        "KAFKA_VERSION", "KAFKA_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS",
        "KAFKA_GC_LOG_OPTS", "KAFKA_LOG4J_OPTS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_LOG4J_LOGGERS",
        "KAFKA_TOOLS_LOG4J_LOGLEVEL", "KAFKA_JMX_OPTS", "KAFKA_JMX_HOSTNAME", "KAFKA_JMX_PORT",
        "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_SSL_KEYSTORE_FILENAME",
        "KAFKA_SSL_KEYSTORE_CREDENTIALS", "KAFKA_SSL_KEY_CREDENTIALS",
        "KAFKA_SSL_TRUSTSTORE_FILENAME", "KAFKA_SSL_TRUSTSTORE_CREDENTIALS",
    ]
    /// Bitnami's older variable names and their config keys, which the naming rule does not yield.
    private static let bitnamiAliases = [
        "KAFKA_LOGS_DIRS": "log.dirs", "KAFKA_SEGMENT_BYTES": "log.segment.bytes",
        "KAFKA_MAX_MESSAGE_BYTES": "message.max.bytes",
    ]

    /// The prefixes of the variables that only Bitnami's scripts read.
    private static let bitnamiScriptPrefixes = [
        "KAFKA_TLS_", "KAFKA_CERTIFICATE_", "KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS",
        "KAFKA_CLIENT_LISTENER_NAME", "KAFKA_CLIENT_SASL_MECHANISM", "KAFKA_BROKER_USER",
        "KAFKA_BROKER_PASSWORD", "KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD",
        "KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD", "KAFKA_INITIAL_CONTROLLERS",
        "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_SKIP_KRAFT_STORAGE_INIT",
    ]

    /// Whether the defaults and scripts of Bitnami's image apply.
    let isBitnami: Bool
    /// The environment variables that set configs, sorted by name.
    private let variables: [Variable]

    /// Selects the variables of `environment` that set configs.
    ///
    /// - Parameter hasBitnamiFiles: whether files are mounted that only Bitnami's scripts read.
    package init(_ environment: [String: String], hasBitnamiFiles: Bool = false) {
        let names = environment.keys
        let usesScripts = names.contains { name in
            Self.bitnamiAliases[name] != nil
                || Self.bitnamiScriptPrefixes.contains { name.hasPrefix($0) }
        }
        // A leftover KAFKA_CFG_* variable alone must not bring Bitnami's default users, stores and
        // random cluster ID to a node that was written for another image.
        let isForApache =
            names.contains("KAFKA_PROCESS_ROLES") && !names.contains("KAFKA_CFG_PROCESS_ROLES")
            && !usesScripts && !hasBitnamiFiles
        let isBitnami =
            environment["BITNAMI_APP_NAME"] == "kafka"
            || (!isForApache && names.contains { $0.hasPrefix(Self.bitnamiPrefix) })
        self.isBitnami = isBitnami
        variables = environment.sorted { $0.key < $1.key }.compactMap { name, value in
            if let key = BrokerConfig.key(ofVariable: name, prefix: Self.bitnamiPrefix) {
                // Bitnami maps every underscore to a dot, and then restores it in the listener
                // names `sasl_ssl` and `sasl_plaintext`.
                let key = key.replacing("sasl.ssl", with: "sasl_ssl")
                    .replacing("sasl.plaintext", with: "sasl_plaintext")
                return Variable(name: name, key: key, value: value)
            }
            guard !Self.notConfigs.contains(name),
                let key = BrokerConfig.key(ofVariable: name, prefix: "KAFKA_")
            else { return nil }
            guard isBitnami else { return Variable(name: name, key: key, value: value) }
            // Most of Bitnami's other KAFKA_* variables are for its scripts: see `BitnamiImage`.
            let variable = Variable(name: name, key: Self.bitnamiAliases[name] ?? key, value: value)
            return variable.isKnown ? variable : nil
        }
    }

    /// The names of the environment variables that map to a known broker config.
    var knownNames: [String] { variables.filter(\.isKnown).map(\.name) }

    /// A warning that these variables have no effect without `--container`; empty if none of them
    /// maps to a known broker config.
    package var warningsIfIgnored: [String] {
        let names = knownNames
        guard !names.isEmpty else { return [] }
        return [
            "These environment variables apply only in the container image, and have no effect "
                + "here: \(names.joined(separator: ", ")). Set the keys in the config file or as "
                + "MARTLET_* variables, or start the node with --container."
        ]
    }

    /// The variable that sets `process.roles`, whose spelling shows the image that the variables
    /// were written for; `nil` if there is none, or one of each spelling.
    private var roles: Variable? {
        let found = variables.filter { $0.key == "process.roles" }
        return found.count == 1 ? found.first : nil
    }

    /// Returns the variable that overrides `variable`, because it is spelled like the roles.
    private func overriding(_ variable: Variable) -> Variable? {
        guard let roles, variable.isBitnamis != roles.isBitnamis else { return nil }
        return variables.first { $0.key == variable.key && $0.isBitnamis == roles.isBitnamis }
    }

    /// A warning for each variable that is spelled for another image than the roles are.
    var warningsOfOtherImage: [String] {
        guard let roles else { return [] }
        return variables.filter { $0.isBitnamis != roles.isBitnamis && $0.isKnown }.map {
            let effect =
                overriding($0).map { "It has no effect, because \($0.name) is set. Remove it." }
                ?? "It sets \($0.key) here, although the original image may ignore it. Rename or "
                + "remove it."
            return "\($0.name) is spelled for another image than \(roles.name). \(effect)"
        }
    }

    /// Returns the configs that the variables set.
    ///
    /// - Throws: `Failure` for a malformed value, or for two variables that disagree about a key
    ///   if the spelling of the roles does not decide between them.
    package func entries() throws(Failure) -> [PropertiesFile.Entry] {
        var entries: [PropertiesFile.Entry] = []
        var firstByKey: [String: Variable] = [:]
        for variable in variables where overriding(variable) == nil {
            if let first = firstByKey[variable.key], first.value != variable.value {
                throw Failure(
                    "\(first.name) and \(variable.name) set \(variable.key) to different values.",
                    remedy: "Remove one of them.")
            }
            firstByKey[variable.key] = variable
            // The images append KEY=VALUE to a properties file, so backslash escapes and continued
            // lines apply. Published JAAS values rely on that.
            do throws(PropertiesError) {
                entries += try PropertiesFile.parse("\(variable.key)=\(variable.value)")
            } catch {
                throw Failure(
                    "Cannot parse \(variable.name): \(error.reason).",
                    remedy: "Write the value as in a properties file, with \\\\ for a backslash.")
            }
        }
        // Drop an empty `advertised.listeners`, which compose files of controller-only nodes often
        // set.
        return entries.filter { $0.key != "advertised.listeners" || !$0.value.isEmpty }
    }
}
