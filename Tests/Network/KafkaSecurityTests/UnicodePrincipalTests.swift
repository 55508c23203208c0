import Testing

@testable import KafkaSecurity

/// Principals and resource names are compared by their bytes.
@Suite struct UnicodePrincipalTests {
    private let composed = "Jos\u{E9}"
    private let decomposed = "Jose\u{301}"

    private struct Accounts: SaslAccounts {
        let user: String

        func password(of user: String) -> Secret? { nil }

        func credential(of user: String, _ hash: ScramHash) -> ScramCredential? {
            guard user.utf8.elementsEqual(self.user.utf8) else { return nil }
            return hash.credential(password: Array("secret".utf8), salt: [1], iterations: 4096)
        }

        func credential(
            ofToken id: String, _ hash: ScramHash
        ) -> (credential: ScramCredential, owner: AuthenticatedClient)? { nil }
    }

    private func requester(_ user: String) -> Requester {
        Requester(Principal(user: user), host: "127.0.0.1")
    }

    @Test func superUserHasOneSpelling() {
        var settings = Authorizer.Settings()
        settings.superUsers = [Principal(user: "Kim")]
        let authorizer = Authorizer(settings, [])
        #expect(authorizer.allows(.read, .topic, "t", by: requester("Kim")))
        #expect(!authorizer.allows(.read, .topic, "t", by: requester("\u{212A}im")))
    }

    @Test(arguments: ACLPattern.allCases) func aclAppliesToOneSpelling(_ pattern: ACLPattern) {
        // Both have the same length, so the lookup of a prefix tries both.
        let name = "q\u{323}\u{307}"
        let other = "q\u{307}\u{323}"
        let acl = ACL(.allow, "User:\(composed)", .read, .group, name, pattern)
        let authorizer = Authorizer(.init(), [acl])
        #expect(authorizer.allows(.read, .group, name, by: requester(composed)))
        #expect(!authorizer.allows(.read, .group, other, by: requester(composed)))
        #expect(!authorizer.allows(.read, .group, name, by: requester(decomposed)))
        #expect(acl.covers(name) && !acl.covers(other))
    }

    @Test func prefixMayEndInsideACharacter() {
        let authorizer = Authorizer(
            .init(), [ACL(.allow, "User:a", .read, .group, "Jose", .prefixed)])
        #expect(authorizer.allows(.read, .group, decomposed, by: requester("a")))
        #expect(!authorizer.allows(.read, .group, composed, by: requester("a")))
        #expect(!authorizer.allows(.read, .group, "Jos\u{1F426}", by: requester("a")))
    }

    @Test func denialOfOneSpellingLeavesTheOther() {
        let acls = [
            ACL(.allow, "User:a", .write, .group, composed),
            ACL(.deny, "User:a", .write, .group, decomposed),
        ]
        #expect(Authorizer(.init(), acls).allowsAny(.write, .group, by: requester("a")))
    }

    @Test func filterMatchesOneSpelling() {
        let acl = ACL(.allow, "User:\(composed)", .read, .group, composed)
        var byName = ACLFilter()
        var byPrincipal = ACLFilter()
        byName.name = decomposed
        byPrincipal.principal = "User:\(decomposed)"
        #expect(!byName.matches(acl) && !byPrincipal.matches(acl))
        byName.name = composed
        #expect(byName.matches(acl))
    }

    @Test func nameMayStartWithACombiningMark() {
        #expect(Principal("User:\u{301}a:b") == Principal(user: "\u{301}a:b"))
    }

    @Test func secretsAreComparedByBytes() { #expect(Secret(composed) != Secret(decomposed)) }

    @Test(arguments: ["\u{338}a", "a\u{600}", "a,\u{301}b=\u{338}"])
    func scramAuthenticatesNamesThatCombineWithSeparators(_ user: String) throws {
        var nonces = Nonces(secret: [1])
        var server = SaslServer(.scramSHA256, &nonces)
        var client = SaslClient(.scram(.sha256, username: user, password: "secret", nonce: "abc"))
        let accounts = Accounts(user: user)
        guard case .challenge(let challenge) = try server.take(client.begin(), accounts),
            case .send(let proof) = try client.take(challenge),
            case .done(let session, _) = try server.take(proof, accounts)
        else { throw SaslError.serverNotProven }
        #expect(session.principal == Principal(user: user))
    }

    @Test func scramRejectsAnEquivalentAuthorizationID() {
        var nonces = Nonces(secret: [1])
        var server = SaslServer(.scramSHA256, &nonces)
        #expect(throws: SaslRejection.otherIdentity(user: composed)) {
            try server.take(
                Array("n,a=\(decomposed),n=\(composed),r=b".utf8), Accounts(user: composed))
        }
    }
}
