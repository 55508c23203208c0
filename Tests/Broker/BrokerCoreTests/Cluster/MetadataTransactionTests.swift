import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests how nodes handle metadata records that their own controllers do not generate.
@Suite struct MetadataTransactionTests {
    private let cluster: TestCluster
    private let active: Int32
    private var follower: TestNode { cluster[active % 3 + 1] }

    init() throws {
        cluster = try TestCluster()
        try cluster.runUntilServing()
        active = try #require(cluster.active)
    }

    /// Appends `records` on the active controller. Returns the last offset.
    private func append(_ records: [MetadataRecord]) throws -> Offset {
        let node = cluster[active]
        let version = node.controller.controller.image.metadataVersion
        return try node.controller.quorum.append(records, now: node.clock.now) {
            version.version(of: $0)
        }
    }

    /// Commits `records` and waits until the follower has them.
    private func commit(_ records: [MetadataRecord]) throws {
        let last = try append(records)
        try cluster.run { follower.controller.quorum.highWatermark > last }
    }

    private func topic(_ name: String) -> MetadataRecord {
        .topicRecord(TopicRecord(name: name, topicID: KafkaUUID(high: 7, low: UInt64(name.count))))
    }

    private func sees(_ name: String) -> Bool { follower.view.image.topics[name] != nil }

    /// The batches of a metadata transaction become visible atomically (KIP-868).
    @Test func openTransactionIsInvisible() throws {
        try commit([.beginTransactionRecord(BeginTransactionRecord(name: "two")), topic("a")])
        #expect(!sees("a"))
        try commit([topic("bb")])
        #expect(!sees("bb"))
        try commit([.endTransactionRecord(EndTransactionRecord())])
        #expect(sees("a") && sees("bb"))
        #expect(follower.failure == nil)
    }

    @Test func abortedTransactionIsNeverVisible() throws {
        try commit([.beginTransactionRecord(BeginTransactionRecord(name: "one")), topic("a")])
        try commit([.abortTransactionRecord(AbortTransactionRecord()), topic("bb")])
        #expect(!sees("a") && sees("bb"))
    }

    /// If the node continued, it would serve from a state that no other node has.
    @Test func inconsistentLogStopsTheNode() throws {
        _ = try append([
            .partitionChangeRecord(
                PartitionChangeRecord(partitionID: 0, topicID: KafkaUUID(high: 9, low: 9)))
        ])
        // Each leader stops as it commits the record, so only one follower is sure to apply it.
        let followers = (1...3).filter { $0 != active }.map { cluster[$0] }
        try cluster.run { followers.contains { $0.failure != nil } }
        for failure in followers.compactMap(\.failure) {
            #expect(failure.contains("the metadata log is inconsistent"))
        }
    }
}
