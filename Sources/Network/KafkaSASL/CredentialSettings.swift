import KafkaText

/// How a client, or a node that connects to other nodes, obtains its SASL credentials.
package enum CredentialSettings: Sendable {
    case plain(username: String, password: Secret)
    case scram(ScramHash, username: String, password: Secret)
    /// A delegation token (KIP-48), with its HMAC in Base64.
    case delegationToken(ScramHash, id: String, hmac: Secret)
    case kerberos(KerberosClientSettings)
    case oauth(OAuthClientSettings)
    case iam(IAMSettings)

    /// Reads the credentials for `mechanism` from the login modules of a JAAS entry.
    ///
    /// - Throws: `SaslSettingError` for a missing option or a custom Java class.
    package init(
        _ mechanism: SaslMechanism, _ modules: [JAASFile.Module], _ values: SaslValues
    ) throws(SaslSettingError) {
        if IAMSettings.isSelected(by: values) {
            self = .iam(try IAMSettings(modules, values))
            return
        }
        try Self.checkClasses(mechanism, values)
        if let name = modules.customClass {
            throw .jaas("the login module \(name) is not supported: use \(mechanism.loginModule)")
        }
        func options() throws(SaslSettingError) -> UTF8Dictionary<String> {
            guard let module = modules.first(where: { $0.isFor(mechanism.serverMechanism) }) else {
                throw .jaas("\(mechanism.rawValue) requires \(mechanism.loginModule)")
            }
            return module.options
        }
        switch mechanism {
        case .gssapi: self = .kerberos(try KerberosClientSettings(try options(), values))
        case .oauthBearer:
            self = .oauth(try OAuthClientSettings(modules.isEmpty ? [:] : try options(), values))
        case .plain, .scramSHA256, .scramSHA512: self = try Self.password(mechanism, modules)
        }
    }

    /// As in Kafka, the first module with a user name provides it, whatever the mechanism.
    private static func password(
        _ mechanism: SaslMechanism, _ modules: [JAASFile.Module]
    ) throws(SaslSettingError) -> CredentialSettings {
        guard let username = modules.option("username", of: .plain, .scramSHA256),
            let password = modules.option("password", of: .plain, .scramSHA256)
        else {
            throw .jaas(
                "\(mechanism.rawValue) requires \(mechanism.loginModule) with the options "
                    + "username and password")
        }
        if mechanism == .plain { return .plain(username: username, password: Secret(password)) }
        let hash: ScramHash = mechanism == .scramSHA256 ? .sha256 : .sha512
        return modules.option("tokenauth", of: .scramSHA256)?.lowercased() == "true"
            ? .delegationToken(hash, id: username, hmac: Secret(password))
            : .scram(hash, username: username, password: Secret(password))
    }

    private static func checkClasses(
        _ mechanism: SaslMechanism, _ values: SaslValues
    ) throws(SaslSettingError) {
        try values.requireBuiltIn(
            "sasl.login.class",
            [
                "authenticator.DefaultLogin", "kerberos.KerberosLogin",
                "oauthbearer.internals.OAuthBearerRefreshingLogin",
            ])
        try values.requireBuiltIn(
            "sasl.client.callback.handler.class",
            [
                "authenticator.SaslClientCallbackHandler", "kerberos.KerberosClientCallbackHandler",
                "oauthbearer.internals.OAuthBearerSaslClientCallbackHandler",
            ])
        try values.requireBuiltIn(
            "sasl.login.callback.handler.class",
            mechanism == .oauthBearer
                ? ["", ".secured"].map { "oauthbearer\($0).OAuthBearerLoginCallbackHandler" }
                : ["authenticator.AbstractLogin$DefaultLoginCallbackHandler"])
    }
}

/// The settings for authenticating with Kerberos: the options of Java's `Krb5LoginModule`.
package struct KerberosClientSettings: Sendable, Equatable {
    /// The source of the client's ticket-granting ticket.
    package enum Source: Sendable, Equatable {
        /// A ticket cache that `kinit` fills; `nil` for the user's default cache.
        case ticketCache(String?)
        /// A keytab, with which tickets are requested and renewed.
        case keytab(String)
    }

    /// The first component of the brokers' principals.
    package let serviceName: String
    /// The client's principal; `nil` for that of the ticket cache.
    package let principal: String?
    /// The sources in the order in which they are tried.
    package let sources: [Source]

    package init(serviceName: String, principal: String?, sources: [Source]) {
        self.serviceName = serviceName
        self.principal = principal
        self.sources = sources
    }

    fileprivate init(
        _ options: UTF8Dictionary<String>, _ values: SaslValues
    ) throws(SaslSettingError) {
        let key = "sasl.kerberos.service.name"
        guard let service = options["serviceName"] ?? values[key] else {
            throw values.error(key, "GSSAPI requires the brokers' service name, such as kafka")
        }
        guard (values[key] ?? service).hasSameBytes(as: service) else {
            throw values.error(key, "the JAAS option serviceName is \(service): remove one of them")
        }
        var sources: [Source] = []
        if options["useTicketCache"]?.lowercased() == "true" {
            sources.append(.ticketCache(options["ticketCache"]))
        }
        if options["useKeyTab"]?.lowercased() == "true", options["principal"] != nil {
            sources.append(.keytab(Self.keytab(in: options)))
        }
        guard !sources.isEmpty else {
            throw .jaas(
                "Krb5LoginModule requires useTicketCache=true, or useKeyTab=true with "
                    + "keyTab=\"FILE\" and principal=\"NAME@REALM\"")
        }
        self.init(serviceName: service, principal: options["principal"], sources: sources)
    }

    /// Returns the path in the option `keyTab`, or that of the system's keytab.
    package static func keytab(in options: UTF8Dictionary<String>) -> String {
        let name = options["keyTab"] ?? "/etc/krb5.keytab"
        return name.lowercased().hasPrefix("file:") ? String(name.dropFirst("file:".count)) : name
    }
}

/// Obtains credentials that require I/O or randomness, which a state machine cannot do itself.
public struct CredentialSource: Sendable {
    /// The callback that receives the credentials or an error.
    public typealias Completion = @Sendable (Result<SaslCredentials, SaslError>) -> Void

    /// Requests the credentials for one authentication to a host. It must not block, and must call
    /// the callback exactly once, on any thread.
    public let fetch: @Sendable (_ host: String, @escaping Completion) -> Void

    public init(_ fetch: @escaping @Sendable (_ host: String, @escaping Completion) -> Void) {
        self.fetch = fetch
    }
}
