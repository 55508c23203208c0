import KafkaProtocol
import KafkaSecurity
import Testing

@testable import BrokerCore

/// Tests how a node authenticates to another node, one event at a time.
@Suite struct PeerAuthenticationTests {
    private static let apis: [APIKey: ClosedRange<Int16>] = [
        .metadata: 0...9, .saslHandshake: 0...1, .saslAuthenticate: 0...2,
    ]

    /// Returns a connection that has sent its SaslHandshake request, and that request.
    private func asked() throws -> (ScriptedPeer, ScriptedPeer.SentRequest) {
        var settings = PeerSettings()
        settings.brokerCredentials = PeerCredentials(.plain, username: "node", password: "secret")
        var peer = ScriptedPeer(settings)
        peer.submit(1)
        peer.respondWithVersions(try peer.connect(), Self.apis)
        let handshake = try #require(peer.takeSent().first)
        #expect(handshake.key == .saslHandshake && handshake.version == 1)
        return (peer, handshake)
    }

    private func logIn(
        _ peer: inout ScriptedPeer, _ handshake: ScriptedPeer.SentRequest, sessionMs: Int64
    ) throws {
        peer.answer(handshake, try SaslHandshakeResponse(mechanisms: ["PLAIN"]).encoded(version: 1))
        let token = try #require(peer.takeSent().first)
        #expect(token.key == .saslAuthenticate)
        peer.answer(
            token,
            try SaslAuthenticateResponse(sessionLifetimeMs: sessionMs)
                .encoded(version: token.version))
    }

    @Test func requestsWaitForAuthentication() throws {
        var (peer, handshake) = try asked()
        try logIn(&peer, handshake, sessionMs: 0)
        #expect(peer.takeSent().map(\.key) == [.metadata])
        #expect(peer.failures.isEmpty)
    }

    /// In-flight requests complete first; requests submitted during re-authentication wait.
    @Test func reauthenticatesBeforeSessionExpires() throws {
        var (peer, handshake) = try asked()
        try logIn(&peer, handshake, sessionMs: 10_000)
        let first = try #require(peer.takeSent().first)
        peer.advance(ms: 8400)
        peer.submit(2)
        #expect(peer.takeSent().map(\.key) == [.metadata])
        peer.advance(ms: 1100)
        peer.submit(3)
        let renewal = try #require(peer.takeSent().first)
        #expect(renewal.key == .saslHandshake)
        peer.answer(first, ControllerlessMetadata.body(version: first.version))
        #expect(peer.outcomes == [1] && peer.takeSent().isEmpty)
    }

    @Test func reportsAuthenticationFailureReason() throws {
        var (peer, handshake) = try asked()
        peer.answer(
            handshake,
            try SaslHandshakeResponse(
                errorCode: KafkaError.unsupportedSaslMechanism.rawValue,
                mechanisms: ["SCRAM-SHA-512"]
            ).encoded(version: 1))
        #expect(peer.closes == 1)
        #expect("\(try #require(peer.failures[1]))".contains("PLAIN; it enables SCRAM-SHA-512"))
    }

    @Test func failsIfPeerLacksSasl() throws {
        var settings = PeerSettings()
        settings.brokerCredentials = PeerCredentials(.plain, username: "node", password: "secret")
        var peer = ScriptedPeer(settings)
        peer.submit(1)
        peer.respondWithVersions(try peer.connect(), [.metadata: 0...9])
        #expect(
            "\(try #require(peer.failures[1]))".contains("no compatible version of SaslHandshake"))
    }
}
