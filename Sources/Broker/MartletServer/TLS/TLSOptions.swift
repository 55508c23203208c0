import BrokerCore
import KafkaConfig
import KafkaTLS
import NIOSSL
import ServerTLS

/// The TLS settings of a listener, which also apply to this node's connections to that listener on
/// other nodes: `ssl.*`, or `listener.name.NAME.ssl.*` for one listener.
public struct TLSOptions: Sendable {
    let listener: String
    private let keyStore: StoreSource?
    private let key: StoreSource?
    private let keyStorePassword: String?
    private let keyPassword: String?
    private let keyManager: KeyStore.KeyManager
    private let trustStore: StoreSource?
    private let trustStorePassword: String?
    private let clientCertificates: ClientCertificates
    private let verifiesHostName: Bool
    private let choice: TLSPolicy
    let principalRules: PrincipalRules
    /// `ssl.allow.dn.changes` and `ssl.allow.san.changes`
    let allowsDNChanges: Bool
    let allowsSANChanges: Bool
    /// The values of all `ssl.*` keys, general and the listener's own, for comparing options.
    private let values: [ConfigValue?]

    /// The two config keys that can supply a store: as a file location, and as inline PEM text.
    static let keyStoreKeys = (ConfigKey.sslKeystoreLocation, ConfigKey.sslKeystoreCertificateChain)
    static let trustStoreKeys = (
        ConfigKey.sslTruststoreLocation, ConfigKey.sslTruststoreCertificates
    )

    /// Returns whether both options were read from the same `ssl.*` values.
    static func == (left: TLSOptions, right: TLSOptions) -> Bool { left.values == right.values }

    /// Returns the options of all TLS listeners: this node's own and the controller listener.
    ///
    /// - Throws: `NodeError` for an invalid or unsupported setting, with the key, its value and the
    ///   remedy.
    static func all(_ config: BrokerConfig) throws(NodeError) -> [TLSOptions] {
        let names = Set(config.listeners.map(\.name) + config.controllerListenerNames.prefix(1))
        var found: [TLSOptions] = []
        for name in names.sorted() {
            switch config.securityProtocols[name] {
            case nil, .plaintext, .saslPlaintext: break
            case .ssl, .saslSSL: found.append(try TLSOptions(config, listener: name))
            }
        }
        return found
    }

    private init(_ config: BrokerConfig, listener: String) throws(NodeError) {
        let values = config.values(ofListener: listener)
        func text(_ key: ConfigKey<String>) -> String? {
            let text = values.text(key)
            return text?.isEmpty == true ? nil : text
        }
        // Inline PEM text takes precedence over a store file, unless the file is set with the
        // listener's prefix and the PEM text is not.
        func store(_ keys: (location: ConfigKey<String>, inline: ConfigKey<String>)) -> StoreSource?
        {
            let hasOwnFile = values.ownText(keys.location)?.isEmpty == false
            if let pem = text(keys.inline), !hasOwnFile || values.ownText(keys.inline) != nil {
                return .text(pem)
            }
            return text(keys.location).map { .file($0) }
        }
        self.listener = listener
        self.values = BrokerConfigs.all.filter { $0.name.hasPrefix("ssl.") }.flatMap {
            [values.ownValue(named: $0.name), config.value(named: $0.name)]
        }
        keyStore = store(Self.keyStoreKeys)
        // Ignore the unprefixed `ssl.keystore.key` if the listener's own key store file overrides
        // the inline certificate chain, because that key belongs to the chain.
        let chain = text(.sslKeystoreCertificateChain).map { StoreSource.text($0) }
        let isOverridden =
            chain != nil && chain != keyStore && values.ownText(.sslKeystoreKey) == nil
        key = isOverridden ? nil : text(.sslKeystoreKey).map { .text($0) }
        keyStorePassword = text(.sslKeystorePassword)
        keyPassword = text(.sslKeyPassword)
        keyManager = KeyStore.KeyManager(algorithm: text(.sslKeymanagerAlgorithm))
        trustStore = store(Self.trustStoreKeys)
        trustStorePassword = text(.sslTruststorePassword)
        // A SASL_SSL listener requests client certificates only if `ssl.client.auth` is set with
        // its listener prefix.
        let asks =
            config.securityProtocols[listener] == .saslSSL
            ? values.ownText(.sslClientAuth) : values.text(.sslClientAuth)
        clientCertificates = ClientCertificates(rawValue: asks ?? "") ?? .none
        verifiesHostName = text(.sslEndpointIdentificationAlgorithm) != nil
        do throws(StoreError) {
            try JavaTLSPlugIns.check { name in
                values.value(named: name)?.text.flatMap { $0.isEmpty ? nil : $0 }
            }
            choice = try TLSPolicy(
                protocols: values.list(.sslEnabledProtocols),
                suites: values.list(.sslCipherSuites), contextProtocol: text(.sslProtocol))
        } catch { throw NodeError("\(error) (listener \(listener))") }
        allowsDNChanges = values.flag(.sslAllowDnChanges)
        allowsSANChanges = values.flag(.sslAllowSanChanges)
        // With SASL the mechanism determines the principal, and the rules are not used.
        let rules = ConfigKey.sslPrincipalMappingRules
        principalRules =
            config.securityProtocols[listener] == .saslSSL
            ? .unchanged : try PrincipalRules(values.text(rules) ?? "DEFAULT", key: rules.name)
    }

