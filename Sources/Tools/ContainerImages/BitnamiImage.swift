import CommandLineSupport
import KafkaConfig
import StorageCommand

/// The TLS, SASL and quorum settings that the scripts of `bitnami/kafka` derive from variables.
struct BitnamiImage {
    /// A config file that is mounted at one of these paths is used alone, without the variables.
    static let mountedConfigs = configDirectories.reversed().map { $0 + "server.properties" }

    /// A SASL user.
    typealias Credentials = (user: String, password: String)

    /// The environment variables that Bitnami's image evaluates with a shell, and their
    /// replacements. The entry point of Martlet's image evaluates and removes them.
    private static let unsupported = [
        "KAFKA_NODE_ID_COMMAND": "KAFKA_CFG_NODE_ID",
        "KAFKA_BROKER_ID_COMMAND": "KAFKA_CFG_NODE_ID",
        "KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND": "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS",
        "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS_COMMAND":
            "KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS",
        "KAFKA_INITIAL_CONTROLLERS_COMMAND": "KAFKA_INITIAL_CONTROLLERS",
        "KAFKA_EXTRA_FLAGS": "KAFKA_CFG_* variables",
    ]
    private static let configDirectories = ["/opt/bitnami/kafka/config/", "/bitnami/kafka/config/"]
    /// The paths of the stores and the JAAS file that the scripts read.
    static let securityFiles = configDirectories.flatMap { [$0 + "certs", $0 + "kafka_jaas.conf"] }

    /// The password of each user for which the environment sets none.
    private static let defaultPassword = "bitnami"

    let container: Container
    /// The configs that the user has set. They override all derived ones.
    private let given: [String: String]

    /// - Throws: `Failure` for a variable that Martlet does not support.
    init(_ container: Container, given: [String: String]) throws(Failure) {
        for (name, other) in Self.unsupported.sorted(by: <) where container[name] != nil {
            throw Failure("\(name) is not supported.", remedy: "Use \(other) instead.")
        }
        self.container = container
        self.given = given
    }

    /// Returns the quorum, TLS and SASL configs that Bitnami's scripts derive from the environment.
    func configs() throws(Failure) -> [String: String] {
        // Bitnami's image starts from Kafka's sample config file, which is for a single node.
        var configs = [
            "offsets.topic.replication.factor": "1", "transaction.state.log.min.isr": "1",
            "transaction.state.log.replication.factor": "1",
        ]
        if given["controller.quorum.voters"] == nil {
            configs["controller.quorum.bootstrap.servers"] = "localhost:9093"
        }
        for (name, securityProtocol) in listeners {
            let prefix = "listener.name.\(name.lowercased())."
            if securityProtocol.hasSuffix("SSL") {
                configs.merge(try tlsConfigs()) { $1 }
                configs[prefix + "ssl.client.auth"] = container["KAFKA_TLS_\(name)_CLIENT_AUTH"]
            }
            if securityProtocol.hasPrefix("SASL") {
                configs["sasl.enabled.mechanisms"] = mechanisms.joined(separator: ",")
                for (key, value) in try saslConfigs(of: name) { configs[prefix + key] = value }
            }
        }
        return configs
    }

    /// Whether formatting stores SCRAM credentials, which no JAAS or config file overrides.
    var usesSCRAM: Bool { mechanisms.contains { $0.hasPrefix("SCRAM") } }

    /// Returns a warning if a user of a SASL listener has the image's well-known default password.
    func warnings() throws(Failure) -> [String] {
        let secured = listeners.filter { $0.securityProtocol.hasPrefix("SASL") }.map(\.name)
        guard !secured.isEmpty, !hasJAASFile || usesSCRAM else { return [] }
        var users = [("KAFKA_CLIENT_PASSWORDS", try clients())]
        if secured.contains(interBrokerListener) {
            users.append(("KAFKA_INTER_BROKER_PASSWORD", [try credentials("INTER_BROKER")]))
        }
        if secured.contains(where: controllerListeners.contains) {
            users.append(("KAFKA_CONTROLLER_PASSWORD", [try credentials("CONTROLLER")]))
        }
        return users.flatMap { variable, users in
            users.filter { $0.password == Self.defaultPassword }.map {
                "The SASL user '\($0.user)' has the default password of Bitnami's image. "
                    + "Set \(variable)."
            }
        }
    }

    /// Whether `KAFKA_SKIP_KRAFT_STORAGE_INIT` leaves formatting to the user.
    var skipsFormatting: Bool {
        ["1", "yes", "true"].contains(
            container["KAFKA_SKIP_KRAFT_STORAGE_INIT"]?.lowercased() ?? "")
    }

