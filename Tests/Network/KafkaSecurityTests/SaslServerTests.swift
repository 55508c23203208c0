import KafkaText
import Testing

@testable import KafkaSecurity

/// Runs the client and server of each mechanism against each other, and the server against faulty
/// clients.
@Suite struct SaslServerTests {
    private struct Accounts: SaslAccounts {
        func password(of user: String) -> Secret? { user == "ali,ce=" ? "secret" : nil }
        func credential(of user: String, _ hash: ScramHash) -> ScramCredential? {
            guard let password = password(of: user) else { return nil }
            return hash.credential(
                password: Array(password.text.utf8), salt: Array("salt".utf8), iterations: 4096)
        }
        func credential(
            ofToken id: String, _ hash: ScramHash
        ) -> (credential: ScramCredential, owner: AuthenticatedClient)? {
            guard id == "token" else { return nil }
            var owner = AuthenticatedClient(Principal(user: "alice"))
            owner.isByToken = true
            return credential(of: "ali,ce=", hash).map { ($0, owner) }
        }
    }

    @Test func plainComparesAuthorizationIdentityByBytes() {
        struct AnyUser: SaslAccounts {
            func password(of user: String) -> Secret? { "\u{E9}" }
            func credential(of user: String, _ hash: ScramHash) -> ScramCredential? { nil }
            func credential(
                ofToken id: String, _ hash: ScramHash
            ) -> (credential: ScramCredential, owner: AuthenticatedClient)? { nil }
        }
        func isAccepted(_ message: String) -> Bool {
            var nonces = Nonces(secret: [1])
            var server = SaslServer(.plain, &nonces)
            return (try? server.take(Array(message.utf8), AnyUser())) != nil
        }
        #expect(isAccepted("\u{E9}\0\u{E9}\0\u{E9}"))
        #expect(!isAccepted("e\u{301}\0\u{E9}\0\u{E9}"))
        #expect(!isAccepted("\0\u{E9}\0e\u{301}"))
    }

    @Test func jaasValueMayStartWithCombiningMark() throws {
        let module = try JAASFile.Module(property: "M required a=\"\u{301}\";")
        #expect(module.options["a"] == "\u{301}")
    }

    /// The password-based mechanisms.
    private static let mechanisms: [SaslServerMechanism] = [.scramSHA512, .scramSHA256, .plain]

    private static func credentials(
        _ mechanism: SaslServerMechanism, _ user: String, _ password: Secret
    ) -> SaslCredentials {
        switch mechanism {
        case .scramSHA256:
            .scram(.sha256, username: user, password: password, nonce: "abc")
        case .scramSHA512:
            .scram(.sha512, username: user, password: password, nonce: "abc")
        case .plain, .oauthBearer, .gssapi: .plain(username: user, password: password)
        }
    }

    /// Authenticates a client. Returns the authenticated user and the number of client messages.
    private func logIn(
        _ mechanism: SaslServerMechanism, as user: String, _ password: Secret
    ) throws -> (user: String, messages: Int) {
        var nonces = Nonces(secret: Array("secret".utf8))
        var server = SaslServer(mechanism, &nonces)
        var client = SaslClient(Self.credentials(mechanism, user, password))
        var message = try client.begin()
        var count = 0
        while true {
            count += 1
            switch try server.take(message, Accounts()) {
            case .challenge(let bytes):
                guard case .send(let next) = try client.take(bytes) else {
                    throw SaslError.serverNotProven
                }
                message = next
            case .check: throw SaslError.serverNotProven
            case .done(let user, let bytes):
                #expect(try client.take(bytes) == .done)
                return (user.principal.name, count)
            }
        }
    }

    @Test(arguments: mechanisms) func acceptsCorrectPassword(
        mechanism: SaslServerMechanism
    ) throws {
        let done = try logIn(mechanism, as: "ali,ce=", "secret")
        #expect(done == ("ali,ce=", mechanism == .plain ? 1 : 2))
    }