    /// The paths of the key store and trust store files.
    var files: [String] {
        [keyStore, trustStore].compactMap { if case .file(let path) = $0 { path } else { nil } }
    }

    // MARK: Contexts

    /// The contents of the stores, read once for all contexts.
    struct Contents: Sendable {
        let identity: KeyStore?
        /// The trusted CA certificates; `nil` uses the system's trust roots.
        let trusted: TrustStore?
    }

    func contents() throws(NodeError) -> Contents {
        Contents(identity: try identity(), trusted: try trusted())
    }

    /// Creates the TLS context for incoming connections.
    func serverContext(_ contents: Contents) throws(NodeError) -> NIOSSLContext {
        guard let identity = contents.identity else {
            throw NodeError(
                "the listener \(listener) needs a certificate: set ssl.keystore.location to a "
                    + "PEM file or PKCS12 store that contains a private key and its certificate")
        }
        return try context(
            .server(identity: identity, trusted: contents.trusted, clients: clientCertificates),
            choice, identity)
    }

    /// Creates the TLS context for connections to other nodes.
    ///
    /// - Parameter checksHost: `false` skips host name verification even if it is configured.
    func clientContext(
        _ contents: Contents, checksHost: Bool = true
    ) throws(NodeError) -> NIOSSLContext {
        try context(
            .client(
                identity: contents.identity, trusted: contents.trusted,
                verifiesHostName: verifiesHostName && checksHost), choice.forClients,
            contents.identity)
    }

    private func context(
        _ configuration: TLSConfiguration, _ choice: TLSPolicy, _ identity: KeyStore?
    ) throws(NodeError) -> NIOSSLContext {
        var configuration = configuration
        // As in Kafka, closing a connection does not wait for the peer's `close_notify`.
        configuration.shutdownTimeout = .zero
        do { return try choice.makeContext(configuration, identity: identity) } catch {
            throw NodeError(
                "cannot set up TLS with the ssl.* configs of the listener \(listener): "
                    + error.reason)
        }
    }

    private func identity() throws(NodeError) -> KeyStore? {
        guard let keyStore else { return nil }
        return try read("ssl.keystore") { () throws(StoreError) in
            try KeyStore(
                keyStore, key: key, password: keyStorePassword, keyPassword: keyPassword,
                manager: keyManager)
        }
    }

    private func trusted() throws(NodeError) -> TrustStore? {
        guard let trustStore else { return nil }
        return try read("ssl.truststore") { () throws(StoreError) in
            try TrustStore(trustStore, password: trustStorePassword)
        }
    }

    private func read<Value>(
        _ key: String, _ body: () throws(StoreError) -> Value
    ) throws(NodeError) -> Value {
        do { return try body() } catch {
            throw NodeError("\(key) of the listener \(listener): \(error)")
        }
    }
}
