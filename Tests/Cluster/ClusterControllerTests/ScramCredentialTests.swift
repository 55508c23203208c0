import KafkaProtocol
import KafkaSecurity
import Testing

@testable import ClusterController

/// AlterUserScramCredentials at the controller.
@Suite struct ScramCredentialTests {
    private typealias Answer = AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult

    private func alter(
        _ cluster: inout TestCluster,
        set: [(user: String, mechanism: Int8, iterations: Int32)] = [],
        delete: [(user: String, mechanism: Int8)] = []
    ) throws -> [Answer] {
        let request = AlterUserScramCredentialsRequest(
            deletions: delete.map { .init(name: $0.user, mechanism: $0.mechanism) },
            upsertions: set.map {
                .init(
                    name: $0.user, mechanism: $0.mechanism, iterations: $0.iterations, salt: [1],
                    saltedPassword: [2])
            })
        return try cluster.apply(cluster.controller.alterUserScramCredentials(request)).results
    }

    @Test func storedCredentialVerifiesPassword() throws {
        var cluster = try TestCluster()
        let responses = try alter(&cluster, set: [("alice", 1, 4096), ("bob", 2, 16_384)])
        #expect(responses.map(\.user) == ["alice", "bob"])
        #expect(responses.allSatisfy { $0.errorCode == 0 && $0.errorMessage == nil })
        let kept = cluster.image.security.scram[ScramCredentialKey(user: "bob", .sha512)]
        let expected = ScramHash.sha512.credential(
            saltedPassword: [2], salt: [1], iterations: 16_384)
        #expect(kept?.storedKey == expected.storedKey && kept?.serverKey == expected.serverKey)
        #expect(try alter(&cluster, delete: [("bob", 2)]).map(\.errorCode) == [0])
        #expect(cluster.image.security.scram.sortedKeys.map(\.user) == ["alice"])
    }

    @Test func rejectsEachUserIndependently() throws {
        var cluster = try TestCluster()
        let responses = try alter(
            &cluster,
            set: [
                ("", 1, 4096), ("few", 1, 4095), ("many", 1, 16_385), ("none", 3, 4096),
                ("twice", 1, 4096), ("twice", 2, 4096), ("good", 1, 4096),
            ], delete: [("gone", 1), ("", 1), ("none", 3)])
        let errors = Dictionary(
            uniqueKeysWithValues: responses.map { ($0.user, KafkaError(code: $0.errorCode)) })
        #expect(
            errors == [
                "": .unacceptableCredential, "few": .unacceptableCredential,
                "many": .unacceptableCredential, "none": .unsupportedSaslMechanism,
                "twice": .duplicateResource, "good": KafkaError.none, "gone": .resourceNotFound,
            ])
        #expect(cluster.image.security.scram.sortedKeys.map(\.user) == ["good"])
    }
}
