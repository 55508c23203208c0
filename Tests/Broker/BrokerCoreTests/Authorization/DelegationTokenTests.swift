import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests who may create, describe, renew and expire delegation tokens (KIP-48), with which
/// applications authenticate on behalf of a user.
@Suite struct DelegationTokenTests {
    private let guarded: GuardedNode
    private let alice: TestClient
    private let bob: TestClient

    init() throws {
        var settings = DelegationTokenSettings(secret: Secret("only nodes know it"))
        settings.maxLifetimeMs = 10_000
        settings.expiryMs = 4_000
        guarded = try GuardedNode(tokens: settings)
        alice = guarded.connect("alice")
        bob = guarded.connect("bob")
    }

    private func code(_ error: KafkaError) -> Int16 { error.rawValue }

    private func seen(by client: TestClient) throws -> [String] {
        let response = try client.call(DescribeDelegationTokenRequest(owners: nil))
        #expect(response.errorCode == 0)
        return response.tokens.map(\.tokenID)
    }

    @Test func ownersAndRenewersCanUseTokens() throws {
        let token = try alice.call(
            CreateDelegationTokenRequest(
                renewers: [.init(principalType: "User", principalName: "bob")], maxLifetimeMs: -1))
        #expect(token.errorCode == 0 && token.principalName == "alice" && !token.hmac.isEmpty)
        #expect(token.maxTimestampMs - token.issueTimestampMs == 10_000)
        #expect(token.expiryTimestampMs - token.issueTimestampMs == 4_000)
        #expect(try seen(by: alice) == [token.tokenID])
        #expect(try seen(by: bob) == [token.tokenID])
        let carol = guarded.connect("carol")
        #expect(try seen(by: carol) == [])

        let renew = RenewDelegationTokenRequest(hmac: token.hmac, renewPeriodMs: -1)
        #expect(try carol.call(renew).errorCode == code(.delegationTokenOwnerMismatch))
        guarded.node.clock.advance(ms: 3_000)
        #expect(try bob.call(renew).expiryTimestampMs == token.issueTimestampMs + 7_000)
        // Renewal never extends a token beyond its maximum lifetime.
        guarded.node.clock.advance(ms: 3_900)
        #expect(try alice.call(renew).expiryTimestampMs == token.maxTimestampMs)
        guarded.node.clock.advance(ms: 3_200)
        #expect(try alice.call(renew).errorCode == code(.delegationTokenExpired))

        let unknown = RenewDelegationTokenRequest(hmac: [1], renewPeriodMs: -1)
        #expect(try alice.call(unknown).errorCode == code(.delegationTokenNotFound))
    }

    @Test func tokensAreFoundByEachOfTheirPrincipals() throws {
        let shared = try alice.call(
            CreateDelegationTokenRequest(
                renewers: [.init(principalType: "User", principalName: "bob")], maxLifetimeMs: -1))
        let own = try bob.call(CreateDelegationTokenRequest(maxLifetimeMs: -1))
        func found(_ users: [String]) throws -> [String] {
            let request = DescribeDelegationTokenRequest(
                owners: users.map { .init(principalType: "User", principalName: $0) })
            let ids = try guarded.admin.call(request).tokens.map(\.tokenID)
            let examined = guarded.node.view.controller.tokenCount(of: request, limit: 10)
            #expect(examined <= users.count * ids.count)
            return ids
        }
        #expect(try found(["alice"]) == [shared.tokenID])
        #expect(try found(["bob", "alice", "bob"]) == [shared.tokenID, own.tokenID].sorted())
        #expect(try found(["ali", "carol"]).isEmpty && found([]).isEmpty)
        _ = try alice.call(ExpireDelegationTokenRequest(hmac: shared.hmac, expiryTimePeriodMs: -1))
        #expect(try found(["alice", "bob"]) == [own.tokenID])
    }

    @Test func tokensExpireImmediatelyOrLater() throws {
        let token = try alice.call(CreateDelegationTokenRequest(maxLifetimeMs: 8_000))
        #expect(token.maxTimestampMs - token.issueTimestampMs == 8_000)
        let later = try alice.call(
            ExpireDelegationTokenRequest(hmac: token.hmac, expiryTimePeriodMs: 500))
        #expect(later.expiryTimestampMs == token.issueTimestampMs + 500)
        let now = try alice.call(
            ExpireDelegationTokenRequest(hmac: token.hmac, expiryTimePeriodMs: -1))
        #expect(now.errorCode == 0)
        #expect(try seen(by: alice) == [])
    }

    @Test func creatingTokenForOthersRequiresPermission() throws {
        let request = CreateDelegationTokenRequest(
            ownerPrincipalType: "User", ownerPrincipalName: "bob", maxLifetimeMs: -1)
        #expect(
            try alice.call(request).errorCode == code(.delegationTokenAuthorizationFailed))
        try guarded.set([ACL(.allow, "User:alice", .createTokens, .user, "User:bob")])
        let token = try alice.call(request)
        #expect(token.errorCode == 0 && token.principalName == "bob")
        #expect(token.tokenRequesterPrincipalName == "alice")
        #expect(try seen(by: bob) == [token.tokenID])
    }

    @Test func anonymousClientsGetNoToken() throws {
        let nobody = guarded.connect(nil)
        let error = code(.delegationTokenRequestNotAllowed)
        #expect(
            try nobody.call(CreateDelegationTokenRequest(maxLifetimeMs: -1)).errorCode == error)
        #expect(try nobody.call(DescribeDelegationTokenRequest(owners: nil)).errorCode == error)
        let group = CreateDelegationTokenRequest(
            renewers: [.init(principalType: "Group", principalName: "g")], maxLifetimeMs: -1)
        #expect(try alice.call(group).errorCode == code(.invalidPrincipalType))
        let without = try GuardedNode()
        #expect(
            try without.connect("alice").call(
                CreateDelegationTokenRequest(maxLifetimeMs: -1)
            ).errorCode == code(.delegationTokenAuthDisabled))
    }
}
