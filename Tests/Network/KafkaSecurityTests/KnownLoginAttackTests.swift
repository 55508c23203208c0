import Testing

@testable import KafkaSecurity

/// Tests publicly reported impersonation attacks. Each test is named after its advisory.
@Suite struct KnownLoginAttackTests {
    private struct Accounts: SaslAccounts {
        func password(of user: String) -> Secret? { "sesame" }
        func credential(of user: String, _ hash: ScramHash) -> ScramCredential? {
            hash.credential(
                password: Array("sesame".utf8), salt: Array("salt".utf8), iterations: 4096)
        }
        func credential(
            ofToken id: String, _ hash: ScramHash
        ) -> (credential: ScramCredential, owner: AuthenticatedClient)? { nil }
    }

    /// A client that authenticates with its own password cannot assume another identity.
    @Test func cve_2017_12610_impersonation() throws {
        var nonces = Nonces(secret: [1])
        var plain = SaslServer(.plain, &nonces)
        #expect(throws: SaslRejection.otherIdentity(user: "alice")) {
            try plain.take(Array("admin\0alice\0sesame".utf8), Accounts())
        }
        for mechanism in [SaslServerMechanism.scramSHA256, .scramSHA512] {
            var scram = SaslServer(mechanism, &nonces)
            #expect(throws: SaslRejection.self) {
                try scram.take(Array("n,a=admin,n=alice,r=abc".utf8), Accounts())
            }
        }
    }

    /// The comparison of secrets checks all bytes, regardless of where the first difference is.
    @Test func cve_2021_38153_constantTimeComparison() {
        let secret = Array("0123456789abcdef".utf8)
        #expect(areEqual(secret, secret))
        for index in secret.indices {
            var other = secret
            other[index] ^= 1
            #expect(!areEqual(secret, other))
        }
        #expect(!areEqual(secret, Array(secret.dropLast())) && !areEqual([], secret))
    }
}
