import KafkaTLS
import NIOSSL
import ServerTLS
import Testing

/// Tests what the client reads from the server's handshake.
@Suite struct ClientTLSTests {
    private static let tls12 = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"
    private static let aes256 = "TLS_AES_256_GCM_SHA384"

    private let chain: RecordedChain

    init() throws { chain = try RecordedChain.named("control") }

    @Test(arguments: TLS13CipherSuite.allCases.map(\.rawValue) + [tls12], [7, Int.max])
    func sendsOnlyACertificateOfARequestedAuthority(suite: String, chunkSize: Int) throws {
        var configuration = try TLSConfiguration.server(
            identity: chain.identity(), trusted: chain.trusted(), clients: .requested)
        // The client sends no key share for this curve, which causes a HelloRetryRequest.
        configuration.curves = [.secp384r1]
        let server = try configuration.nodeContext(suites: [suite])
        for (own, subject) in [
            (chain, "CN=localhost"), (try RecordedChain.named("no constraints"), String?.none),
        ] {
            let keys = try own.identity()
            let client = try ClientTLS(
                .client(identity: keys, trusted: chain.trusted()), identity: keys)
            let handshake = try Handshake(client, host: chain.host, server, chunkSize: chunkSize)
            #expect(try handshake.fault() == nil)
            #expect(handshake.subjects.client == subject)
        }
    }

    private func client(suites: [String]) throws -> ClientTLS {
        try ClientTLS(
            .client(trusted: chain.trusted()), policy: TLSPolicy(protocols: [], suites: suites))
    }

    private func connect(_ client: ClientTLS, to suites: [String]) throws -> Handshake {
        let server = try TLSConfiguration.server(
            identity: chain.identity(), trusted: nil, clients: .none)
        return try Handshake(client, host: chain.host, server.nodeContext(suites: suites))
    }

    @Test func offersOnlyTheListedSuites() throws {
        let client = try client(suites: [Self.aes256])
        let preferred = "TLS_AES_128_GCM_SHA256"
        #expect(try connect(client, to: [preferred, Self.tls12]).error != nil)
        #expect(try connect(client, to: [preferred, Self.aes256]).version == .tlsv13)
    }
}
