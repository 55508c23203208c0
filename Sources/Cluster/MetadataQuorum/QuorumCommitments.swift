import KafkaWire

/// A quorum member's epoch, vote, leadership and committed offset, exposed for invariant checks.
package struct QuorumCommitments: Equatable, Sendable {
    package let epoch: Int32
    /// The candidate that the member voted for in the epoch.
    package let voted: Int32?
    /// Whether the member is the leader of the epoch.
    package let leads: Bool
    /// On a leader, the start offset of its epoch and the offset committed in that epoch.
    package let epochStart: Offset
    package let committed: Offset?
}

extension QuorumReplica {
    package var promises: QuorumCommitments {
        let leader = role.leader
        return QuorumCommitments(
            epoch: state.leaderEpoch, voted: state.votedID < 0 ? nil : state.votedID,
            leads: leader != nil, epochStart: leader?.epochStart ?? .zero,
            committed: leader?.highWatermark)
    }
}
