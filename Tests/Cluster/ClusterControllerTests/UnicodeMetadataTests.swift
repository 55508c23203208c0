import KafkaProtocol
import KafkaText
import KafkaWire
import Testing

@testable import ClusterController

/// Names in the metadata are bytes, and logs in which Martlet 0.1.0 merged them still replay.
@Suite struct UnicodeMetadataTests {
    private let composed = "Jos\u{E9}"
    private let decomposed = "Jose\u{301}"

    private func credential(_ user: String) -> MetadataRecord {
        .userScramCredentialRecord(.init(name: user, mechanism: 1, iterations: 4096))
    }

    private func removal(_ user: String) -> MetadataRecord {
        .removeUserScramCredentialRecord(.init(name: user, mechanism: 1))
    }

    private func quota(_ user: String, _ value: Double?) -> MetadataRecord {
        .clientQuotaRecord(
            .init(
                entity: [.init(entityType: "user", entityName: user)], key: "producer_byte_rate",
                value: value ?? 0, remove: value == nil))
    }

    private func config(_ group: String, _ value: String?) -> MetadataRecord {
        .configRecord(ConfigRecord(ConfigResource(.group, group), "a.key", value))
    }

    /// Returns the SCRAM users, the users with quotas and the groups with configs.
    private func names(in image: MetadataImage) -> [[UTF8Key]] {
        [
            image.security.scram.sortedKeys.map(\.user),
            image.quotas.entities.compactMap { $0["user"]?.name },
            image.configs.resources.filter { $0.type == .group }.map(\.name),
        ].utf8Keys
    }

    private func entries(_ name: String) -> [MetadataRecord] {
        [credential(name), quota(name, 1), config(name, "1")]
    }

    private func removals(_ name: String) -> [MetadataRecord] {
        [removal(name), quota(name, nil), config(name, nil)]
    }

    @Test func spellingsAreStoredAndRemovedSeparately() throws {
        var cluster = try TestCluster()
        try cluster.append(entries(composed) + entries(decomposed))
        var restored = MetadataImage.empty
        try restored.replay(cluster.image.snapshotRecords())
        #expect(names(in: restored) == Array(repeating: [decomposed, composed].utf8Keys, count: 3))
        try cluster.append(removals(decomposed))
        #expect(names(in: cluster.image) == Array(repeating: [UTF8Key(composed)], count: 3))
    }

    @Test(arguments: [("Jos\u{E9}", "Jose\u{301}"), ("\u{212A}im", "Kim")])
    func removalUnderAnotherSpellingStillRemoves(_ stored: String, _ removed: String) throws {
        var cluster = try TestCluster()
        try cluster.append(entries(stored) + entries("other") + removals(removed))
        #expect(names(in: cluster.image) == Array(repeating: [UTF8Key("other")], count: 3))
        // A snapshot of 0.1.0 may lack a spelling that other nodes replayed from the log.
        try cluster.append(removals(stored))
        #expect(names(in: cluster.image) == Array(repeating: [UTF8Key("other")], count: 3))
    }

    @Test func deletingAnUnknownSpellingWritesNothing() throws {
        var cluster = try TestCluster()
        try cluster.append(entries(composed))
        let controller = cluster.controller
        let scram = controller.alterUserScramCredentials(
            .init(deletions: [.init(name: decomposed, mechanism: 1)]))
        let quotas = controller.alterClientQuotas(
            .init(entries: [
                .init(
                    entity: [.init(entityType: "user", entityName: decomposed)],
                    ops: [.init(key: "producer_byte_rate", remove: true)])
            ]))
        let configs = controller.incrementalAlterConfigs(
            .init(resources: [
                .init(
                    resourceType: 32, resourceName: decomposed,
                    configs: [.init(name: "a.key", configOperation: 1)])
            ]))
        #expect(scram.response.results.map(\.errorCode) == [KafkaError.resourceNotFound.rawValue])
        #expect(scram.records.isEmpty && quotas.records.isEmpty && configs.records.isEmpty)
    }

    @Test func respelledConfigValueIsAChange() throws {
        var cluster = try TestCluster()
        try cluster.append([config("g", composed)])
        let before = cluster.image
        try cluster.append([config("g", decomposed)])
        #expect(MetadataDelta(from: before, to: cluster.image).configs.count == 1)
    }

    @Test func equivalentRacksAreTwoRacks() throws {
        var cluster = try TestCluster(
            brokers: 4, racks: [composed, composed, composed, decomposed])
        try cluster.create("t", partitions: 12, replicas: 2)
        let partitions = try #require(cluster.image.topics["t"]).partitions
        #expect(partitions.allSatisfy { $0.replicas.contains(4) })
    }
}
