public import ClientCore
import KafkaProtocol
import KafkaText
public import KafkaWire

extension Admin {
    /// Returns a group's committed offsets.
    ///
    /// - Parameter partitions: the partitions to query; `nil` for all of the group's. Partitions
    ///   without an offset are omitted.
    public func listGroupOffsets(
        _ group: String, _ partitions: [TopicPartition]? = nil
    ) async throws(ClientError) -> [TopicPartition: CommittedOffset] {
        let topics = partitions?.grouped
        let build: @Sendable (Int16) -> OffsetFetchRequest = { version in
            var request = OffsetFetchRequest()
            if version >= 8 {
                var part = OffsetFetchRequest.OffsetFetchRequestGroup(groupID: group, topics: nil)
                part.topics = topics?.map { .init(name: $0.topic, partitionIndexes: $0.partitions) }
                request.groups = [part]
            } else {
                request.groupID = group
                request.topics = topics?.map {
                    .init(name: $0.topic, partitionIndexes: $0.partitions)
                }
            }
            return request
        }
        return try await call(.group(group), atMost: 9, build) {
            response, version throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            if version >= 8 {
                guard let one = response.groups.first else {
                    throw .malformedResponse("the OffsetFetch response contains no group")
                }
                return try Self.offsets(of: one)
            }
            for topic in response.topics {
                for part in topic.partitions { try ClientError.check(code: part.errorCode) }
            }
            return byPartition(response.topics, \.name, \.partitions, \.partitionIndex) {
                Self.offset($0.committedOffset, $0.committedLeaderEpoch, $0.metadata)
            }.compactMapValues { $0 }
        }
    }

    /// Returns all committed offsets of many groups (KIP-709), with one result for each id whose
    /// UTF-8 bytes differ.
    package func listGroupOffsets(
        exactIDs ids: [String]
    ) async -> UTF8Dictionary<Result<[TopicPartition: CommittedOffset], ClientError>> {
        await eachGroup(ids) { batch, target throws(ClientError) in
            var request = OffsetFetchRequest()
            request.groups = batch.map { .init(groupID: $0, topics: nil) }
            let groups = try await self.send(request, to: target, versions: 8...9).response.groups
            // The error of an omitted group is reported by its own request.
            return UTF8Dictionary(
                groups.compactMap { group in
                    (try? Self.offsets(of: group)).map { (group.groupID, $0) }
                })
        } alone: { id throws(ClientError) in
            try await self.listGroupOffsets(id)
        }
    }

    private static func offsets(
        of group: OffsetFetchResponse.OffsetFetchResponseGroup
    ) throws(ClientError) -> [TopicPartition: CommittedOffset] {
        try ClientError.check(code: group.errorCode)
        for topic in group.topics {
            for part in topic.partitions { try ClientError.check(code: part.errorCode) }
        }
        return byPartition(group.topics, \.name, \.partitions, \.partitionIndex) {
            offset($0.committedOffset, $0.committedLeaderEpoch, $0.metadata)
        }.compactMapValues { $0 }
    }

    private static func offset(
        _ offset: Int64, _ epoch: Int32, _ metadata: String?
    ) -> CommittedOffset? {
        offset < 0
            ? nil
            : CommittedOffset(
                Offset(offset), leaderEpoch: LeaderEpoch(epoch), metadata: metadata ?? "")
    }

    /// Commits offsets on behalf of an empty group.
    public func alterGroupOffsets(
        _ group: String, _ offsets: [TopicPartition: CommittedOffset]
    ) async throws(ClientError) -> [TopicPartition: Result<Void, ClientError>] {
        try await alterGroupOffsets(group, offsets, topicIDs: [:])
    }

    /// Commits offsets that were read from the topics with these IDs, unless they were deleted.
    package func alterGroupOffsets(
        _ group: String, _ offsets: [TopicPartition: CommittedOffset],
        topicIDs: [TopicPartition: KafkaUUID]
    ) async throws(ClientError) -> [TopicPartition: Result<Void, ClientError>] {
        let build: @Sendable (Int16) -> OffsetCommitRequest = { version in
            var request = OffsetCommitRequest(groupID: group)
            request.add(offsets, topicIDs: topicIDs, version: version)
            return request
        }
        let highest = OffsetCommitRequest.highestVersion(for: offsets, topicIDs: topicIDs)
        let names = Dictionary(topicIDs.map { ($1, $0.topic) }, uniquingKeysWith: { $1 })
        return try await call(.group(group), atMost: highest, build) {
            response, _ throws(ClientError) in
            for code in response.topics.flatMap({ $0.partitions.map(\.errorCode) }) {
                let error = ClientError.broker(KafkaError(code: code), message: nil)
                if code != 0, error.isRetriableAtCoordinator { throw error }
            }
            return byPartition(
                response.topics, { names[$0.topicID] ?? $0.name }, \.partitions, \.partitionIndex
            ) { outcome($0.errorCode, nil, ()) }
        }
    }

    /// Deletes a group's committed offsets for topics that no member subscribes to.
    public func deleteGroupOffsets(
        _ group: String, _ partitions: [TopicPartition]
    ) async throws(ClientError) -> [TopicPartition: Result<Void, ClientError>] {
        let request = OffsetDeleteRequest(
            groupID: group,
            topics: partitions.grouped.map { topic, numbers in
                .init(name: topic, partitions: numbers.map { .init(partitionIndex: $0) })
            })
        return try await call(.group(group), request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            return byPartition(response.topics, \.name, \.partitions, \.partitionIndex) {
                outcome($0.errorCode, nil, ())
            }
        }
    }
}

extension ClientError {
    /// Whether the coordinator has moved or is not ready, so the request must be retried.
    fileprivate var isRetriableAtCoordinator: Bool {
        switch kafkaError {
        case .notCoordinator, .coordinatorNotAvailable, .coordinatorLoadInProgress: true
        default: false
        }
    }
}
