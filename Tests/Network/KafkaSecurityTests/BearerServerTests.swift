import Testing

@testable import KafkaSecurity

/// Tests the server side of the OAUTHBEARER exchange (RFC 7628).
@Suite struct BearerServerTests {
    private struct Nobody: SaslAccounts {
        func password(of user: String) -> Secret? { nil }
        func credential(of user: String, _ hash: ScramHash) -> ScramCredential? { nil }
        func credential(
            ofToken id: String, _ hash: ScramHash
        ) -> (credential: ScramCredential, owner: AuthenticatedClient)? { nil }
    }

    private func server() -> SaslServer {
        var nonces = Nonces(secret: [1])
        return SaslServer(.oauthBearer, &nonces)
    }

    @Test(arguments: [
        ("n,,\u{1}auth=Bearer abc\u{1}\u{1}", ""),
        ("n,a=alice,\u{1}host=h\u{1}auth=bearer  abc\u{1}\u{1}", "alice"),
    ])
    func extractsToken(message: String, identity: String) throws {
        var server = server()
        #expect(
            try server.take(Array(message.utf8), Nobody())
                == .check(.bearerToken(Secret("abc"), identity: identity)))
        let alice = AuthenticatedClient(Principal(user: "alice"))
        #expect(try server.take(.accepted(alice, [])) == .done(alice, []))
    }

    /// The server sends the error as a challenge, and authentication fails after the client's
    /// response.
    @Test func sendsErrorChallengeOnRejection() throws {
        var server = server()
        _ = try server.take(Array("n,,\u{1}auth=Bearer abc\u{1}\u{1}".utf8), Nobody())
        #expect(
            try server.take(.refused(reason: "old"))
                == .challenge(Array(#"{"status":"invalid_token"}"#.utf8)))
        #expect(throws: SaslRejection.evidence("old")) { try server.take([1], Nobody()) }
    }

    @Test(arguments: [
        "", "n,,", "n,,\u{1}\u{1}", "n,,\u{1}auth=Bearer \u{1}\u{1}",
        "n,,\u{1}auth=Basic abc\u{1}\u{1}",
        "y,,\u{1}auth=Bearer abc\u{1}\u{1}", "n,,\u{1}auth=Bearer abc\u{1}",
    ])
    func rejectsMalformedMessages(message: String) {
        var server = server()
        #expect(throws: SaslRejection.self) { try server.take(Array(message.utf8), Nobody()) }
    }
}
