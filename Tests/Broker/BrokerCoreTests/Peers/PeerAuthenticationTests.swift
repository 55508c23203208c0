import KafkaProtocol
import KafkaSecurity
import Testing

@testable import BrokerCore
@testable import ClusterPeers

/// Tests how a node authenticates to another node, one event at a time.
@Suite struct PeerAuthenticationTests {
    private static let apis: [APIKey: ClosedRange<Int16>] = [
        .metadata: 0...9, .saslHandshake: 0...1, .saslAuthenticate: 0...2,
    ]

    /// Returns a connection that has sent its SaslHandshake request, and that request.
    private func asked() throws -> (ScriptedPeer, ScriptedPeer.SentRequest) {
        var settings = PeerSettings()
        settings.brokerCredentials = .plain(username: "node", password: "secret")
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

    /// Returns a connection that waits for the shell to obtain its credentials.
    private func awaitingCredentials() throws -> ScriptedPeer {
        var settings = PeerSettings()
        settings.brokerCredentials = .fetched(CredentialSource { _, _ in })
        var peer = ScriptedPeer(settings)
        peer.submit(1)
        peer.respondWithVersions(try peer.connect(), Self.apis)
        #expect(peer.takeSent().isEmpty && peer.credentialHosts.count == 1)
        return peer
    }

    private func supply(_ result: Result<SaslCredentials, SaslError>, to peer: inout ScriptedPeer) {
        peer.connections.credentialsFetched(result, for: peer.current, now: peer.now)
        peer.advance(ms: 0)
    }

    @Test func fetchesCredentialsForEachAuthentication() throws {
        var peer = try awaitingCredentials()
        supply(.success(.oauthBearer(OAuthToken("first"))), to: &peer)
        let handshake = try #require(peer.takeSent().first)
        try logIn(&peer, handshake, sessionMs: 1000)
        #expect(peer.takeSent().map(\.key) == [.metadata])
        peer.advance(ms: 960)
        peer.submit(2)
        #expect(peer.takeSent().isEmpty && peer.credentialHosts.count == 2)
        supply(.success(.oauthBearer(OAuthToken("second"))), to: &peer)
        #expect(peer.takeSent().map(\.key) == [.saslHandshake] && peer.connects == 1)
    }

    @Test func reportsWhyThereAreNoCredentials() throws {
        var peer = try awaitingCredentials()
        supply(.failure(.unusableCredentials("the KDC is down")), to: &peer)
        #expect("\(try #require(peer.failures[1]))".contains("the KDC is down") && peer.closes == 1)
    }

    @Test func ignoresCredentialsAfterTheSetupTimeout() throws {
        var peer = try awaitingCredentials()
        peer.advance(ms: PeerSettings().setupTimeoutMs)
        supply(.success(.oauthBearer(OAuthToken("late"))), to: &peer)
        #expect(peer.closes == 1 && peer.takeSent().isEmpty)
    }

    @Test func failsIfPeerLacksSasl() throws {
        var settings = PeerSettings()
        settings.brokerCredentials = .plain(username: "node", password: "secret")
        var peer = ScriptedPeer(settings)
        peer.submit(1)
        peer.respondWithVersions(try peer.connect(), [.metadata: 0...9])
        #expect(
            "\(try #require(peer.failures[1]))".contains("no compatible version of SaslHandshake"))
    }
}
