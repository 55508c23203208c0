import BrokerCore
import ClusterPeers
import KafkaConfig
import KafkaCredentials
import KafkaSecurity
import KafkaText
import Logging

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

    /// - Parameters:
    ///   - isAlone: whether the node starts without other nodes, and so may lack credentials.
    ///   - properties: the system properties, which may name a JAAS file.
    /// - Throws: `NodeError` for an invalid or unsupported setting, with the key, its value and the
    ///   remedy.
    init(
        _ config: BrokerConfig, isAlone: Bool, properties: JavaSystemProperties = .ofProcess
    ) throws(NodeError) {
        for listener in config.listeners where listener.securityProtocol.usesSASL {
            try add(listener.name, config, properties)
        }
        do throws(NodeError) {
            broker = try Self.credentials(
                config.interBrokerListenerName, .saslMechanismInterBrokerProtocol, config,
                properties)
        } catch {
            // As in Kafka, a dedicated controller needs none: it only probes the brokers' ports.
            // A node that starts alone needs none until another broker joins it.
            if config.isBroker && !isAlone { throw error }
        }
        if !isAlone, let name = config.controllerListenerNames.first {
            controller = try Self.credentials(
                name, .saslMechanismControllerProtocol, config, properties)
        }
    }

    private mutating func add(
        _ listener: String, _ config: BrokerConfig, _ properties: JavaSystemProperties
    ) throws(NodeError) {
        let common = config.values(ofListener: listener)
        var rules = SaslRules(mechanisms: [])
        for name in common.list(.saslEnabledMechanisms) {
            guard let mechanism = SaslServerMechanism(rawValue: name) else {
                throw Self.unknown(name, "sasl.enabled.mechanisms", listener)
            }
            let values = MechanismValues(common, mechanism: name)
            try SecurityPlugIns.checkServer(mechanism, values)
            rules.mechanisms.append(mechanism)
            rules.sessionMs[mechanism] = values.number(.connectionsMaxReauthMs)
            let jaas = try ListenerJAAS(values, listener: listener, properties)
            switch mechanism {
            case .scramSHA256, .scramSHA512: break
            case .oauthBearer: tokens[listener] = try TokenRules(values, jaas, listener: listener)
            case .gssapi: kerberos[listener] = try KerberosSettings(values, jaas)
            case .plain:
                guard jaas.options(of: .plain) != nil else {
                    throw NodeError(
                        "the listener \(listener) enables PLAIN but defines no users: set "
                            + "\(jaas.origin) to org.apache.kafka.common.security.plain."
                            + "PlainLoginModule required user_NAME=\"PASSWORD\";")
                }
                rules.passwords = jaas.passwords
            }
        }
        guard !rules.mechanisms.isEmpty else {
            throw NodeError(
                "the listener \(listener) enables no SASL mechanism: set "
                    + "\(common.prefix)sasl.enabled.mechanisms to one or more of \(Self.offered)")
        }
        rules.failureDelayMs = config.number(.connectionFailedAuthenticationDelayMs)
        listeners[listener] = rules
        frameBytes[listener] = Int(common.number(.saslServerMaxReceiveSize))
    }

    private static let offered = SaslServerMechanism.allCases.map(\.rawValue).joined(
        separator: ", ")

    /// Returns the credentials that this node uses on `listener` of other nodes.
    ///
    /// - Parameter key: the key that selects the mechanism.
    private static func credentials(
        _ listener: String, _ key: ConfigKey<String>, _ config: BrokerConfig,
        _ properties: JavaSystemProperties
    ) throws(NodeError) -> PeerCredentials? {
        guard config.securityProtocols[listener]?.usesSASL == true else { return nil }
        let name = config.text(key) ?? ""
        guard let mechanism = SaslMechanism(rawValue: name) else {
            throw unknown(name, key.name, listener)
        }
        let values = MechanismValues(config.values(ofListener: listener), mechanism: name)
        let jaas = try ListenerJAAS(values, listener: listener, properties)
        do throws(SaslSettingError) {
            let keys = SaslValues { key in
                MechanismValues(config.values(ofListener: listener), mechanism: name)
                    .value(named: key)?.description
            }
            let settings = try CredentialSettings(mechanism, jaas.modules, keys)
            return try PeerCredentials(settings, properties)
        } catch {
            let problem =
                error.key == "sasl.jaas.config"
                ? "in \(jaas.origin), \(error.reason)" : error.description
            throw NodeError(
                "this node has no credentials for the listener \(listener) of other nodes "
                    + "(\(key)=\(name)): \(problem)")
        }
    }

    private static func unknown(_ name: String, _ key: String, _ listener: String) -> NodeError {
        NodeError(
            "\(key) of the listener \(listener) names the unsupported SASL mechanism \(name): "
                + "use one of \(offered)")
    }
}

extension PeerCredentials {
    fileprivate init(
        _ settings: CredentialSettings, _ properties: JavaSystemProperties
    ) throws(SaslSettingError) {
        switch settings {
        case .plain(let username, let password):
            self = .plain(username: username, password: password)
        case .scram(let hash, let username, let password):
            self = .scram(hash, username: username, password: password)
        case .delegationToken, .kerberos, .oauth, .iam:
            let source = try CredentialSource(settings, properties) { reason in
                Logger(label: "martlet").warning(
                    "cannot refresh this node's OAuth token: \(reason)")
            }
            self = .fetched(source)
        }
    }
}