    /// Returns the cluster ID from `KAFKA_CLUSTER_ID`, or else from `KAFKA_KRAFT_CLUSTER_ID`.
    func clusterID() throws(Failure) -> String? {
        let older = try value("KAFKA_KRAFT_CLUSTER_ID")
        return try value("KAFKA_CLUSTER_ID") ?? older
    }

    /// Returns the options of `storage format` for the initial voters and SCRAM users.
    func formatOptions(_ node: NodeProperties) throws(Failure) -> [String] {
        var options: [String] = []
        if node.isController, node.staticVoters.isEmpty {
            if let voters = try value("KAFKA_INITIAL_CONTROLLERS") {
                options = ["--initial-controllers", voters]
            } else if (given["controller.quorum.bootstrap.servers"] ?? "").commaSeparated.count > 1
            {
                // Require the initial voters: if formatted with `--standalone`, each controller
                // would elect itself in a quorum of its own.
                throw Failure(
                    "KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS lists several controllers, "
                        + "so the initial voters are unknown.",
                    remedy: "Set KAFKA_INITIAL_CONTROLLERS too.")
            } else {
                options = ["--standalone"]
            }
        }
        guard listeners.contains(where: { $0.securityProtocol.hasPrefix("SASL") }) else {
            return options
        }
        for mechanism in mechanisms where mechanism.hasPrefix("SCRAM") {
            var users = try clients()
            if given["sasl.mechanism.inter.broker.protocol"] == mechanism {
                users.append(try credentials("INTER_BROKER"))
            }
            if given["sasl.mechanism.controller.protocol"] == mechanism {
                users.append(try credentials("CONTROLLER"))
            }
            for (user, password) in users {
                options += ["--add-scram", "\(mechanism)=[name=\(user),password=\(password)]"]
            }
        }
        return options
    }

    /// Returns a variable's value, or the contents of the file that `NAME_FILE` names.
    func value(_ name: String) throws(Failure) -> String? {
        guard let path = container[name + "_FILE"] else { return container[name] }
        return try Container.secret(at: path, namedBy: name + "_FILE")
    }

    /// The listeners that the node binds or connects to.
    var listeners: [(name: String, securityProtocol: String)] {
        var protocols: [String: String] = [:]
        for entry in (given["listener.security.protocol.map"] ?? "").uppercased().commaSeparated {
            let parts = entry.split(separator: ":").map { String($0).trimmed }
            if parts.count == 2 { protocols[parts[0]] = parts[1] }
        }
        let bound = (given["listeners"] ?? "").uppercased().commaSeparated.map {
            String($0.prefix { $0 != ":" })
        }
        return (bound + controllerListeners).map { ($0, protocols[$0] ?? $0) }
    }

    private var controllerListeners: [String] {
        (given["controller.listener.names"] ?? "CONTROLLER").uppercased().commaSeparated
    }

    private var interBrokerListener: String {
        given["inter.broker.listener.name"]?.uppercased() ?? "INTERNAL"
    }

    private var hasJAASFile: Bool {
        container.firstExisting(Self.configDirectories.map { $0 + "kafka_jaas.conf" }) != nil
    }

    /// The enabled SASL mechanisms.
    var mechanisms: [String] {
        (given["sasl.enabled.mechanisms"] ?? "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512").commaSeparated
    }

