import BrokerCore
import KafkaConfig
import KafkaSecurity
import KafkaText

/// The SASL settings for authenticating clients to this node, and this node to other nodes:
/// `sasl.*`, or `listener.name.NAME.sasl.*` for one listener.
public struct SaslOptions: Sendable {
    /// The SASL mechanisms, users and session limits of each SASL listener, by listener name.
    var listeners: [String: SaslRules] = [:]
    /// The token validation rules of the OAUTHBEARER listeners, by listener name.
    var tokens: [String: TokenRules] = [:]
    /// The keytab and mapping rules of the GSSAPI listeners, by listener name.
    var kerberos: [String: KerberosSettings] = [:]
    /// This node's credentials for other brokers and for controllers; `nil` if the listener does
    /// not use SASL.
    var broker: PeerCredentials?
    var controller: PeerCredentials?
    /// `sasl.server.max.receive.size`, the maximum frame size before authentication, by listener
    /// name.
    var frameBytes: [String: Int] = [:]

    /// Creates options with SASL disabled.
    init() {}

    /// - Parameter isAlone: whether there are no other nodes to authenticate to.
    /// - Throws: `NodeError` for an invalid or unsupported setting, with the key, its value and the
    ///   remedy.
    init(_ config: BrokerConfig, isAlone: Bool) throws(NodeError) {
        for listener in config.listeners where listener.securityProtocol.usesSASL {
            let rules = try Self.rules(of: listener.name, config)
            listeners[listener.name] = rules
            let values = config.values(ofListener: listener.name)
            frameBytes[listener.name] = Int(values.number("sasl.server.max.receive.size"))
            if rules.mechanisms.contains(.oauthBearer) {
                tokens[listener.name] = try TokenRules(values, listener: listener.name)
            }
            if rules.mechanisms.contains(.gssapi) {
                let values = MechanismValues(values, mechanism: SaslServerMechanism.gssapi.rawValue)
                kerberos[listener.name] = try KerberosSettings(values, Self.entry(.gssapi, values))
            }
        }
        guard !isAlone else { return }
        broker = try Self.login(
            config.interBrokerListenerName, "sasl.mechanism.inter.broker.protocol", config)
        if let name = config.controllerListenerNames.first {
            controller = try Self.login(name, "sasl.mechanism.controller.protocol", config)
        }
    }

    private static func rules(
        of listener: String, _ config: BrokerConfig
    ) throws(NodeError) -> SaslRules {
        let values = config.values(ofListener: listener)
        let prefix = values.prefix
        var rules = SaslRules(mechanisms: [])
        for name in values.list("sasl.enabled.mechanisms") {
            guard let mechanism = SaslServerMechanism(rawValue: name) else {
                throw unknown(name, "sasl.enabled.mechanisms", listener, offered)
            }
            let values = MechanismValues(values, mechanism: name)
            try SecurityPlugIns.checkServer(mechanism, values)
            rules.mechanisms.append(mechanism)
            rules.sessionMs[mechanism] = values.number("connections.max.reauth.ms")
            guard mechanism == .plain else { continue }
            let entry = try entry(mechanism, values)
            guard let entry else {
                throw NodeError(
                    "the listener \(listener) enables PLAIN but defines no users: set "
                        + "\(prefix)plain.sasl.jaas.config=org.apache.kafka.common.security.plain."
                        + "PlainLoginModule required user_NAME=\"PASSWORD\";")
            }
            for (option, value) in entry.options where option.hasBytePrefix("user_") {
                let user = String(option.unicodeScalars.dropFirst("user_".count))
                rules.passwords[user] = Secret(value)
            }
        }
        guard !rules.mechanisms.isEmpty else {
            throw NodeError(
                "the listener \(listener) enables no SASL mechanism: set "
                    + "\(prefix)sasl.enabled.mechanisms to one or more of \(offered)")
        }
        rules.failureDelayMs = config.number("connection.failed.authentication.delay.ms")
        return rules
    }

    private static let offered = SaslServerMechanism.allCases.map(\.rawValue).joined(
        separator: ", ")

    /// Returns the credentials that this node uses on `listener` of other nodes.
    private static func login(
        _ listener: String, _ key: String, _ config: BrokerConfig
    ) throws(NodeError) -> PeerCredentials? {
        guard config.securityProtocols[listener]?.usesSASL == true else { return nil }
        let mechanism = try mechanism(config.text(key) ?? "", key, listener)
        let values = MechanismValues(
            config.values(ofListener: listener), mechanism: mechanism.rawValue)
        try SecurityPlugIns.checkClient(values)
        let options = try entry(mechanism.serverMechanism, values)?.options ?? [:]
        guard let username = options["username"], let password = options["password"] else {
            throw NodeError(
                "this node has no credentials for the listener \(listener) of other nodes: set "
                    + "username and password in \(values.prefix)sasl.jaas.config")
        }
        return PeerCredentials(mechanism, username: username, password: Secret(password))
    }

    private static func mechanism(
        _ name: String, _ key: String, _ listener: String
    ) throws(NodeError) -> SaslMechanism {
        guard let mechanism = SaslMechanism(rawValue: name), mechanism != .oauthBearer else {
            throw unknown(name, key, listener, "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512")
        }
        return mechanism
    }

    private static func unknown(
        _ name: String, _ key: String, _ listener: String, _ offered: String
    ) -> NodeError {
        NodeError(
            "\(key) of the listener \(listener) names the unsupported SASL mechanism \(name): "
                + "use one of \(offered)")
    }

    /// Parses `MECHANISM.sasl.jaas.config`. The error omits the value, because it contains
    /// passwords.
    private static func entry(
        _ mechanism: SaslServerMechanism, _ values: MechanismValues
    ) throws(NodeError) -> JAASEntry? {
        let key = "sasl.jaas.config"
        guard let text = values.text(key) else { return nil }
        guard let entry = JAASEntry(text), entry.isFor(mechanism) else {
            throw NodeError(
                "\(values.prefix)\(key) is not valid: expected …\(mechanism.loginModule) "
                    + "required NAME=\"VALUE\" …; including the final semicolon")
        }
        return entry
    }
}

/// The settings for authenticating clients with Kerberos.
struct KerberosSettings: Sendable {
    /// The file with the service's key.
    let keytab: String
    let names: KerberosNames

    /// - Parameter entry: the JAAS entry, with the options of Java's `Krb5LoginModule`.
    /// - Throws: `NodeError` if a required option is missing.
    init(_ values: MechanismValues, _ entry: JAASEntry?) throws(NodeError) {
        guard let keytab = entry?.options["keyTab"], let principal = entry?.options["principal"],
            let at = principal.unicodeScalars.lastIndex(of: "@")
        else {
            throw NodeError(
                "GSSAPI requires a keytab and a service principal: set "
                    + "\(values.prefix)sasl.jaas.config=com.sun.security.auth.module."
                    + "Krb5LoginModule required useKeyTab=true storeKey=true keyTab=\"FILE\" "
                    + "principal=\"kafka/HOST@REALM\";")
        }
        self.keytab = keytab
        names = try KerberosNames(
            values.list("sasl.kerberos.principal.to.local.rules"),
            realm: String(principal.unicodeScalars[at...].dropFirst()))
    }
}
