import BrokerCore
import Crypto
import Foundation
import KafkaConfig
import KafkaSecurity
import KafkaText
import Testing

@testable import MartletServer

/// Tests which bearer tokens are accepted, with a provider whose keys are in a file.
@Suite struct TokenVerifierTests {
    private struct Claims: Encodable {
        var sub: String? = "alice"
        var iss: String? = "https://birds"
        var aud: [String]? = ["other", "martlet"]
        // Expires far in the future, because hundreds of tests run concurrently and this one may
        // wait for minutes.
        var exp: Int? = Self.now + 86_400
        var iat: Int? = Self.now
        var nbf: Int?
        static let now = Int(Date().timeIntervalSince1970)
    }

    private let key = TokenSigner()
    private let file = FileManager.default.temporaryDirectory.appendingPathComponent(
        "jwks-\(UUID().uuidString).json")

    private func publish(_ keys: [TokenSigner]) throws {
        let texts = keys.enumerated().map { $1.webKey(id: "k\($0)") }
        // Providers also publish keys that are not for signing.
        let other = #"{"kty":"RSA","use":"enc","kid":"e","n":"AQ","e":"AQAB"}"#
        try Data("{\"keys\":[\((texts + [other]).joined(separator: ","))]}".utf8).write(to: file)
    }

    private func verifier(_ more: String = "") throws -> TokenVerifier {
        let text = """
            node.id=7
            process.roles=broker,controller
            controller.quorum.voters=7@localhost:9093
            controller.listener.names=CONTROLLER
            listeners=SASL_PLAINTEXT://:9092,CONTROLLER://:9093,PLAINTEXT://:9091
            listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,\
            SASL_PLAINTEXT:SASL_PLAINTEXT
            log.dirs=/d
            sasl.oauthbearer.jwks.endpoint.url=file://\(file.path)
            sasl.oauthbearer.expected.audience=martlet
            sasl.oauthbearer.expected.issuer=https://birds

            """
        let config = try BrokerConfig(file: PropertiesFile.parse(text + more))
        let values = MechanismValues(
            config.values(ofListener: "SASL_PLAINTEXT"), mechanism: "OAUTHBEARER")
        let properties = JavaSystemProperties(environment: [:])
        let jaas = try ListenerJAAS(values, listener: "SASL_PLAINTEXT", properties)
        return TokenVerifier(try TokenRules(values, jaas, listener: "SASL_PLAINTEXT"))
    }

    private func reason(_ claims: Claims) async throws -> String? {
        let token = try key.sign(claims)
        guard case .refused(let reason) = await (try verifier()).check(token, identity: "") else {
            return nil
        }
        return reason
    }

    @Test func validTokenYieldsItsUser() async throws {
        try publish([TokenSigner(), key])
        defer { try? FileManager.default.removeItem(at: file) }
        let claims = Claims()
        let token = try key.sign(claims)
        var alice = AuthenticatedClient(Principal(user: "alice"))
        alice.expiresAt = claims.exp.map { Int64($0) * 1000 }
        let verifier = try verifier()
        #expect(await verifier.check(token, identity: "") == .accepted(alice, []))
        #expect(await verifier.check(token, identity: "alice") == .accepted(alice, []))
        guard case .refused = await verifier.check(token, identity: "bob") else {
            Issue.record("alice may act as bob")
            return
        }
        let byIssuer = try self.verifier("sasl.oauthbearer.sub.claim.name=iss\n")
        guard case .accepted(let found, _) = await byIssuer.check(token, identity: "") else {
            Issue.record("the custom claim yields no user")
            return
        }
        #expect(found.principal.name == "https://birds")
    }

    @Test func rejectsInvalidTokens() async throws {
        try publish([key])
        defer { try? FileManager.default.removeItem(at: file) }
        #expect(try await reason(Claims()) == nil)
        let cases: [(Claims, String)] = [
            (Claims(sub: nil), "has no user name"), (Claims(sub: " "), "has no user name"),
            (Claims(iss: "https://fish"), "not issued by"),
            (Claims(iss: nil), "not issued by"),
            (Claims(aud: ["other"]), "audience is not martlet"),
            (Claims(aud: nil), "audience is not martlet"), (Claims(exp: nil), "no expiration time"),
            (Claims(exp: Claims.now - 86_400), "has expired"),
            (Claims(iat: nil), "no issue time"),
            (Claims(nbf: Claims.now + 86_400), "not valid yet"),
        ]
        for (claims, words) in cases {
            let reason = try await reason(claims)
            #expect(reason?.contains(words) == true, "\(words): \(reason ?? "accepted")")
        }
        let verifier = try verifier()
        let unsigned =
            "eyJhbGciOiJub25lIn0." + (try key.sign(Claims())).split(separator: ".")[1] + "."
        for token in ["", "a.b.c", unsigned, try TokenSigner().sign(Claims())] {
            guard case .refused(let reason) = await verifier.check(token, identity: "") else {
                Issue.record("accepted: \(token)")
                continue
            }
            #expect(reason.contains("not signed by a key"), "\(reason)")
        }
    }

