public import ClientCore
import KafkaProtocol
import KafkaText
public import KafkaWire

/// A share group and its members (KIP-932).
public struct ShareGroupDescription: Sendable, Hashable {
    public struct Member: Sendable, Hashable {
        @ComparedByBytes public var id: String
        public var rack: String?
        public var epoch: Int32
        @ComparedByBytes public var clientID: String
        public var host: String
        public var subscribedTopics: [String]
        public var assignment: [TopicPartition]
    }
    @ComparedByBytes public var id: String
    public var state: String
    public var epoch: Int32
    public var assignmentEpoch: Int32
    public var assignor: String
    public var members: [Member]
    /// The group coordinator.
    public var coordinator = BrokerID.none
}

/// A share group's progress in a partition.
public struct ShareGroupOffset: Sendable, Hashable {
    /// The share-partition start offset. All earlier records have been processed.
    public var start: Offset
    public var leaderEpoch: LeaderEpoch
    /// The number of records still to be processed; `nil` if unknown.
    public var lag: Int64?
}

extension Admin {
    /// Describes share groups and their members.
    ///
    /// Canonically equivalent ids share one entry. To separate them, use
    /// ``describeShareGroups(exactIDs:)``.
    public func describeShareGroups(
        _ ids: [String]
    ) async -> [String: Result<ShareGroupDescription, ClientError>] {
        Dictionary(merging: await describeShareGroups(exactIDs: ids))
    }

    /// Like ``describeShareGroups(_:)``, with one result for each id whose UTF-8 bytes differ.
    public func describeShareGroups(
        exactIDs ids: [String]
    ) async -> UTF8Dictionary<Result<ShareGroupDescription, ClientError>> {
        await each(id: ids) { id throws(ClientError) in
            let request = ShareGroupDescribeRequest(groupIDs: [id])
            return try await self.exchange(.group(id), { _ in request }) {
                reply throws(ClientError) in
                guard let group = reply.response.groups.first else {
                    throw .malformedResponse("the ShareGroupDescribe response contains no group")
                }
                try ClientError.check(code: group.errorCode, group.errorMessage)
                return ShareGroupDescription(
                    id: id, state: group.groupState, epoch: group.groupEpoch,
                    assignmentEpoch: group.assignmentEpoch, assignor: group.assignorName,
                    members: group.members.map { member in
                        .init(
                            id: member.memberID, rack: member.rackID, epoch: member.memberEpoch,
                            clientID: member.clientID, host: member.clientHost,
                            subscribedTopics: member.subscribedTopicNames,
                            assignment: member.assignment.topicPartitions.flatMap { topic in
                                topic.partitions.map {
                                    TopicPartition(topic: topic.topicName, partition: $0)
                                }
                            }.sorted())
                    }, coordinator: reply.broker ?? .none)
            }
        }
    }

    /// Returns a share group's offsets.
    ///
    /// - Parameter partitions: the partitions to query; `nil` for all of the group's. Partitions
    ///   without an offset are omitted.
    public func listShareGroupOffsets(
        _ group: String, _ partitions: [TopicPartition]? = nil
    ) async throws(ClientError) -> [TopicPartition: ShareGroupOffset] {
        try await sharePartitions(of: group, partitions).compactMapValues { $0 }
    }

    /// Like ``listShareGroupOffsets(_:_:)``, with `nil` for each partition without an offset.
    package func sharePartitions(
        of group: String, _ partitions: [TopicPartition]? = nil
    ) async throws(ClientError) -> [TopicPartition: ShareGroupOffset?] {
        let request = DescribeShareGroupOffsetsRequest(groups: [
            .init(
                groupID: group,
                topics: partitions?.grouped.map { .init(topicName: $0, partitions: $1) })
        ])
        return try await call(.group(group), request) { response throws(ClientError) in
            guard let one = response.groups.first else {
                throw .malformedResponse("the DescribeShareGroupOffsets response contains no group")
            }
            try ClientError.check(code: one.errorCode, one.errorMessage)
            for part in one.topics.flatMap(\.partitions) {
                try ClientError.check(code: part.errorCode, part.errorMessage)
            }
            return byPartition(one.topics, \.topicName, \.partitions, \.partitionIndex) { part in
                part.startOffset < 0
                    ? nil
                    : ShareGroupOffset(
                        start: Offset(part.startOffset), leaderEpoch: .init(part.leaderEpoch),
                        lag: part.lag < 0 ? nil : part.lag)
            }
        }
    }

    /// Sets the start offsets of an empty share group.
    public func alterShareGroupOffsets(
        _ group: String, _ offsets: [TopicPartition: Offset]
    ) async throws(ClientError) -> [TopicPartition: Result<Void, ClientError>] {
        let request = AlterShareGroupOffsetsRequest(
            groupID: group,
            topics: Array(offsets.keys).grouped.map { topic, numbers in
                .init(
                    topicName: topic,
                    partitions: numbers.compactMap { number in
                        offsets[TopicPartition(topic: topic, partition: number)].map {
                            .init(partitionIndex: number, startOffset: $0.rawValue)
                        }
                    })
            })
        return try await call(.group(group), request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
            return byPartition(response.responses, \.topicName, \.partitions, \.partitionIndex) {
                outcome($0.errorCode, $0.errorMessage, ())
            }
        }
    }

    /// Deletes an empty share group's offsets for these topics.
    public func deleteShareGroupOffsets(
        _ group: String, topics: [String]
    ) async throws(ClientError) -> [String: Result<Void, ClientError>] {
        let request = DeleteShareGroupOffsetsRequest(
            groupID: group, topics: topics.map { .init(topicName: $0) })
        return try await call(.group(group), request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
            return Dictionary(
                response.responses.map {
                    ($0.topicName, outcome($0.errorCode, $0.errorMessage, ()))
                }, uniquingKeysWith: { $1 })
        }
    }
}
