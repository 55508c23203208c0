import ClientCore
import KafkaSecurity
import Logging
import MartletClient
import RESTCore
import RegistryService
import SchemaLanguages

/// The settings of any kind of client.
protocol ClientSettings {
    init(network: NetworkSettings)
    mutating func apply(_ properties: [String: String]) throws(ClientError)
}
extension AdminSettings: ClientSettings {}
extension ProducerSettings: ClientSettings {}
extension ConsumerSettings: ClientSettings {}

/// Builds client settings from the gateway's properties and a user's credentials.
struct ClientAccess: Sendable {
    private let properties: [String: String]
    /// The mechanism with which users authenticate; nil if the cluster does not use SASL.
    private let mechanism: SaslMechanism?
    private let hasOwnCredentials: Bool
    /// `schema.compatibility.level`, the one property that is the registry's and not a client's.
    private let defaultLevel: CompatibilityLevel
    let log: Logger

    /// - Throws: `invalidSetting` if the properties are not valid for a client.
    init(_ given: [String: String], log: Logger) throws(ClientError) {
        self.log = log
        var properties = given
        defaultLevel = try Self.takeDefaultLevel(from: &properties)
        let isAuthenticated = given["security.protocol"]?.uppercased().hasPrefix("SASL_") ?? false
        if isAuthenticated {
            let name = given["sasl.mechanism"] ?? SaslMechanism.plain.rawValue
            properties["sasl.mechanism"] = name
            guard let known = SaslMechanism(rawValue: name.uppercased()),
                known != .oauthBearer, known != .gssapi
            else {
                throw .invalidSetting(
                    key: "sasl.mechanism", value: name,
                    reason: "the gateway supports only PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512")
            }
            mechanism = known
        } else {
            mechanism = nil
        }
        hasOwnCredentials = given["sasl.jaas.config"] != nil
        self.properties = properties
        let anyUser = hasOwnCredentials ? nil : mechanism.map { Self.sasl($0, "somebody", "") }
        let _: AdminSettings = try settings(anyUser)
    }

    private static func takeDefaultLevel(
        from properties: inout [String: String]
    ) throws(ClientError) -> CompatibilityLevel {
        let key = "schema.compatibility.level"
        guard let name = properties.removeValue(forKey: key) else { return .backward }
        guard let level = CompatibilityLevel(rawValue: name.uppercased()) else {
            let names = CompatibilityLevel.allCases.map(\.rawValue).joined(separator: ", ")
            throw .invalidSetting(key: key, value: name, reason: "use one of \(names)")
        }
        return level
    }

    /// Returns the settings of the schema registry that serves a user.
    func registrySettings(for login: BasicCredentials?) throws -> RegistrySettings {
        var settings = RegistrySettings(network: try network(for: login))
        settings.defaultLevel = defaultLevel
        return settings
    }

    private static func sasl(
        _ mechanism: SaslMechanism, _ user: String, _ password: Secret
    ) -> SaslSettings {
        switch mechanism {
        case .scramSHA256: .scram(.sha256, username: user, password: password)
        case .scramSHA512: .scram(.sha512, username: user, password: password)
        default: .plain(username: user, password: password)
        }
    }

    /// Checks that the presence of credentials matches the cluster's authentication settings.
    ///
    /// - Throws: 401.
    func check(_ login: BasicCredentials?) throws(RESTError) {
        if login == nil, mechanism != nil, !hasOwnCredentials {
            throw RESTError(
                401, 40101,
                "Authentication failed: send your Kafka user name and password with HTTP "
                    + "Basic authentication")
        }
        if login != nil, mechanism == nil {
            throw RESTError(
                401, 40101,
                "Authentication failed: the gateway connects to this cluster without SASL. Send "
                    + "no credentials, or set security.protocol of the gateway's clients to "
                    + "SASL_SSL or SASL_PLAINTEXT")
        }
    }

    /// Whether the cluster authenticates users.
    var authenticatesUsers: Bool { mechanism != nil }

    /// Whether the gateway can create clients without a user's credentials.
    var canActWithoutUser: Bool { !authenticatesUsers || hasOwnCredentials }

    /// Returns the network settings for a user's clients, or for the gateway's if `login` is nil.
    func network(for login: BasicCredentials?) throws(ClientError) -> NetworkSettings {
        let settings: AdminSettings = try settings(for: login)
        return settings.network
    }

    /// Returns the `ssl.*` settings, whether or not the Kafka clients use them.
    func tls() throws(ClientError) -> TLSSettings? {
        var settings = AdminSettings(network: NetworkSettings(bootstrap: []))
        let own = properties.filter { $0.key.hasPrefix("ssl.") || $0.key == "bootstrap.servers" }
        try settings.apply(own.merging(["security.protocol": "SSL"]) { $1 })
        return settings.network.tls
    }

    /// Returns the settings for connections that do not authenticate.
    func anonymousNetwork() throws(ClientError) -> NetworkSettings {
        var settings: AdminSettings = try settings(mechanism.map { Self.sasl($0, "somebody", "") })
        settings.network.sasl = nil
        return settings.network
    }

    /// Returns the settings of a client that acts on behalf of a user.
    ///
    /// - Parameters:
    ///   - login: nil for the gateway's own credentials.
    ///   - configure: overrides defaults. The gateway's properties take precedence.
    func settings<Settings: ClientSettings>(
        for login: BasicCredentials?, _ configure: (inout Settings) -> Void = { _ in }
    ) throws(ClientError) -> Settings {
        try settings(
            login.flatMap { login in mechanism.map { Self.sasl($0, login.user, login.password) } },
            configure)
    }

    private func settings<Settings: ClientSettings>(
        _ sasl: SaslSettings?, _ configure: (inout Settings) -> Void = { _ in }
    ) throws(ClientError) -> Settings {
        var network = NetworkSettings(
            bootstrap: try BrokerAddress.list(properties["bootstrap.servers"] ?? ""))
        network.clientID = "martlet-gateway"
        network.requestTimeout = .seconds(20)
        network.sasl = sasl
        var settings = Settings(network: network)
        configure(&settings)
        var properties = properties
        if sasl != nil { properties["sasl.jaas.config"] = nil }
        try settings.apply(properties)
        return settings
    }
}
