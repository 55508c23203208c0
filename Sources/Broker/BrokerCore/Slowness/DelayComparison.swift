import ClusterController

/// Compares one of this broker's replicas with the other in-sync replicas (ADR 72). A peer counts
/// as fast only if a measurement shows it. All delays are in ms.
struct DelayComparison {
    /// The result of a comparison.
    enum Verdict: Equatable {
        /// The replica takes `ms`, and enough of its peers take at most `peerMs`.
        case slower(WithdrawalReason, ms: Int64, peerMs: Int64)
        /// A peer's disk is slow too, so the partition may need this replica.
        case peerIsSlow
        case inconclusive
    }

    let node: Int32
    /// This broker's report, and those of the others.
    let own: DelayReport
    let reports: [Int32: DelayReport]
    /// The least delay that is slow, and the least ratio to the delay of a peer.
    let slowMs: Int64
    let factor: Int64

    /// - Parameter diskMs: the median sync of the replica's directory; 0 if writes do not wait for
    ///   syncs.
    func verdict(leader: Int32, isr: [Int32], diskMs: Int64) -> Verdict {
        let others = isr.filter { $0 != node }
        let disks = others.map { reports[$0]?.diskMs }
        let followers = others.filter { $0 != leader }
        let slower =
            compare(diskMs, with: disks, .diskSlow)
            ?? (leader == node ? compareLeader(followers) : compareFollower(of: leader, followers))
        return slower ?? (disks.contains { $0 ?? 0 >= slowMs } ? .peerIsSlow : .inconclusive)
    }

    /// Requires that most of `peers` are far faster.
    private func compare(_ ms: Int64, with peers: [Int64?], _ reason: WithdrawalReason) -> Verdict?
    {
        guard ms >= slowMs else { return nil }
        let fast = peers.compactMap { $0 }.filter { $0 * factor <= ms }
        guard let peerMs = fast.max(), 2 * fast.count > peers.count else { return nil }
        return .slower(reason, ms: ms, peerMs: peerMs)
    }

    private func compareFollower(of leader: Int32, _ followers: [Int32]) -> Verdict? {
        guard let observed = reports[leader]?.brokerMs, let ms = observed[node],
            // Otherwise a disk explains the delay, and only the replicas on it must withdraw.
            let diskMs = own.diskMs, 4 * diskMs < ms
        else { return nil }
        return compare(ms, with: followers.map { observed[$0] }, .networkSlow)
    }

    /// A leader is the cause if all of its followers are slow for it, but fast for each other.
    private func compareLeader(_ followers: [Int32]) -> Verdict? {
        guard followers.count > 1, let ms = followers.map({ own.brokerMs[$0] ?? 0 }).min() else {
            return nil
        }
        var longest: Int64 = 0
        for id in followers {
            guard let report = reports[id] else { return nil }
            let delays = followers.map { $0 == id ? report.diskMs : report.brokerMs[$0] }
            longest = delays.reduce(longest) { max($0, $1 ?? ms) }
        }
        return compare(ms, with: [longest], .networkSlow)
    }
}