    /// The tokens and results of `Golden/TokenGolden.java`, from Kafka 4.4 with jose4j 0.9.6.
    @Test func agreesWithKafkasValidator() async throws {
        let golden = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            .deletingLastPathComponent().appendingPathComponent("Golden/tokens.jsonl")
        let rows = try Array(Data(contentsOf: golden)).split(separator: UInt8(ascii: "\n"))
            .map { try #require(try JSONValue(parsing: Array($0)).array) }
        try Data(rows[0][1].bytes).write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        let now = Date(timeIntervalSince1970: try #require(rows[0][0].double))
        let verifiers = try [
            ["expected.issuer=provider", "expected.audience=kafka"],
            [
                "expected.issuer=", "expected.audience=", "allow.unverified.issuer=true",
                "allow.unverified.audience=true", "sub.claim.name=name",
            ],
        ].map { keys in
            try verifier(
                (keys + ["clock.skew.seconds=1000"]).map { "sasl.oauthbearer.\($0)\n" }.joined())
        }
        #expect(rows.count > 700)
        for row in rows.dropFirst() {
            let token = try #require(row[0].string)
            for (verifier, expected) in zip(verifiers, row.dropFirst()) {
                let result = await verifier.check(token, identity: "", now: now)
                var user: String?
                if case .accepted(let client, _) = result { user = client.principal.name }
                let parts = token.split(separator: ".").prefix(2).compactMap(
                    Base64.decodeAnyVariant)
                #expect(
                    user == expected.string,
                    "\(parts.map { String(decoding: $0, as: UTF8.self) }): \(result)")
            }
        }
    }

    @Test func changedKeyFileRevokesKeys() async throws {
        try publish([key])
        defer { try? FileManager.default.removeItem(at: file) }
        let verifier = try verifier()
        let token = try key.sign(Claims())
        guard case .accepted = await verifier.check(token, identity: "") else {
            Issue.record("the published key is not accepted")
            return
        }
        try publish([TokenSigner(), TokenSigner()])
        guard case .refused = await verifier.check(token, identity: "") else {
            Issue.record("the removed key is still accepted")
            return
        }
    }

    /// A token without `kid` is tried with a limited number of keys.
    @Test(arguments: [JSONWebKeySet.attemptLimit, JSONWebKeySet.attemptLimit + 1])
    func limitsKeysPerToken(count: Int) async throws {
        try publish((1..<count).map { _ in TokenSigner() } + [key])
        defer { try? FileManager.default.removeItem(at: file) }
        #expect((try await reason(Claims()) == nil) == (count <= JSONWebKeySet.attemptLimit))
    }

    @Test func comparesClaimsByBytes() async throws {
        try publish([key])
        defer { try? FileManager.default.removeItem(at: file) }
        let composed = "\u{E9}"
        let decomposed = "e\u{301}"
        let verifier = try verifier(
            "sasl.oauthbearer.expected.issuer=\(composed)\n"
                + "sasl.oauthbearer.expected.audience=\(composed)\n")
        func user(_ claims: Claims, identity: String = "") async throws -> [UInt8]? {
            let verdict = await verifier.check(try key.sign(claims), identity: identity)
            guard case .accepted(let client, _) = verdict else { return nil }
            return Array(client.principal.name.utf8)
        }
        let valid = Claims(sub: composed, iss: composed, aud: [composed])
        #expect(try await user(valid) == Array(composed.utf8))
        #expect(try await user(valid, identity: decomposed) == nil)
        #expect(try await user(Claims(iss: decomposed, aud: [composed])) == nil)
        #expect(try await user(Claims(iss: composed, aud: [decomposed])) == nil)
        let padded = Claims(sub: "alice\u{A0}", iss: composed, aud: [composed])
        #expect(try await user(padded) == Array("alice\u{A0}".utf8))
    }

    /// Covers unsigned tokens, and a token that a client signed itself with the public keys as the
    /// secret.
    @Test func cve_2026_33557_rejectsUnverifiedTokens() async throws {
        try publish([key])
        defer { try? FileManager.default.removeItem(at: file) }
        let secret = SymmetricKey(data: try Data(contentsOf: file))
        let selfSigned = try TokenSigner.token(Claims(), algorithm: "HS256") {
            Data(HMAC<SHA256>.authenticationCode(for: $0, using: secret))
        }
        let parts = try key.sign(Claims()).split(separator: ".")
        for token in [
            "eyJhbGciOiJub25lIn0.\(parts[1]).", "\(parts[0]).\(parts[1]).",
            selfSigned,
        ] {
            guard case .refused = await (try verifier()).check(token, identity: "") else {
                Issue.record("accepted: \(token)")
                continue
            }
        }
    }

    /// Without verification keys, every token is rejected.
    @Test func cve_2026_110985_missingKeys() async throws {
        let token = try key.sign(Claims())
        for keys in [nil, "", "{}", #"{"keys":[]}"#] {
            if let keys { try Data(keys.utf8).write(to: file) }
            guard case .refused = await (try verifier()).check(token, identity: "") else {
                Issue.record("accepted with the keys \(keys ?? "missing")")
                continue
            }
        }
        try FileManager.default.removeItem(at: file)
    }

    @Test(arguments: [
        ("sasl.oauthbearer.jwks.endpoint.url=", "set sasl.oauthbearer.jwks.endpoint.url"),
        ("sasl.oauthbearer.jwks.endpoint.url=ftp://x", "https://, http:// or file://"),
        ("sasl.oauthbearer.expected.audience=", "allow.unverified.audience=true"),
        ("sasl.oauthbearer.expected.issuer=", "allow.unverified.issuer=true"),
    ])
    func rejectsOverlyPermissiveSettings(line: String, words: String) throws {
        #expect {
            _ = try verifier(line + "\n")
        } throws: {
            "\($0)".contains(words)
        }
    }
}
