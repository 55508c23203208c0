public import KafkaProtocol
import KafkaWire

/// OffsetFetch (key 9).
extension GroupMachine {
    /// Responds with a group's committed offsets, in the response format of version 8 and later.
    ///
    /// - Parameters:
    ///   - requireStable: Whether to return `unstableOffsetCommit` for a partition with a pending
    ///     transactional commit (KIP-447).
    ///   - mayDescribe: The topics that the client may describe.
    public func fetchOffsets(
        _ request: OffsetFetchRequest.OffsetFetchRequestGroup, requireStable: Bool,
        version: Int16, _ caller: Caller, mayDescribe: TopicFilter = { _ in true }
    ) {
        var response = OffsetFetchResponse.OffsetFetchResponseGroup(groupID: request.groupID)
        let group = groups[request.groupID]?.common
        let problem =
            group?.fetchError(memberID: request.memberID, memberEpoch: request.memberEpoch)
            ?? .groupIDNotFound
        switch problem {
        case .none, .groupIDNotFound:
            // A group that does not exist is not an error; it simply has no offsets.
            let known = problem == .none
            if let topics = request.topics {
                response.topics = topics.map {
                    fetch($0, of: request.groupID, known, requireStable, version, mayDescribe)
                }
            } else if known {
                response.topics = fetchAll(request.groupID, requireStable, version, mayDescribe)
            }
        default: response.errorCode = problem.rawValue
        }
        reply(to: caller, OffsetFetchResponse(groups: [response])) {
            OffsetFetchResponse(groups: [request.refusal($0)])
        }
    }

    /// If the group commits in transactions, delays later responses until the in-sync replicas have
    /// confirmed this coordinator. A deposed one would return old offsets, from which the
    /// application would repeat committed work (ADR 4).
    package func confirmLeadership(for group: String) {
        guard offsets.transactionalGroups.contains(group) else { return }
        // No offset has this key, so the record changes nothing and compaction removes it.
        writeWithoutReplay([.tombstone(group, "", 0)])
    }

    private typealias Topic = OffsetFetchResponse.OffsetFetchResponseTopics
    private typealias Partition = OffsetFetchResponse.OffsetFetchResponsePartitions

    private func fetch(
        _ topic: OffsetFetchRequest.OffsetFetchRequestTopics, of group: String, _ known: Bool,
        _ requireStable: Bool, _ version: Int16, _ mayDescribe: TopicFilter
    ) -> Topic {
        var result = Topic()
        var name = topic.name
        if version >= 10 {
            result.topicID = topic.topicID
            guard let found = environment.metadata.topicName(of: topic.topicID) else {
                result.partitions = topic.partitionIndexes.map {
                    Self.failure($0, .unknownTopicID)
                }
                return result
            }
            name = found
        } else {
            result.name = name
        }
        guard mayDescribe(name) else {
            result.partitions = topic.partitionIndexes.map {
                Self.failure($0, .topicAuthorizationFailed)
            }
            return result
        }
        let commits = known ? offsets.committed.partitions(group, name) : nil
        // A coordinator that was not active when a topic was deleted still has its offsets, which
        // would make a consumer skip records of a new topic with that name.
        let id = topic.topicID != .zero ? topic.topicID : environment.metadata.topicID(of: name)
        result.partitions = topic.partitionIndexes.map { number in
            if requireStable, offsets.isPending(group, name, number) {
                return Self.failure(number, .unstableOffsetCommit)
            }
            guard let commit = commits?[number], commit.belongs(to: id) else {
                return Self.failure(number, .none)
            }
            return Self.success(number, commit)
        }
        return result
    }

    private func fetchAll(
        _ group: String, _ requireStable: Bool, _ version: Int16, _ mayDescribe: TopicFilter
    ) -> [Topic] {
        offsets.committed.sorted(group).compactMap { name, partitions in
            guard mayDescribe(name) else { return nil }
            let id = environment.metadata.topicID(of: name)
            let partitions = partitions.filter { $0.value.belongs(to: id) }
            guard !partitions.isEmpty else { return nil }
            var result = Topic()
            if version >= 10 {
                // Omit deleted topics: OffsetFetch version 10 and later identify topics by id,
                // which a deleted topic does not have.
                guard let id else { return nil }
                result.topicID = id
            } else {
                result.name = name
            }
            result.partitions = partitions.map { number, commit in
                requireStable && offsets.isPending(group, name, number)
                    ? Self.failure(number, .unstableOffsetCommit) : Self.success(number, commit)
            }
            return result
        }
    }

    private static func success(_ number: Int32, _ commit: CommittedOffset) -> Partition {
        Partition(
            partitionIndex: number, committedOffset: commit.offset,
            committedLeaderEpoch: commit.leaderEpoch, metadata: commit.metadata)
    }

    /// Returns a result without an offset. An error of `none` means that no offset is committed.
    private static func failure(_ number: Int32, _ error: KafkaError) -> Partition {
        Partition(
            partitionIndex: number, committedOffset: -1, committedLeaderEpoch: -1, metadata: "",
            errorCode: error.rawValue)
    }
}

extension OffsetFetchRequest.OffsetFetchRequestGroup {
    /// Returns the group's result with `error`.
    public func refusal(_ error: KafkaError) -> OffsetFetchResponse.OffsetFetchResponseGroup {
        .init(groupID: groupID, errorCode: error.rawValue)
    }
}
