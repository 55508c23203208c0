import BrokerCore
import MetadataQuorum

/// Checks the metadata quorum's safety properties across crashes (Raft, section 5): a member's
/// epoch never decreases, it votes once per epoch, an epoch has one leader, and a leader commits
/// nothing before a record of its own epoch.
final class QuorumChecker {
    private unowned let world: SimulatedWorld
    private var promises: [Int32: QuorumCommitments] = [:]
    private var leaders: [Int32: Int32] = [:]

    init(_ world: SimulatedWorld) { self.world = world }

    /// Records and checks a node's quorum state, at startup and while it runs.
    func record(_ now: QuorumCommitments, of node: Int32) {
        let before = promises[node]
        if now == before { return }
        promises[node] = now
        if now.leads { recordLeader(node, now) }
        guard let before, before.epoch >= now.epoch else { return }
        if before.epoch > now.epoch {
            world.violation("the quorum epoch of node \(node) decreased to \(now.epoch)")
        } else if let voted = before.voted, let other = now.voted, other != voted {
            world.violation(
                "node \(node) voted for both \(voted) and \(other) in quorum epoch \(now.epoch)")
        }
    }

    private func recordLeader(_ node: Int32, _ now: QuorumCommitments) {
        if let other = leaders[now.epoch], other != node {
            world.violation(
                "nodes \(other) and \(node) are both leaders of quorum epoch \(now.epoch)")
        }
        leaders[now.epoch] = node
        if let committed = now.committed, committed <= now.epochStart {
            world.violation(
                "node \(node) committed up to \(committed) in quorum epoch \(now.epoch), which "
                    + "starts only at \(now.epochStart)")
        }
    }

    /// Discards a node's recorded state after its disk was replaced.
    func forget(_ node: Int32) { promises[node] = nil }
}
