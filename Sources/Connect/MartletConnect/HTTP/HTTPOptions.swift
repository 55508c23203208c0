import KafkaTLS
import KafkaText
import MartletHTTPClient
import NIOSSL

/// The connection options of an HTTP client. Timeouts are in milliseconds.
public struct HTTPOptions: Sendable {
    /// The timeout for establishing a connection.
    public var connectTimeout: Int64 = 10_000
    /// The maximum time between two parts of a response.
    public var readTimeout: Int64 = 60_000
    /// The time after which an idle connection is closed.
    public var idleTimeout: Int64 = 60_000
    /// The TLS settings, or nil to trust the system's certificates.
    public var tls: HTTPSecurity?
    public var proxy: HTTPProxy?

    public init() {}
}

/// An HTTP proxy and its credentials.
public struct HTTPProxy: Sendable {
    let server: ProxyServer

    public init(host: String, port: Int, user: String?, password: HiddenText?) {
        server = ProxyServer(HostPort(host: host, port: port), user: user, password: password?.text)
    }
}

/// A client's TLS trust store and key store, in PEM, PKCS12 or JKS format.
public struct HTTPSecurity: Sendable {
    /// The path of the trusted certificates, or nil for the system's.
    public var trustStore: String?
    public var trustStorePassword: HiddenText?
    /// The path of the client's certificate and private key, or nil for none.
    public var keyStore: String?
    public var keyStorePassword: HiddenText?
    public var keyPassword: HiddenText?
    /// Whether the server's certificate must match its host name.
    public var verifiesHostName = true

    public init() {}

    func context() throws -> ClientTLS {
        do {
            let trusted = try TrustStore(path: trustStore, password: trustStorePassword?.text)
            let identity = try KeyStore(
                path: keyStore, password: keyStorePassword?.text, keyPassword: keyPassword?.text)
            return try ClientTLS(
                .client(identity: identity, trusted: trusted, verifiesHostName: verifiesHostName))
        } catch { throw RunFailure(error.reason) }
    }
}
