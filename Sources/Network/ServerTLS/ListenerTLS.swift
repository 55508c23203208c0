import KafkaTLS
package import Logging
import NIOSSL
import Synchronization

/// The server identity and client authentication of an HTTPS listener, configured with Kafka's
/// `ssl.*` keys. Stores are PEM, PKCS12 or JKS.
///
/// A changed file is reloaded on the next connection.
public final class ListenerTLS: Sendable {
    private struct State {
        var context: NIOSSLContext
        /// The inode, size and modification time of the store files when they were last read.
        var stamps: [FileStamp?]
    }
    private let keys: Keys
    private let state: Mutex<State>

    /// Reads keys and certificates.
    ///
    /// - Parameter text: returns the value of `ssl.keystore.location` and of a node's other `ssl.*`
    ///   keys.
    /// - Throws: `ListenerTLSFailure` if a setting is missing or a store cannot be read.
    public init(_ text: (String) -> String?) throws(ListenerTLSFailure) {
        keys = try Keys(text)
        state = Mutex(State(context: try keys.context(), stamps: keys.stamps))
    }

    /// Returns the TLS context for a new connection. If changed files cannot be read, the previous
    /// context stays in use.
    package func context(_ log: Logger) -> NIOSSLContext {
        state.withLock { state in
            let stamps = keys.stamps
            guard stamps != state.stamps else { return state.context }
            state.stamps = stamps
            do throws(ListenerTLSFailure) {
                state.context = try keys.context()
                log.info("the HTTPS listener reloaded its certificate")
            } catch {
                log.error("cannot reload the HTTPS certificate; keeping the old one: \(error)")
            }
            return state.context
        }
    }

    /// The listener's parsed `ssl.*` settings: stores, passwords, client authentication and policy.
    private struct Keys {
        let store: StoreSource
        let key: StoreSource?
        let password: String?
        let keyPassword: String?
        let keyManager: KeyStore.KeyManager
        /// The trust store for client certificates; nil for the system's trust roots.
        let trusted: StoreSource?
        let trustedPassword: String?
        let clients: ClientCertificates
        let choice: TLSPolicy

        init(_ given: (String) -> String?) throws(ListenerTLSFailure) {
            func text(_ key: String) -> String? { given(key).flatMap { $0.isEmpty ? nil : $0 } }
            func list(_ key: String) -> [String] {
                (text(key) ?? "").split { $0 == "," || $0.isWhitespace }.map(String.init)
            }
            let chain = text("ssl.keystore.certificate.chain").map { StoreSource.text($0) }
            guard let store = chain ?? text("ssl.keystore.location").map({ StoreSource.file($0) })
            else {
                throw ListenerTLSFailure(
                    "An HTTPS listener needs a certificate: set ssl.keystore.location to a PEM "
                        + "file or PKCS12 store that contains a private key and its certificate.")
            }
            self.store = store
            key = text("ssl.keystore.key").map { .text($0) }
            password = text("ssl.keystore.password")
            keyPassword = text("ssl.key.password")
            keyManager = KeyStore.KeyManager(algorithm: text("ssl.keymanager.algorithm"))
            trusted =
                text("ssl.truststore.certificates").map { .text($0) }
                ?? text("ssl.truststore.location").map { .file($0) }
            trustedPassword = text("ssl.truststore.password")
            let asks = text("ssl.client.auth") ?? "none"
            guard let clients = ClientCertificates(rawValue: asks) else {
                throw ListenerTLSFailure(
                    "ssl.client.auth must be required, requested or none, not '\(asks)'.")
            }
            self.clients = clients
            do throws(StoreError) {
                try JavaTLSPlugIns.check(text)
                choice = try TLSPolicy(
                    protocols: list("ssl.enabled.protocols"), suites: list("ssl.cipher.suites"),
                    contextProtocol: text("ssl.protocol"))
            } catch { throw ListenerTLSFailure(error.description) }
        }

        /// The current inode, size and modification time of the key store and the trust store; nil
        /// for a missing file or a store that is not a file.
        var stamps: [FileStamp?] {
            [store, trusted].map { source in
                if case .file(let path)? = source { FileStamp(path) } else { nil }
            }
        }

        func context() throws(ListenerTLSFailure) -> NIOSSLContext {
            let identity = try read("ssl.keystore") { () throws(StoreError) in
                try KeyStore(
                    store, key: key, password: password, keyPassword: keyPassword,
                    manager: keyManager)
            }
            let authorities = try read("ssl.truststore") { () throws(StoreError) -> TrustStore? in
                guard let trusted, clients != .none else { return nil }
                return try TrustStore(trusted, password: trustedPassword)
            }
            var configuration = TLSConfiguration.server(
                identity: identity, trusted: authorities, clients: clients)
            configuration.applicationProtocols = ["http/1.1"]
            do { return try choice.makeContext(configuration, identity: identity) } catch {
                throw ListenerTLSFailure("ssl.keystore: \(error.reason)")
            }
        }

        private func read<Value>(
            _ key: String, _ body: () throws(StoreError) -> Value
        ) throws(ListenerTLSFailure) -> Value {
            do { return try body() } catch { throw ListenerTLSFailure("\(key): \(error)") }
        }
    }
}

/// The reason why a listener cannot use HTTPS.
public struct ListenerTLSFailure: Error, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }
}
