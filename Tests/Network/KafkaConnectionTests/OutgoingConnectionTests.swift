import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import KafkaConnection

/// Tests version negotiation, authentication and the matching of responses, without I/O.
@Suite struct OutgoingConnectionTests {
    private typealias Connection = OutgoingConnection<String>
    private var connection = Connection(clientID: "me")
    private var random = SplitMix64(seed: 1)

    /// Writes the connection's own request and passes it the response.
    private mutating func settle(
        _ question: Connection.Question, _ answer: any KafkaMessage, version: Int16? = nil,
        now: Int64 = 0
    ) throws -> Connection.Step {
        _ = try connection.write(
            question.message, of: question.apiKey, version: question.version, for: nil, now: now,
            deadline: now + 1)
        let body = try answer.encoded(version: version ?? question.version)
        return try connection.take(
            body, to: connection.takeOldestInFlight(), now: now, using: &random)
    }

    private func question(_ step: Connection.Step) throws -> Connection.Question {
        guard case .ask(let question) = step else { throw NoQuestion() }
        return question
    }
    private struct NoQuestion: Error {}

    private func versions(_ apis: [APIKey: ClosedRange<Int16>]) -> ApiVersionsResponse {
        ApiVersionsResponse(
            apiKeys: apis.map {
                .init(
                    apiKey: $0.key.rawValue, minVersion: $0.value.lowerBound,
                    maxVersion: $0.value.upperBound)
            })
    }

    private mutating func negotiate(
        _ apis: [APIKey: ClosedRange<Int16>] = [.saslHandshake: 0...1, .saslAuthenticate: 0...2]
    ) throws {
        let step = try settle(connection.opening, versions(apis))
        guard case .negotiated = step else { throw NoQuestion() }
    }

    private let user = SaslCredentials.plain(username: "u", password: Secret("p"))

    // MARK: Versions

    @Test mutating func usesHighestCommonVersion() throws {
        try negotiate([.fetch: 4...12])
        #expect(connection.version(of: .fetch, in: 4...17) == 12)
        #expect(connection.version(of: .fetch, in: 4...11) == 11)
        #expect(connection.version(of: .fetch, in: 13...17) == nil)
        #expect(connection.version(of: .produce, in: 3...13) == nil)
    }

    @Test(arguments: [(Int16(2), Int16(2)), (0, 0), (7, 2)])
    mutating func downgradesApiVersionsForOlderServers(theirs: Int16, asked: Int16) throws {
        var refusal = versions([.apiVersions: 0...theirs])
        refusal.errorCode = KafkaError.unsupportedVersion.rawValue
        let next = try question(try settle(connection.opening, refusal, version: 0))
        #expect(next.apiKey == .apiVersions && next.version == asked)
        guard case .negotiated = try settle(next, versions([.fetch: 0...4])) else {
            throw NoQuestion()
        }
        #expect(connection.version(of: .fetch, in: 0...17) == 4)
    }

    // MARK: Authentication

    @Test mutating func authenticatesAndReauthenticates() throws {
        try negotiate()
        let handshake = try connection.logIn(as: user)
        #expect(handshake.apiKey == .saslHandshake && handshake.version == 1)
        let token = try question(try settle(handshake, SaslHandshakeResponse()))
        #expect((token.message as? SaslAuthenticateRequest)?.authBytes == Array("\0u\0p".utf8))
        let second: Int64 = 1_000_000_000
        let step = try settle(
            token, SaslAuthenticateResponse(sessionLifetimeMs: 100_000), now: second)
        guard case .loggedIn = step else { throw NoQuestion() }
        let renewal = try #require(connection.renewal)
        #expect((86 * second...96 * second).contains(renewal))
        _ = try connection.logIn(as: user)
        #expect(connection.renewal == nil)
    }

    @Test mutating func reportsAuthenticationFailures() throws {
        try negotiate()
        var handshake = try connection.logIn(as: user)
        #expect(throws: ConnectionFault.mechanismRefused("PLAIN", offered: ["A", "B"])) {
            try settle(handshake, SaslHandshakeResponse(errorCode: 33, mechanisms: ["B", "A"]))
        }
        handshake = try connection.logIn(as: user)
        let token = try question(try settle(handshake, SaslHandshakeResponse()))
        #expect(throws: ConnectionFault.refused(.saslAuthenticate, code: 58, message: "no")) {
            try settle(token, SaslAuthenticateResponse(errorCode: 58, errorMessage: "no"))
        }
    }

    @Test mutating func requiresSaslAuthenticateSupport() throws {
        try negotiate([.saslHandshake: 0...0])
        #expect(throws: ConnectionFault.notServed(.saslHandshake)) {
            try connection.logIn(as: user)
        }
    }

    // MARK: Requests

    @Test mutating func matchesResponsesInRequestOrder() throws {
        for (purpose, deadline) in [("a", Int64(5)), ("unanswered", nil), ("b", 6)] {
            let frame = try connection.write(
                MetadataRequest(), of: .metadata, version: 1, for: purpose, now: 1,
                deadline: deadline)
            #expect(frame.count > 14)
        }
        #expect(connection.inFlight.map(\.correlationID) == [0, 2])
        #expect(connection.inFlight.map(\.deadline) == [5, 6])
        #expect(connection.takeOldestInFlight().purpose == "a")
        #expect(connection.takeOldestInFlight().purpose == "b")
    }

}
