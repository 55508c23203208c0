import KafkaProtocol
import KafkaRecords
import KafkaText
import KafkaWire
import Testing

@testable import ClientCore

/// The client compares names by their bytes.
@Suite struct UnicodeClientTests {
    private let names = ["Kafka", "\u{212A}afka"]

    @Test func equivalentNamesAreDistinctKeys() {
        let partitions = names.map { TopicPartition(topic: $0, partition: 0) }
        #expect(Set(partitions).count == 2 && partitions[0] < partitions[1])
        #expect(Set(names.map { RecordHeader(key: $0, value: nil) }).count == 2)
        #expect(Set(names.map { AdminTarget.group($0) }).count == 2)
        #expect(Set(names.map { ConsumerGroupMetadata(groupID: $0) }).count == 2)
    }

    @Test(arguments: Assignor.allCases) func equivalentMembersGetTheirOwnPartitions(
        _ assignor: Assignor
    ) {
        let members = names.map { MemberSubscription(memberID: $0, instanceID: nil, topics: ["t"]) }
        let result = assignor.assign(members, counts: ["t": 2])
        #expect(names.map { result[$0]?.count } == [1, 1])
    }

    @Test func producerDoesNotSendToAnEquivalentTopic() throws {
        var core = try ProducerCore(
            ProducerSettings(network: .init(bootstrap: ScriptedCluster.bootstrap)), seed: 1)
        core.network.metadata.update(
            MetadataResponse(topics: [.init(name: names[0], partitions: [.init()])]), asked: nil)
        #expect(core.queues(of: names[0]) != nil)
        #expect(core.queues(of: names[1]) == nil)
    }
}
