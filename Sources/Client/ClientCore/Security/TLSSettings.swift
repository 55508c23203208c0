public import KafkaSASL

/// A client's TLS settings: its trust store, key store and protocol options.
public struct TLSSettings: Sendable {
    /// PEM text in memory, or a file that is read when the client is created. A file may be PEM,
    /// PKCS12 or JKS; the format is detected from its content.
    public enum PEM: Sendable {
        case text(Secret)
        case file(String)
    }

    /// `ssl.truststore.*`: the CA certificates for verifying brokers; `nil` for the system's trust
    /// roots.
    public var trusted: PEM?
    /// `ssl.truststore.password`: the password of a PKCS12 or JKS trust store.
    public var trustedPassword: Secret?
    /// `ssl.keystore.*`: this client's certificate chain, for brokers that request a client
    /// certificate.
    public var certificateChain: PEM?
    /// The private key of `certificateChain`; `nil` if that store contains the key too.
    public var privateKey: PEM?
    /// `ssl.keystore.password`: the password of a PKCS12 or JKS key store.
    public var keyStorePassword: Secret?
    /// `ssl.key.password`
    public var keyPassword: Secret?
    /// `ssl.endpoint.identification.algorithm`: whether a broker's certificate must match the host
    /// name that the client connected to. If it is off, the holder of any trusted certificate can
    /// impersonate the broker.
    public var verifiesHostName = true
    /// Whether TLS 1.2 may be used.
    public var allowsTLS12 = true
    /// Whether TLS 1.3 may be used.
    public var allowsTLS13 = true
    /// `ssl.cipher.suites`: the IANA names of the allowed suites; empty for the defaults. A TLS
    /// version is used only if the list has a suite for it.
    public var cipherSuites: [String] = []
    /// `ssl.protocol`: `TLSv1.2` keeps the client from using TLS 1.3, as in Kafka's Java client.
    public var contextProtocol: String?
    /// The values of `javaKeys`, which are checked when the stores are loaded.
    package var javaProperties: [String: String] = [:]

    /// The keys that select a Java implementation of a part of TLS.
    package static let javaKeys = [
        "ssl.keymanager.algorithm", "ssl.keystore.type", "ssl.provider",
        "ssl.trustmanager.algorithm", "ssl.truststore.type",
    ]

    public init() {}
}
