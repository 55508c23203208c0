import BrokerCore
import KafkaConfig
import KafkaCredentials
import KafkaSecurity
import KafkaTLS
import KafkaText
import NIOSSL
import NodeStatus
import Synchronization

/// The TLS contexts and SASL credentials with which this node connects to the sources of links.
///
/// It reads their files on an I/O thread, and again once they are a minute old, so that new
/// connections use rotated secrets.
final class LinkSecurity: Sendable {
    /// The resolved settings of one link.
    struct Profile: Sendable {
        let tls: ClientTLS?
        let credentials: CredentialSource?
    }

    private struct Entry {
        let profile: Profile
        /// The settings with their secrets.
        let values: [String: String]
        let loadedAt = ContinuousClock.now
    }

    private let file: BrokerConfig?
    private let pool: IOThreads
    private let log: EventLog
    private let loaded = Mutex<[LinkConnection: Entry]>([:])

    private static let maxAge = Duration.seconds(60)
    /// How long an unused entry keeps its AWS credentials, which outlast an outage of STS.
    private static let retention = Duration.seconds(3600)

    /// - Parameter file: the node's configuration, whose providers resolve the secrets.
    init(_ file: BrokerConfig?, _ pool: IOThreads, _ log: EventLog) {
        self.file = file
        self.pool = pool
        self.log = log
    }

    /// Passes a link's profile to `then`, on any thread.
    func profile(
        of link: LinkConnection, then: @escaping @Sendable (Result<Profile, NodeError>) -> Void
    ) {
        guard link.usesTLS || link.usesSASL else {
            return then(.success(Profile(tls: nil, credentials: nil)))
        }
        let known = loaded.withLock { loaded in
            loaded = loaded.filter { $0.value.loadedAt + Self.retention > .now }
            return loaded[link]
        }
        if let known, known.loadedAt + Self.maxAge > .now { return then(.success(known.profile)) }
        pool.submit { [self] state in
            guard case .active = state else { return then(.failure(NodeError("the node stops"))) }
            do {
                let entry = try load(link, replacing: known)
                loaded.withLock { $0[link] = entry }
                then(.success(entry.profile))
            } catch {
                then(.failure(NodeError("the link's security settings are unusable: \(error)")))
            }
        }
    }

    private func load(_ link: LinkConnection, replacing old: Entry?) throws -> Entry {
        let values = try file?.resolve(link: link.values) ?? Self.unresolved(link)
        let isIAM = link.usesSASL && IAMSettings.isSelected(by: SaslValues { values[$0] })
        if isIAM { try Self.checkIAM(link) }
        let kept = isIAM && old?.values == values ? old?.profile.credentials : nil
        let profile = Profile(
            tls: link.usesTLS ? try Self.tls(values) : nil,
            credentials: try kept ?? (link.usesSASL ? credentials(values, of: link.link) : nil))
        return Entry(profile: profile, values: values)
    }

    /// Checks that the link's creator cannot have the signatures sent to an unverified host.
    private static func checkIAM(_ link: LinkConnection) throws {
        guard link.usesTLS else { throw NodeError("IAM requires security.protocol=SASL_SSL") }
        guard link.values["ssl.endpoint.identification.algorithm"] != "" else {
            throw NodeError("IAM requires ssl.endpoint.identification.algorithm=https")
        }
        guard link.values["ssl.truststore.certificates"] == nil else {
            throw NodeError(
                "IAM does not allow ssl.truststore.certificates: use ssl.truststore.location")
        }
    }

    /// Returns the source of a link's SASL credentials.
    func credentials(of link: LinkConnection) -> CredentialSource {
        CredentialSource { [self] host, completion in
            profile(of: link) { result in
                switch result.map(\.credentials) {
                case .success(let source?): source.fetch(host, completion)
                case .success(nil): completion(.failure(.unusableCredentials("there are none")))
                case .failure(let error): completion(.failure(.unusableCredentials("\(error)")))
                }
            }
        }
    }

    /// Returns the values for a node that was configured in code, and so has no providers.
    private static func unresolved(_ link: LinkConnection) throws -> [String: String] {
        let keys = LinkConfigs.secrets + LinkConfigs.files
        guard let key = keys.first(where: { link.values[$0] != nil }) else { return link.values }
        throw NodeError("\(key) needs config.providers with allowed.paths")
    }

    private static func tls(_ values: [String: String]) throws -> ClientTLS {
        func store(_ location: String, _ inline: String) -> StoreSource? {
            values[inline].map { .text($0) } ?? values[location].map { .file($0) }
        }
        func list(_ key: String) -> [String] {
            (values[key] ?? "").commaSeparated.filter { !$0.isEmpty }
        }
        try JavaTLSPlugIns.check { values[$0] }
        let trusted = try store("ssl.truststore.location", "ssl.truststore.certificates").map {
            try TrustStore($0, password: values["ssl.truststore.password"])
        }
        let identity = try store("ssl.keystore.location", "ssl.keystore.certificate.chain").map {
            try KeyStore(
                $0, key: values["ssl.keystore.key"].map { .text($0) },
                password: values["ssl.keystore.password"], keyPassword: values["ssl.key.password"],
                manager: .init(algorithm: nil))
        }
        let policy = try TLSPolicy(
            protocols: list("ssl.enabled.protocols"), suites: list("ssl.cipher.suites"),
            contextProtocol: values["ssl.protocol"])
        var configuration = TLSConfiguration.client(
            identity: identity, trusted: trusted,
            verifiesHostName: values["ssl.endpoint.identification.algorithm"] != "")
        configuration.shutdownTimeout = .zero
        return try ClientTLS(configuration, identity: identity, policy: policy.forClients)
    }

    /// The node's own JAAS file is never used, because the link's creator chooses the host.
    private func credentials(_ values: [String: String], of link: String) throws -> CredentialSource
    {
        let name = values["sasl.mechanism"] ?? SaslMechanism.gssapi.rawValue
        guard let mechanism = SaslMechanism(clientProperty: name) else {
            throw NodeError("sasl.mechanism \(name) is not supported")
        }
        let modules = try values["sasl.jaas.config"].map { text in
            // The parser's error could quote the secret.
            guard let module = try? JAASFile.Module(property: text) else {
                throw NodeError("sasl.jaas.config is not of the form LoginModule required …;")
            }
            return [module]
        }
        let settings = try CredentialSettings(mechanism, modules ?? [], SaslValues { values[$0] })
        if case .iam(let iam) = settings {
            // The operator's line for OAUTHBEARER may be meant for an identity provider, so it does
            // not prove that links may use this node's AWS identity.
            return IAMSigner(iam, .ofProcess, allowsAnyMSKHost: !iam.isBearer) { [log] reason in
                log.report(.link(.problem(link: link, reason)))
            }.source
        }
        return try CredentialSource(settings, .ofProcess) { [log] reason in
            log.report(.link(.problem(link: link, "cannot refresh the OAuth token: \(reason)")))
        }
    }
}
