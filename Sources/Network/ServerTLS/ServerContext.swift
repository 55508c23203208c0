import KafkaTLS
import NIOSSL

extension TLSPolicy {
    /// Creates the context of a listener, or of a node's connections to other nodes. It negotiates
    /// only the allowed versions and suites, and verifies certificates and selects keys like Java.
    ///
    /// - Parameter identity: the key store from which the configuration's key was taken.
    /// - Throws: NIOSSL's errors, or `StoreError`.
    package func makeContext(
        _ configuration: TLSConfiguration, identity: KeyStore? = nil
    ) throws -> NIOSSLContext {
        let verifier = try PeerVerifier(configuration)
        var configuration = configuration
        configure(&configuration)
        // NIOSSL needs the trusted certificates only to send their names.
        if !configuration.sendCANameList { configuration.trustRoots = .certificates([]) }
        // Unlike Java, NIOSSL would accept a certificate for the address to which a name resolves.
        if configuration.certificateVerification == .fullVerification {
            configuration.certificateVerification = .noHostnameVerification
        }
        let context = try NIOSSLContext(configuration: configuration)
        if let verifier { try InlineVerification(verifier).install(in: context) }
        if let identity { try KeySelector(identity).install(in: context) }
        if !tls13Restriction.isEmpty { try context.restrictTLS13(to: tls13Restriction) }
        return context
    }
}

extension NIOSSLContext {
    /// Creates the handler for a connection to `host`, which is a name or an IP address. If this
    /// context verifies host names, the handshake of a handler without a host fails.
    package func clientHandler(host: String?) throws -> NIOSSLClientHandler {
        let handler = try NIOSSLClientHandler(
            context: self, serverHostname: host.flatMap(NIOSSLClientHandler.name(forHost:)))
        if let host { try InlineVerification.expect(host, in: handler) }
        return handler
    }

    /// Creates the handler for an accepted connection.
    package func serverHandler() -> NIOSSLServerHandler { NIOSSLServerHandler(context: self) }
}
