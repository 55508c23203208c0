import CNIOBoringSSL
import NIOSSL
import Testing

@testable import KafkaTLS

@Suite struct PeerVerifierTests {
    /// The verdicts on a server and on a client that differ from Java's (docs/operations/tls.md).
    private static let differences = [
        "IPv6 where IPv4 is permitted": [false, false],
        "IPv6 where IPv4 is excluded": [true, true],
        "wildcard for an excluded host": [false, true], "wildcard CN outside": [false, true],
        "root: address outside": [false, false], "root: CN outside": [false, false],
        "root: user name as a host": [false, true], "root: same subject, outside": [false, false],
    ]

    @Test(arguments: try RecordedChain.all())
    func appliesNameConstraintsAsJavaDoes(chain: RecordedChain) throws {
        #expect(Self.differences[chain.name] != chain.verdicts)
        let expected: [CertificateFault?] = (Self.differences[chain.name] ?? chain.verdicts)
            .map { $0 ? nil : .nameNotPermitted }
        let client = try NIOSSLContext.make(.client(trusted: chain.trusted()))
        let faults = [
            try handshake(
                client.clientHandler(host: chain.host), chain.server(.none).serverHandler()),
            try handshake(
                chain.client().clientHandler(host: nil), chain.server(.required).serverHandler()),
        ]
        #expect(faults == expected)
    }

    @Test(arguments: ["IPv4 inside", "IPv4 outside", "CN inside", "CN outside, with an email"])
    func appliesNameConstraintsUnderTheSystemsRoots(name: String) throws {
        let chain = try #require(try RecordedChain.all().first { $0.name == name })
        var configuration = TLSConfiguration.client()
        configuration.additionalTrustRoots = [.certificates(try chain.trusted().certificates)]
        let fault = try handshake(
            NIOSSLContext.make(configuration).clientHandler(host: chain.host),
            chain.server(.none).serverHandler())
        #expect(fault == (chain.verdicts[0] ? nil : .nameNotPermitted))
    }

    /// Replaces the verification of one connection, as NIOSSL does on macOS.
    private func skippingVerifier(_ handler: NIOSSLHandler) throws -> NIOSSLHandler {
        let connection = try handler.handle()
        SSL_set_custom_verify(connection, SSL_get_verify_mode(connection)) { _, _ in ssl_verify_ok }
        return handler
    }

    @Test(arguments: [TLSVersion.tlsv12, .tlsv13])
    func failsIfTheVerifierDidNotRun(version: TLSVersion) throws {
        let chain = try RecordedChain.all()[0]
        var configuration = TLSConfiguration.client(trusted: try chain.trusted())
        configuration.maximumTLSVersion = version
        let client = try NIOSSLContext.make(configuration).clientHandler(host: "other.test")
        let fault = try handshake(skippingVerifier(client), chain.server(.none).serverHandler())
        #expect(fault == .notVerified)
        for mode in [ClientCertificates.required, .requested] {
            let fault = try handshake(
                chain.client(version).clientHandler(host: nil),
                skippingVerifier(chain.server(mode).serverHandler()))
            #expect(fault == .notVerified)
        }
    }

    @Test func acceptsClientWithoutOptionalCertificate() throws {
        let chain = try RecordedChain.all()[0]
        let client = try NIOSSLContext.make(.client(trusted: chain.trusted()))
        let fault = try handshake(
            client.clientHandler(host: chain.host), chain.server(.requested).serverHandler())
        #expect(fault == nil)
    }

    @Test func resumesSessionsUnlessTheVerifierWasEverSkipped() throws {
        let chain = try RecordedChain.all()[0]
        let (client, server) = (try chain.client(.tlsv12), try chain.server(.required))
        let first = try client.clientHandler(host: nil)
        #expect(try handshake(first, server.serverHandler()) == nil)
        func resume() throws -> CertificateFault? {
            let next = try client.clientHandler(host: nil)
            defer { withExtendedLifetime((first, next)) {} }
            SSL_set_session(try next.handle(), SSL_get_session(try first.handle()))
            let fault = try handshake(next, server.serverHandler())
            #expect(SSL_session_reused(try next.handle()) == 1)
            return fault
        }
        #expect(try resume() == nil)
        _ = try handshake(client.clientHandler(host: nil), skippingVerifier(server.serverHandler()))
        #expect(try resume() == .notVerified)
    }
}
