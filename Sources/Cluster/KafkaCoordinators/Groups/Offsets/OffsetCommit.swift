public import KafkaProtocol
import KafkaWire

/// OffsetCommit (key 8).
extension GroupMachine {
    /// Commits offsets from a group member or a standalone client, for the topics that it may read.
    public func commitOffsets(
        _ request: OffsetCommitRequest, version: Int16, _ caller: Caller, _ now: ClockReading,
        mayRead: TopicFilter = { _ in true }
    ) {
        let committer = OffsetCommitter(
            memberID: request.memberID, instanceID: request.groupInstanceID,
            generationOrEpoch: request.generationIDOrMemberEpoch, isTransactional: false,
            apiVersion: version)
        // Compute the expiration with a saturating sum, because the client can send any retention
        // time.
        let expireMs = now.wallMs.saturatingSum(request.retentionTimeMs)
        var plan = OffsetCommitPlan(
            self, request.groupID, committer, now,
            expireMs: request.retentionTimeMs < 0 ? -1 : expireMs)
        for topic in request.topics {
            let target = CommitTarget(
                topic.name, topic.topicID, hasID: version >= 10, environment.metadata, mayRead)
            for partition in topic.partitions {
                plan.add(
                    target, partition.partitionIndex, partition.committedOffset,
                    leaderEpoch: partition.committedLeaderEpoch,
                    metadata: partition.committedMetadata)
            }
        }
        if plan.rejection == .none {
            treatCommitAsHeartbeat(request.groupID, request.memberID, now)
        }
        write(plan.records)
        var errors = plan.errors.makeIterator()
        let makeResponse = request.makeResponse(version: version) { errors.next() ?? .none }
        reply(to: caller, makeResponse) { request.refusal($0, version: version) }
    }

    /// Treats a commit from a classic group member as a heartbeat.
    private func treatCommitAsHeartbeat(_ group: String, _ member: String, _ now: ClockReading) {
        guard !member.isEmpty, case .classic(let group) = groups[group] else { return }
        switch group.state {
        case .stable, .preparingRebalance:
            if let member = group.members[member] { scheduleSession(member, of: group, now) }
        case .empty, .completingRebalance: break
        }
    }
}

extension OffsetCommitRequest {
    /// Returns a response that rejects every partition with `error`.
    public func refusal(_ error: KafkaError, version: Int16) -> OffsetCommitResponse {
        makeResponse(version: version) { error }
    }

    /// Returns a response, calling `error` for each partition in order.
    func makeResponse(version: Int16, _ error: () -> KafkaError) -> OffsetCommitResponse {
        OffsetCommitResponse(
            topics: topics.map { topic in
                .init(
                    name: version >= 10 ? "" : topic.name,
                    topicID: version >= 10 ? topic.topicID : .zero,
                    partitions: topic.partitions.map {
                        .init(partitionIndex: $0.partitionIndex, errorCode: error().rawValue)
                    })
            })
    }
}
