import KafkaWire
import MetadataQuorum

/// Conditions under which a disk can be wiped safely.
extension ClusterChecker {
    /// Whether all nodes agree on the voters, and every voter is running with the disk that it is
    /// registered with.
    var hasAllVoters: Bool {
        let sets = world.nodes.compactMap { $0.process?.controller.quorumVoters }
        guard sets.count == world.nodes.count, let voters = sets.first else { return false }
        return sets.allSatisfy { $0 == voters }
            && voters.voters.allSatisfy { voter in
                guard let key = world.node(voter.key.id.rawValue)?.memberKey else { return false }
                return key == voter.key || voter.key.directoryID == .zero
            }
    }

    /// Returns whether a node may lose its metadata log: either it is not a voter, or a majority
    /// remains without it and it will be replaced. Static voters are identified by id alone, so one
    /// that forgot its votes could vote twice.
    ///
    /// An auto-joining controller may be about to become a voter. It votes as soon as the leader
    /// writes the change, and if there was only one voter, nothing can be committed without it from
    /// then on.
    func mayLoseMetadata(_ node: SimulatedNode) -> Bool {
        guard let voters = node.process?.controller.quorumVoters else { return true }
        let changes = world.options.changes
        guard voters[BrokerID(node.id)] != nil else {
            let mayJoin =
                changes.autoJoins && world.options.topology.controllers.contains(node.id)
            return !mayJoin || voters.count >= 2
        }
        return changes.hasDynamicVoters && voters.count >= 3
            && (changes.voterMs > 0 || changes.autoJoins)
    }
}
