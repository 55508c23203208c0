import KafkaCoordinators
import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// One group's positions at the source, in the requested topics.
struct SourceOffsets {
    /// The committed offsets, or the start offsets of a share group.
    var offsets: [CopiedOffset] = []
    /// The partitions for which an open transaction has an offset, if stable ones were requested.
    var pending: [TopicPartition] = []
    /// The number of records that a share group has not finished, where the source reports it.
    var lags: [TopicPartition: Int64] = [:]
    /// Whether the group also has offsets in other topics.
    var hasOtherTopics = false

    /// Adds one partition of a response.
    fileprivate mutating func add(
        _ offset: CopiedOffset, _ code: Int16, in topics: Set<String>, _ api: String
    ) throws(LinkFinding) {
        guard topics.contains(offset.partition.topic) else { return hasOtherTopics = true }
        switch KafkaError(code: code) {
        case .none: if offset.offset >= 0 { offsets.append(offset) }
        case .unstableOffsetCommit: pending.append(offset.partition)
        case let error: throw LinkFinding(error, offset.group, api)
        }
    }
}

extension SourceClient {
    typealias GroupResult = Result<SourceOffsets, LinkFinding>
    private typealias Group = OffsetFetchResponse.OffsetFetchResponseGroup

    /// The maximum number of groups, and of named partitions unless one group has more, in one
    /// request.
    static let maxGroups = 200
    private static let maxNamedPartitions = 50_000

    /// Requests the offsets of listed groups in some topics, with one request for many groups if
    /// the source supports that. `then` receives a result for each group, in order. The subject
    /// of a group's own failure, such as a denial, is its ID.
    ///
    /// - Parameters:
    ///   - isStable: whether to report the offsets that an open transaction replaces as `pending`.
    ///   - named: the only partitions to request. A group's first offset in a partition is
    ///     reported as `pending` only if the partition is named.
    func offsets(
        of groups: [SourceGroup], in topics: Set<String>, isStable: Bool = false,
        naming named: [OffsetFetchRequest.OffsetFetchRequestTopics]? = nil,
        then: @escaping ([GroupResult]) -> Void
    ) {
        let partitions = named?.reduce(0) { $0 + $1.partitionIndexes.count } ?? 0
        let size = min(Self.maxGroups, max(1, Self.maxNamedPartitions / max(1, partitions)))
        inBatches(groups, of: size, then: then) { [self] batch, address, done in
            guard batch.first?.protocolName != .share else {
                return startOffsets(of: batch, in: topics, at: address, then: done)
            }
            let request = OffsetFetchRequest(
                groups: batch.map { .init(groupID: $0.id, topics: named) }, requireStable: isStable)
            fetch(request, at: address) { results in
                done(results.map { $0.flatMap { Self.offsets(in: $0, topics) } })
            }
        }
    }

    /// Sends the request as it is, or as one request for each group before Apache Kafka 3.0.
    private func fetch(
        _ request: OffsetFetchRequest, at address: HostPort,
        then: @escaping ([Result<Group, LinkFinding>]) -> Void
    ) {
        send(request, versions: 8...9, to: address) { [self] result in
            guard case .failure(let failure) = result, failure.kind == .incompatible else {
                let ids = request.groups.map(\.groupID)
                return then(Self.entries(of: ids, in: result.map(\.groups), \.groupID))
            }
            gather(
                request.groups, limit: 16,
                { [self] group, done in
                    let single = OffsetFetchRequest(
                        groupID: group.groupID,
                        topics: group.topics?.map {
                            .init(name: $0.name, partitionIndexes: $0.partitionIndexes)
                        }, requireStable: request.requireStable)
                    send(single, versions: 7...7, to: address) { response in
                        done(response.map { Self.entry(of: group.groupID, in: $0) })
                    }
                }, then: then)
        }
    }

    /// Converts a response of version 7.
    private static func entry(of group: String, in response: OffsetFetchResponse) -> Group {
        var entry = Group(groupID: group, errorCode: response.errorCode)
        for topic in response.topics {
            entry.topics.append(.init(name: topic.name))
            entry.topics[entry.topics.count - 1].partitions = topic.partitions.map {
                .init(
                    partitionIndex: $0.partitionIndex, committedOffset: $0.committedOffset,
                    committedLeaderEpoch: $0.committedLeaderEpoch, metadata: $0.metadata,
                    errorCode: $0.errorCode)
            }
        }
        return entry
    }

    private static func offsets(in group: Group, _ topics: Set<String>) -> GroupResult {
        Result { () throws(LinkFinding) in
            let error = KafkaError(code: group.errorCode)
            guard error == .none else { throw LinkFinding(error, group.groupID, "OffsetFetch") }
            var found = SourceOffsets()
            for topic in group.topics {
                for entry in topic.partitions
                where entry.committedOffset >= 0 || entry.errorCode != 0 {
                    let name = TopicPartition(topic: topic.name, partition: entry.partitionIndex)
                    let offset = CopiedOffset(
                        group: group.groupID, partition: name, offset: entry.committedOffset,
                        leaderEpoch: entry.committedLeaderEpoch, metadata: entry.metadata ?? "")
                    try found.add(offset, entry.errorCode, in: topics, "OffsetFetch")
                }
            }
            return found
        }
    }

    private func startOffsets(
        of groups: [SourceGroup], in topics: Set<String>, at address: HostPort,
        then: @escaping ([GroupResult]) -> Void
    ) {
        let request = DescribeShareGroupOffsetsRequest(
            groups: groups.map { .init(groupID: $0.id, topics: nil) })
        send(request, to: address) { result in
            let entries = Self.entries(of: groups.map(\.id), in: result.map(\.groups), \.groupID)
            then(entries.map { $0.flatMap { Self.startOffsets(in: $0, topics) } })
        }
    }

    private static func startOffsets(
        in group: DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup,
        _ topics: Set<String>
    ) -> GroupResult {
        Result { () throws(LinkFinding) in
            let api = "DescribeShareGroupOffsets"
            let error = KafkaError(code: group.errorCode)
            guard error == .none else { throw LinkFinding(error, group.groupID, api) }
            var found = SourceOffsets()
            for topic in group.topics {
                for entry in topic.partitions {
                    let name = TopicPartition(
                        topic: topic.topicName, partition: entry.partitionIndex)
                    let offset = CopiedOffset(
                        group: group.groupID, partition: name, offset: entry.startOffset)
                    try found.add(offset, entry.errorCode, in: topics, api)
                    if entry.lag >= 0 { found.lags[name] = entry.lag }
                }
            }
            return found
        }
    }
}