    /// User names cannot be enumerated: known and unknown users are both challenged and then
    /// rejected.
    @Test(
        arguments: mechanisms, [("ali,ce=", "wrong"), ("bob", "secret"), ("bob", "x")])
    func rejectsWrongCredentials(
        mechanism: SaslServerMechanism, login: (user: String, password: String)
    ) {
        #expect(throws: SaslRejection.wrongCredentials(user: login.user)) {
            try logIn(mechanism, as: login.user, Secret(login.password))
        }
    }

    @Test func quotesAndTruncatesUntrustedNames() {
        let name = "x\n" + String(repeating: "y", count: 1000)
        let text = "\(SaslRejection.wrongCredentials(user: name))"
        #expect(text.count < 130 && !text.contains("\n") && text.contains("\"x\\ny"))
    }

    @Test func serverNonceIsUnique() throws {
        var nonces = Nonces(secret: [1])
        var seen: Set<[UInt8]> = []
        for _ in 0..<100 {
            var server = SaslServer(.scramSHA256, &nonces)
            let step = try server.take(Array("n,,n=bob,r=abc".utf8), Accounts())
            guard case .challenge(let bytes) = step else { throw SaslError.serverNotProven }
            #expect(seen.insert(bytes).inserted)
        }
    }

    @Test(arguments: [
        (SaslServerMechanism.plain, "alice"), (.plain, "\0alice\0"), (.plain, "\0\0secret"),
        (.plain, "\0a\0b\0c"), (.scramSHA256, ""), (.scramSHA256, "p=tls-unique,,n=a,r=b"),
        (.scramSHA256, "n,,n=a"), (.scramSHA256, "n,,r=b"), (.scramSHA256, "n,,n=a=2,r=b"),
        (.scramSHA512, "GET / HTTP/1.1"),
    ])
    func rejectsMalformedMessages(mechanism: SaslServerMechanism, message: String) throws {
        var nonces = Nonces(secret: [1])
        var server = SaslServer(mechanism, &nonces)
        let refusal = #expect(throws: SaslRejection.self) {
            try server.take(Array(message.utf8), Accounts())
        }
        guard case .malformed = refusal else { return #expect(refusal == nil) }
    }

    @Test(arguments: [
        (SaslServerMechanism.plain, "bob\0ali,ce=\0secret"), (.scramSHA256, "n,a=bob,n=ali,r=b"),
    ])
    func rejectsDifferentAuthorizationID(mechanism: SaslServerMechanism, message: String) throws {
        var nonces = Nonces(secret: [1])
        var server = SaslServer(mechanism, &nonces)
        let refusal = #expect(throws: SaslRejection.self) {
            try server.take(Array(message.utf8), Accounts())
        }
        guard case .otherIdentity = refusal else { return #expect(refusal == nil) }
    }

    /// librdkafka up to 2.0 sends its own part of the nonce twice.
    @Test func acceptsRepeatedClientNonce() throws {
        var nonces = Nonces(secret: [1])
        var server = SaslServer(.scramSHA256, &nonces)
        let first = "n=ali=2Cce=3D,r=abc"
        let step = try server.take(Array("n,,\(first)".utf8), Accounts())
        guard case .challenge(let bytes) = step else { throw SaslError.serverNotProven }
        let challenge = String(decoding: bytes, as: UTF8.self)
        let nonce = try #require(ScramAttributes(challenge)["r"])
        let last = "c=biws,r=abc\(nonce)"
        let proof = ScramHash.sha256.prove(
            password: Array("secret".utf8), salt: Array("salt".utf8), iterations: 4096,
            message: Array("\(first),\(challenge),\(last)".utf8))
        let message = "\(last),p=\(Base64.encode(proof.client))"
        let signature = "v=\(Base64.encode(proof.serverSignature))"
        #expect(
            try server.take(Array(message.utf8), Accounts())
                == .done(AuthenticatedClient(Principal(user: "ali,ce=")), Array(signature.utf8)))
    }

    /// Covers a final message that belongs to another challenge or is sent twice.
    @Test func rejectsMessagesOfAnotherExchange() throws {
        var nonces = Nonces(secret: [1])
        var server = SaslServer(.scramSHA256, &nonces)
        _ = try server.take(Array("n,,n=ali=2Cce=3D,r=abc".utf8), Accounts())
        var other = server
        #expect(throws: SaslRejection.self) {
            try other.take(Array("c=biws,r=abcdef,p=AAAA".utf8), Accounts())
        }
        #expect(throws: SaslRejection.self) { try other.take([], Accounts()) }
    }

    @Test func parsesUsersFromJAASEntry() throws {
        let entry = try JAASFile.Module(
            property: "org.x.PlainLoginModule required user_alice=\"a b\"\n  user_bob='c';")
        #expect(entry.options == ["user_alice": "a b", "user_bob": "c"])
        #expect(
            entry.isFor(SaslServerMechanism.plain) && !entry.isFor(SaslServerMechanism.scramSHA256))
    }
}
