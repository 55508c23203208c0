public import KafkaProtocol
import KafkaWire

/// TxnOffsetCommit (key 28), whose offsets take effect when the producer's transaction commits.
extension GroupMachine {
    /// Writes offsets on behalf of a transactional producer.
    ///
    /// The producer is validated by the log, which knows its epoch, and beforehand by the
    /// transaction coordinator.
    public func commitOffsets(
        _ request: TxnOffsetCommitRequest, version: Int16, _ caller: Caller, _ now: ClockReading,
        mayRead: TopicFilter = { _ in true }
    ) {
        let committer = OffsetCommitter(
            memberID: request.memberID, instanceID: request.groupInstanceID,
            generationOrEpoch: request.generationIDOrMemberEpoch, isTransactional: true,
            apiVersion: version)
        var plan = OffsetCommitPlan(self, request.groupID, committer, now)
        for topic in request.topics {
            let target = CommitTarget(
                topic.name, topic.topicID, hasID: version >= 6, environment.metadata, mayRead)
            for partition in topic.partitions {
                plan.add(
                    target, partition.partitionIndex, partition.committedOffset,
                    leaderEpoch: partition.committedLeaderEpoch,
                    metadata: partition.committedMetadata)
            }
        }
        write(
            plan.records,
            as: .producer(ProducerID(request.producerID), epoch: request.producerEpoch))
        var errors = plan.errors.makeIterator()
        let makeResponse = request.makeResponse(version: version) { errors.next() ?? .none }
        reply(to: caller, makeResponse) { request.refusal($0, version: version) }
    }
}

extension TxnOffsetCommitRequest {
    /// Returns a response that rejects every partition with `error`.
    public func refusal(_ error: KafkaError, version: Int16) -> TxnOffsetCommitResponse {
        makeResponse(version: version) { error }
    }

    /// Returns a response, calling `error` for each partition in order.
    func makeResponse(version: Int16, _ error: () -> KafkaError) -> TxnOffsetCommitResponse {
        TxnOffsetCommitResponse(
            topics: topics.map { topic in
                .init(
                    name: version >= 6 ? "" : topic.name,
                    topicID: version >= 6 ? topic.topicID : .zero,
                    partitions: topic.partitions.map {
                        .init(
                            partitionIndex: $0.partitionIndex,
                            errorCode: Self.known(error(), version).rawValue)
                    })
            })
    }

    /// Maps an error to one that clients of `version` can handle. COORDINATOR_LOAD_IN_PROGRESS is
    /// fatal up to version 1, and STALE_MEMBER_EPOCH was added in version 6 (KIP-1319).
    private static func known(_ error: KafkaError, _ version: Int16) -> KafkaError {
        switch error {
        case .coordinatorLoadInProgress where version < 2: .coordinatorNotAvailable
        case .staleMemberEpoch where version < 6: .illegalGeneration
        default: error
        }
    }
}
