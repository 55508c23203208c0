import CNIOBoringSSL
import CertificateFormats
import Foundation
import NIOSSL
import Testing

@testable import KafkaTLS
@testable import ServerTLS

@Suite struct PeerVerifierTests {
    /// The verdicts on a server and on a client that differ from Java's (docs/operations/tls.md).
    private static let differences = [
        "IPv6 where IPv4 is permitted": [false, false],
        "IPv6 where IPv4 is excluded": [true, true],
        "wildcard for an excluded host": [false, true], "wildcard CN outside": [false, true],
        "root: address outside": [false, false], "root: CN outside": [false, false],
        "root: user name as a host": [false, true], "root: same subject, outside": [false, false],
    ]

    /// Returns the faults of the chain as a server's and as a client's.
    private func faults(of chain: RecordedChain) throws -> [CertificateFault?] {
        let client = try TLSConfiguration.client(trusted: chain.trusted())
        let server = try chain.server(.none)
        let library = try Handshake(ClientTLS(client), host: chain.host, server).fault()
        let node = try Handshake(
            client.nodeContext().clientHandler(host: chain.host), server.serverHandler())
        #expect(try node.fault() == library)
        let listener = try Handshake(
            chain.client().clientHandler(host: nil), chain.server(.required).serverHandler())
        return [library, try listener.fault()]
    }

    @Test(arguments: try RecordedChain.all("chains"))
    func appliesNameConstraintsAsJavaDoes(chain: RecordedChain) throws {
        #expect(Self.differences[chain.name] != chain.verdicts)
        let expected: [CertificateFault?] = (Self.differences[chain.name] ?? chain.verdicts)
            .map { $0 ? nil : .nameNotPermitted }
        #expect(try faults(of: chain) == expected)
    }

    @Test(arguments: try RecordedChain.all("paths"))
    func buildsPathsAsJavaDoes(chain: RecordedChain) throws {
        let reasons: [String: CertificateFault] = [
            "expired intermediate": .expired, "not valid yet": .notYetValid, "cycle": .untrusted,
            "issuer is not a CA": .issuerNotAuthority,
        ]
        let reason =
            reasons[chain.name]
            ?? (chain.name.contains("outside") ? .nameNotPermitted : .invalidPath)
        let expected: [CertificateFault?] = chain.verdicts.map { $0 ? nil : reason }
        #expect(try faults(of: chain) == expected)
    }

    @Test func limitsTheChainAndTheSearch() throws {
        let chain = try RecordedChain.named("ten certificates")
        let path = try chain.parsed()
        let verifier = try #require(try PeerVerifier(.client(trusted: chain.trusted())))
        #expect(throws: CertificateFault.chainTooLong) {
            try verifier.verify(path.map(\.encoded), of: .client, host: nil)
        }
        func search(limit: Int) throws {
            var search = PathSearch(path, now: 1 << 31, maxSignatures: limit) { _ in }
            try search.run(from: path.suffix(1))
        }
        try search(limit: 9)
        #expect(throws: CertificateFault.untrusted) { try search(limit: 8) }
    }

    @Test(arguments: ["bundle.pem", "0123abcd.0"])
    func verifiesUnderTheSystemsRoots(file: String) throws {
        let directory = FileManager.default.temporaryDirectory.appending(
            path: "martlet-roots-\(UUID())")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        let system = SystemRoots(
            bundles: [directory.path + "/bundle.pem"], directory: directory.path)
        let verifier = try #require(try PeerVerifier(.client(), system: system))
        func verify(_ name: String, host: String? = "localhost") throws {
            try verifier.verify(
                RecordedChain.named(name).parsed().map(\.encoded), of: .server, host: host)
        }
        let root = Data(try RecordedChain.named("control").certificates[2].utf8)
        try root.write(to: directory.appending(path: "unlisted.pem"))
        #expect(throws: CertificateFault.untrusted) { try verify("control") }
        try root.write(to: directory.appending(path: file))
        try verify("control")
        #expect(throws: CertificateFault.nameNotPermitted) {
            try verify("CN outside, with an email name")
        }
        #expect(throws: CertificateFault.wrongUsage) { try verify("CA for email") }
        for host in ["other.test", "", nil] {
            #expect(throws: CertificateFault.wrongHostName) { try verify("control", host: host) }
        }
    }

    @Test func clientsWithoutATrustStoreVerify() throws {
        let chain = try RecordedChain.named("control")
        #expect(
            try Handshake(ClientTLS(.client()), host: chain.host, chain.server(.none)).fault()
                == .untrusted)
    }

    @Test func handlerWithoutAHostMatchesNoCertificate() throws {
        let chain = try RecordedChain.named("control")
        let context = try TLSConfiguration.client(trusted: chain.trusted()).nodeContext()
        let handler = try NIOSSLClientHandler(context: context, serverHostname: nil)
        #expect(
            try Handshake(handler, chain.server(.none).serverHandler()).fault() == .wrongHostName)
    }

    @Test(arguments: [TLSVersion.tlsv12, .tlsv13], [ClientCertificates.required, .requested])
    func listenerTrustsNothingWithoutTheVerifier(version: TLSVersion, mode: ClientCertificates)
        throws
    {
        let chain = try RecordedChain.named("control")
        let server = try chain.server(mode).serverHandler()
        let connection = try server.handle()
        SSL_set_custom_verify(connection, SSL_get_verify_mode(connection), nil)
        let error = try Handshake(chain.client(version).clientHandler(host: nil), server).error
        #expect(error.map(TLSFailure.isUntrustedCertificate) == true)
    }

    @Test func plainConfigurationVerifiesUpToAnIntermediate() throws {
        let chain = try RecordedChain.named("control")
        let trusted = try TrustStore(.text(chain.certificates[1]), password: nil)
        let context = try NIOSSLContext(configuration: .client(trusted: trusted))
        func isAccepted(_ chain: RecordedChain, host: String) throws -> Bool {
            let handler = try NIOSSLClientHandler(context: context, serverHostname: host)
            return try Handshake(handler, chain.server(.none).serverHandler()).error == nil
        }
        #expect(try isAccepted(chain, host: "localhost"))
        #expect(try !isAccepted(chain, host: "other.test"))
        #expect(try !isAccepted(.named("valid since 1950"), host: "localhost"))
    }

    @Test func resumedSessionKeepsTheClientsCertificate() throws {
        let chain = try RecordedChain.named("control")
        let client = try chain.client(.tlsv12)
        let server = try chain.server(.required)
        let first = try client.clientHandler(host: nil)
        let next = try client.clientHandler(host: nil)
        defer { withExtendedLifetime((first, next)) {} }
        #expect(try Handshake(first, server.serverHandler()).fault() == nil)
        SSL_set_session(try next.handle(), SSL_get_session(try first.handle()))
        #expect(try Handshake(next, server.serverHandler()).subjects.client == "CN=localhost")
        #expect(SSL_session_reused(try next.handle()) == 1)
    }
}
