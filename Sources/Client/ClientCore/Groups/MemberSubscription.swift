import KafkaProtocol
import KafkaText
import KafkaWire

/// The subscription that a member of a classic group sends to the group's leader.
package struct MemberSubscription: Equatable {
    var memberID: String
    var instanceID: String?
    package var topics: [String]
    /// The partitions that the member owns, or owned before it revoked them to rejoin.
    package var owned: [TopicPartition] = []
    /// The generation of `owned`; -1 if unknown.
    var generation: Int32 = -1

    /// Encodes the JoinGroup metadata: a version, followed by the subscription.
    package func encoded(for assignor: Assignor) throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        let version: Int16 = 2
        writer.write(version)
        let body = ConsumerProtocolSubscription(
            topics: topics,
            userData: assignor == .sticky ? stickyData : nil,
            ownedPartitions: owned.byTopic.map { .init(topic: $0, partitions: $1) },
            generationID: generation)
        try body.encode(to: &writer, version: version)
        return writer.toArray()
    }

    /// Decodes a member's JoinGroup metadata. A newer version is decoded as the latest known one,
    /// which is a prefix of it.
    ///
    /// - Parameter assignor: the group's selected assignor. User data is decoded only for `sticky`;
    ///   with other assignors it is client-specific.
    package init(
        memberID: String, instanceID: String?, _ bytes: [UInt8], for assignor: Assignor
    ) throws(WireError) {
        // Safe because `UInt8` has no padding.
        var reader = unsafe WireReader(bytes.span.bytes)
        let version = min(try reader.readInt16(), 3)
        let body = try ConsumerProtocolSubscription(from: &reader, version: version)
        self.init(memberID: memberID, instanceID: instanceID, topics: body.topics)
        owned = body.ownedPartitions.flatMap { topic in
            topic.partitions.map { TopicPartition(topic: topic.topic, partition: $0) }
        }
        generation = body.generationID
        if assignor == .sticky, owned.isEmpty, let data = body.userData, !data.isEmpty {
            try readSticky(data)
        }
    }

    init(memberID: String, instanceID: String?, topics: [String]) {
        self.memberID = memberID
        self.instanceID = instanceID
        self.topics = topics
    }

    /// The previous assignment in the format of Kafka's sticky assignor: topics with partitions,
    /// then the generation (KIP-54, KIP-341).
    private var stickyData: [UInt8] {
        var writer = WireWriter()
        let topics = owned.byTopic
        writer.write(Int32(topics.count))
        for (topic, partitions) in topics {
            writer.write(Int16(topic.utf8.count))
            writer.writeRaw(topic.utf8)
            writer.write(Int32(partitions.count))
            for partition in partitions { writer.write(partition) }
        }
        writer.write(generation)
        return writer.toArray()
    }

    private mutating func readSticky(_ data: [UInt8]) throws(WireError) {
        // Safe because `UInt8` has no padding.
        var reader = unsafe WireReader(data.span.bytes)
        let count = try reader.readArrayCount(compact: false, minimumElementSize: 6) ?? 0
        for _ in 0..<count {
            let topic = try reader.readString(compact: false)
            for partition: Int32 in try reader.readIntegers(compact: false) {
                owned.append(TopicPartition(topic: topic, partition: partition))
            }
        }
        generation = reader.remaining >= 4 ? try reader.readInt32() : -1
    }
}

/// Encodes and decodes a SyncGroup assignment: a version, followed by the partitions.
package enum MemberAssignment {
    package static func encoded(_ partitions: [TopicPartition]) throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        writer.write(Int16(1))
        let body = ConsumerProtocolAssignment(
            assignedPartitions: partitions.byTopic.map { .init(topic: $0, partitions: $1) })
        try body.encode(to: &writer, version: 1)
        return writer.toArray()
    }

    package static func decoded(_ bytes: [UInt8]) throws(WireError) -> [TopicPartition] {
        guard !bytes.isEmpty else { return [] }
        // Safe because `UInt8` has no padding.
        var reader = unsafe WireReader(bytes.span.bytes)
        let version = min(try reader.readInt16(), 3)
        let body = try ConsumerProtocolAssignment(from: &reader, version: version)
        return body.assignedPartitions.flatMap { topic in
            topic.partitions.map { TopicPartition(topic: topic.topic, partition: $0) }
        }
    }
}

extension Sequence<TopicPartition> {
    /// The partitions grouped by topic, with both topics and partitions sorted.
    var byTopic: [(topic: String, partitions: [Int32])] {
        UTF8Dictionary(grouping: self, by: \.topic).sortedByKey()
            .map { ($0.key, $0.value.map(\.partition).sorted()) }
    }
}
