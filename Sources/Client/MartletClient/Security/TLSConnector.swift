package import ClientCore
import KafkaTLS
import NIOSSL

extension TLSSettings {
    /// Reads the stores and creates a context for outgoing connections.
    ///
    /// - Throws: `invalidSetting` for unreadable stores and for unusable versions or suites.
    package func makeContext() throws(ClientError) -> ClientTLS {
        for (key, value) in javaProperties.sorted(by: { $0.key < $1.key }) {
            do throws(StoreError) { try JavaTLSPlugIns.check { $0 == key ? value : nil } } catch {
                throw .invalidSetting(key: key, value: value, reason: error.description)
            }
        }
        let (identity, trusted) = try stores()
        let configuration = TLSConfiguration.client(
            identity: identity, trusted: trusted, verifiesHostName: verifiesHostName)
        let choice = try choice()
        do { return try ClientTLS(configuration, identity: identity, policy: choice) } catch {
            throw .invalidSetting(
                key: "ssl.keystore", value: certificateChain?.label ?? "", reason: error.reason)
        }
    }

    private func choice() throws(ClientError) -> TLSPolicy {
        let protocols = (allowsTLS12 ? ["TLSv1.2"] : []) + (allowsTLS13 ? ["TLSv1.3"] : [])
        guard !protocols.isEmpty else {
            throw .invalidSetting(
                key: "ssl.enabled.protocols", value: "", reason: "enable TLS 1.2, TLS 1.3 or both")
        }
        do throws(StoreError) {
            return try TLSPolicy(
                protocols: protocols, suites: cipherSuites, contextProtocol: contextProtocol
            ).forClients
        } catch {
            guard error.description.hasPrefix("ssl.protocol") else { throw invalidSuites(error) }
            throw .invalidSetting(
                key: "ssl.protocol", value: contextProtocol ?? "", reason: error.description)
        }
    }

    private func invalidSuites(_ error: StoreError) -> ClientError {
        .invalidSetting(
            key: "ssl.cipher.suites", value: cipherSuites.joined(separator: ","),
            reason: error.description)
    }

    private func stores() throws(ClientError) -> (KeyStore?, TrustStore?) {
        let trusted = try Self.reading(trusted, "ssl.truststore") { source throws(StoreError) in
            try TrustStore(source, password: trustedPassword?.text)
        }
        let identity = try Self.reading(certificateChain, "ssl.keystore") {
            source throws(StoreError) in
            try KeyStore(
                source, key: privateKey?.source, password: keyStorePassword?.text,
                keyPassword: keyPassword?.text,
                manager: .init(algorithm: javaProperties["ssl.keymanager.algorithm"]))
        }
        return (identity, trusted)
    }

    private static func reading<Value>(
        _ pem: TLSSettings.PEM?, _ key: String, _ body: (StoreSource) throws(StoreError) -> Value
    ) throws(ClientError) -> Value? {
        guard let pem else { return nil }
        do { return try body(pem.source) } catch {
            throw .invalidSetting(key: key, value: pem.label, reason: error.description)
        }
    }
}

extension TLSSettings.PEM {
    /// Identifies the store in an error. Inline PEM is hidden, because it may contain a key.
    fileprivate var label: String { if case .file(let path) = self { path } else { "(hidden)" } }

    fileprivate var source: StoreSource {
        switch self {
        case .text(let text): .text(text.text)
        case .file(let path): .file(path)
        }
    }
}

extension SecurityFailure {
    /// Classifies a TLS error. Returns `nil` for other errors, such as a dropped connection.
    init?(_ error: any Error) {
        if let fault = CertificateFault(error) {
            let remedy = "connect by a name in the certificate, or add the name to the certificate"
            self =
                fault == .wrongHostName
                ? .wrongHostName(remedy)
                : .untrustedCertificate("it " + fault.text(trustStore: "ssl.truststore.location"))
            return
        }
        let text = "\(error)"
        guard error is NIOSSLError || error is BoringSSLError, text.contains("sslError"),
            !text.contains("EOF during handshake")
        else { return nil }
        self = .tls(error.reason)
    }
}
