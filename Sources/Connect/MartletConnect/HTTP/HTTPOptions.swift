import AsyncHTTPClient
import KafkaTLS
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
    let host: String
    let port: Int
    let user: String?
    let password: HiddenText?

    public init(host: String, port: Int, user: String?, password: HiddenText?) {
        self.host = host
        self.port = port
        self.user = user
        self.password = password
    }

    var server: HTTPClient.Configuration.Proxy {
        guard let user, !user.isEmpty else { return .server(host: host, port: port) }
        let login = HTTPClient.Authorization.basic(
            username: user, password: password?.text ?? "")
        return .server(host: host, port: port, authorization: login)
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

    func configuration() throws -> TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        if !verifiesHostName { configuration.certificateVerification = .noHostnameVerification }
        do throws(StoreError) {
            if let trustStore {
                let store = try TrustStore(.file(trustStore), password: trustStorePassword?.text)
                configuration.trustRoots = .certificates(store.certificates)
            }
            if let keyStore {
                let own = try KeyStore(
                    .file(keyStore), password: keyStorePassword?.text,
                    keyPassword: keyPassword?.text)
                configuration.certificateChain = own.chain.map { .certificate($0) }
                configuration.privateKey = .privateKey(own.privateKey)
            }
        } catch { throw RunFailure(error.description) }
        return configuration
    }
}
