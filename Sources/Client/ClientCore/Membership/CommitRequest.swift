package import KafkaProtocol
package import KafkaWire

extension OffsetCommitRequest {
    /// The first version with topic IDs instead of names, so that no offset reaches a recreated
    /// topic.
    private static let firstWithTopicIDs: Int16 = 10

    /// Returns the highest version that can name the topics of all offsets.
    package static func highestVersion(
        for offsets: [TopicPartition: CommittedOffset], topicIDs: [TopicPartition: KafkaUUID]
    ) -> Int16 {
        offsets.keys.allSatisfy { topicIDs[$0] != nil } ? firstWithTopicIDs : firstWithTopicIDs - 1
    }

    /// Adds offsets. All partitions of a topic must have the same ID.
    package mutating func add(
        _ offsets: [TopicPartition: CommittedOffset], topicIDs: [TopicPartition: KafkaUUID],
        version: Int16
    ) {
        let usesIDs = version >= Self.firstWithTopicIDs
        for (topic, numbers) in offsets.keys.byTopic {
            let id = topicIDs[TopicPartition(topic: topic, partition: numbers[0])] ?? .zero
            topics.append(
                .init(
                    name: usesIDs ? "" : topic, topicID: usesIDs ? id : .zero,
                    partitions: numbers.compactMap { number in
                        offsets[TopicPartition(topic: topic, partition: number)].map {
                            .init(
                                partitionIndex: number, committedOffset: $0.offset.rawValue,
                                committedLeaderEpoch: version >= 6 ? $0.leaderEpoch.rawValue : -1,
                                committedMetadata: $0.metadata)
                        }
                    }))
        }
    }
}