    /// Returns the configs for the stores in the directory `certs`.
    func tlsConfigs() throws(Failure) -> [String: String] {
        let type = try value("KAFKA_TLS_TYPE")?.uppercased() ?? "JKS"
        guard type == "JKS" || type == "PEM" else {
            throw Failure("KAFKA_TLS_TYPE=\(type) is invalid.", remedy: "Use JKS or PEM.")
        }
        func file(_ name: String) -> String? {
            container.firstExisting(Self.configDirectories.map { "\($0)certs/kafka.\(name)" })
        }
        func contents(_ path: String?) throws(Failure) -> String? {
            guard let path else { return nil }
            return try TextFile.read(path)
        }
        let password = try value("KAFKA_CERTIFICATE_PASSWORD")
        let trusted =
            try value("KAFKA_TLS_TRUSTSTORE_FILE") ?? file("truststore.\(type.lowercased())")
        guard trusted != nil || given.keys.contains(where: { $0.contains("ssl.truststore.") })
        else {
            // Require a trust store: without one, the node would accept client certificates from
            // every public CA.
            throw Failure(
                "A TLS listener requires the trust store kafka.truststore.\(type.lowercased()), "
                    + "which was not found.",
                remedy: "Mount it in /opt/bitnami/kafka/config/certs, or set "
                    + "KAFKA_TLS_TRUSTSTORE_FILE.")
        }
        var configs = ["ssl.keystore.type": type, "ssl.truststore.type": type]
        configs["ssl.client.auth"] = try value("KAFKA_TLS_CLIENT_AUTH") ?? "required"
        configs["ssl.key.password"] = password
        if type == "PEM" {
            configs["ssl.keystore.key"] = try contents(file("keystore.key"))
            configs["ssl.keystore.certificate.chain"] = try contents(file("keystore.pem"))
            configs["ssl.truststore.certificates"] = try contents(trusted)
        } else {
            configs["ssl.keystore.location"] = file("keystore.jks")
            configs["ssl.truststore.location"] = trusted
            configs["ssl.keystore.password"] = password
            configs["ssl.truststore.password"] = password
        }
        return configs
    }

    /// Returns the configs of a SASL listener, without the listener's prefix.
    private func saslConfigs(of listener: String) throws(Failure) -> [String: String] {
        var configs: [String: String] = [:]
        var enabled = mechanisms
        var users = try clients()
        var own: Credentials?
        if controllerListeners.contains(listener) {
            enabled = (given["sasl.mechanism.controller.protocol"] ?? "").commaSeparated
            configs["sasl.enabled.mechanisms"] = given["sasl.mechanism.controller.protocol"]
            users = []
            own = try credentials("CONTROLLER")
        } else if listener == interBrokerListener {
            own = try credentials("INTER_BROKER")
        }
        // If `kafka_jaas.conf` is mounted, derive no JAAS configs from the environment variables.
        guard !hasJAASFile else { return configs }
        for mechanism in enabled where mechanism == "PLAIN" || mechanism.hasPrefix("SCRAM") {
            configs["\(mechanism.lowercased()).sasl.jaas.config"] = Self.jaasConfig(
                mechanism, own: own, accepting: users + (own.map { [$0] } ?? []))
        }
        return configs
    }

    /// Returns a `sasl.jaas.config` for PLAIN or SCRAM.
    ///
    /// - Parameters:
    ///   - own: the credentials for outgoing connections.
    ///   - users: the users that a PLAIN listener accepts.
    static func jaasConfig(
        _ mechanism: String, own: Credentials?, accepting users: [Credentials]
    ) -> String {
        func quoted(_ text: String) -> String {
            "\"\(text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\""))\""
        }
        let module = mechanism == "PLAIN" ? "plain.PlainLoginModule" : "scram.ScramLoginModule"
        var words = ["org.apache.kafka.common.security.\(module) required"]
        if let own {
            words += ["username=\(quoted(own.user))", "password=\(quoted(own.password))"]
        }
        if mechanism == "PLAIN" { words += users.map { "user_\($0.user)=\(quoted($0.password))" } }
        return words.joined(separator: " ") + ";"
    }

    /// Returns the SASL user and password for inter-broker or controller connections.
    private func credentials(_ role: String) throws(Failure) -> Credentials {
        let fallback = role == "CONTROLLER" ? "controller_user" : "user"
        return (
            try value("KAFKA_\(role)_USER") ?? fallback,
            try value("KAFKA_\(role)_PASSWORD") ?? Self.defaultPassword
        )
    }

    /// Returns the users of `KAFKA_CLIENT_USERS`.
    func clients() throws(Failure) -> [Credentials] {
        func list(_ name: String, _ olderName: String, _ fallback: String) throws(Failure)
            -> [String]
        {
            let text = try value(container[olderName] == nil ? name : olderName) ?? fallback
            return text.split { $0 == "," || $0 == ";" || $0.isWhitespace }.map(String.init)
        }
        let users = try list("KAFKA_CLIENT_USERS", "KAFKA_BROKER_USER", "user")
        let passwords = try list(
            "KAFKA_CLIENT_PASSWORDS", "KAFKA_BROKER_PASSWORD", Self.defaultPassword)
        guard users.count == passwords.count else {
            throw Failure(
                "KAFKA_CLIENT_USERS has \(users.count) entries, and KAFKA_CLIENT_PASSWORDS has "
                    + "\(passwords.count).", remedy: "Give one password for each user.")
        }
        return zip(users, passwords).map { ($0, $1) }
    }
}
