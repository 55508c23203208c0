public import KafkaSecurity

/// How a client's connections are encrypted, and whom it trusts; keys and certificates are PEM.
public struct TLSSettings: Sendable {
    /// PEM in memory, or a file that is read when the client is made: PEM, PKCS12 or JKS, as its
    /// content says.
    public enum PEM: Sendable {
        case text(Secret)
        case file(String)
    }

    /// `ssl.truststore.*`: the certificates of who may vouch for a broker; `nil` for those that
    /// the system trusts.
    public var trusted: PEM?
    /// `ssl.truststore.password`: of a PKCS12 or JKS store.
    public var trustedPassword: Secret?
    /// `ssl.keystore.*`: this client's own certificate and those that vouch for it, for brokers
    /// that ask for one.
    public var certificateChain: PEM?
    /// The private key of `certificateChain`; `nil` when that has it, too.
    public var privateKey: PEM?
    /// `ssl.keystore.password`: of a PKCS12 or JKS store.
    public var keyStorePassword: Secret?
    /// `ssl.key.password`
    public var keyPassword: Secret?
    /// `ssl.endpoint.identification.algorithm`: whether a broker's certificate must be for the name
    /// that it was connected to by. Without, whoever has any trusted certificate can pose as it.
    public var verifiesHostName = true
    /// Whether TLS 1.2 is accepted beside TLS 1.3.
    public var allowsTLS12 = true
    /// Whether TLS 1.3 may be used.
    public var allowsTLS13 = true
    /// `ssl.cipher.suites`: the IANA names of the allowed suites; empty for the defaults. A TLS
    /// version is used only if the list has a suite for it.
    public var cipherSuites: [String] = []
    /// `ssl.protocol`: `TLSv1.2` keeps the client from using TLS 1.3, as in Kafka's Java client.
    public var contextProtocol: String?

    public init() {}
}
