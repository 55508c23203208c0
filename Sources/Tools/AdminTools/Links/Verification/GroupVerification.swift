import ClusterLinks
import KafkaText
import MartletClient
import NodeStatus
import ToolSupport

/// Compares the positions of the groups that a link selects.
///
/// The source's positions are read before the bounds of the logs, so the copies contain them. A
/// position here is right if the group has had it at the source since then.
final class GroupVerification {
    private typealias Positions = [TopicPartition: CommittedOffset]

    /// The number of groups that have positions in the compared topics.
    private(set) var count = 0
    private let run: LinkVerification
    private let pairs: [String: TopicPair]
    private var pending: [(group: GroupListing, earlier: Positions)] = []
    private var settled: [VerificationFinding] = []

    /// Reads the source's positions.
    init(_ run: LinkVerification, _ pairs: [TopicPair]) {
        self.run = run
        self.pairs = Dictionary(pairs.map { ($0.name, $0) }) { $1 }
        guard run.link.copiesGroups, !pairs.isEmpty else { return }
        do { try run.retrying(readSource) } catch {
            settled.append(VerificationFinding(.group, "", failed: error, at: .source))
        }
    }

    private func readSource() throws {
        let groups = try run.source.groups().filter { run.link.copies(group: $0.id) }
        let isPartial = try run.source.hidesGroups()
        for (group, result) in zip(groups, try run.source.positions(of: groups)) {
            guard let all = positions(result, of: group, at: .source) else { continue }
            let positions = all.filter { pairs[$0.key.topic] != nil }
            if !positions.isEmpty { pending.append((group, positions)) }
        }
        count = pending.count
        guard isPartial else { return }
        let message =
            "The source lists only some groups. Grant the principal DESCRIBE on its cluster."
        settled.append(VerificationFinding(.unchecked, .group, "", message))
    }

    private func positions(
        _ result: Result<Positions, ClientError>, of group: GroupListing, at side: LinkSide
    ) -> Positions? {
        do { return try result.get() } catch {
            settled.append(VerificationFinding(.group, group.id, failed: error, at: side))
            return nil
        }
    }

    /// Returns the findings. Groups that differ are read again while the link may correct them.
    func compare(in logs: [TopicPartition: PartitionComparison]) -> [VerificationFinding] {
        let isFollowing = pairs.values.contains(where: run.follows)
        let open = run.settle("the offsets of groups", isFollowing: isFollowing) {
            var side = LinkSide.copy
            do { return try run.retrying { try comparePending(logs, &side) } } catch {
                return [VerificationFinding(.group, "", failed: error, at: side)]
            }
        }
        return settled + open
    }

    /// - Parameter side: set to the cluster that is being read.
    private func comparePending(
        _ logs: [TopicPartition: PartitionComparison], _ side: inout LinkSide
    ) throws -> [VerificationFinding] {
        guard !pending.isEmpty else { return [] }
        side = .copy
        let listed = Dictionary(try run.copy.groups().map { (UTF8Key($0.id), $0) }) { $1 }
        let own = pending.compactMap { listed[UTF8Key($0.group.id)] }
        let copies = Dictionary(zip(own.map { UTF8Key($0.id) }, try run.copy.positions(of: own))) {
            $1
        }
        let isHidden = try own.count < pending.count && run.copy.hidesGroups()
        side = .source
        let latest = try run.source.positions(of: pending.map(\.group))
        var open: [VerificationFinding] = []
        pending = zip(pending, latest).filter { entry, result in
            let key = UTF8Key(entry.group.id)
            let denied = ClientError.broker(.groupAuthorizationFailed, message: nil)
            let copied = copies[key] ?? (isHidden ? .failure(denied) : .success([:]))
            guard let later = positions(result, of: entry.group, at: .source),
                let copy = positions(copied, of: entry.group, at: .copy)
            else { return false }
            let found = findings(entry, later, copy, listed[key], logs)
            let differs = found.contains { $0.weight == .difference }
            if differs { open += found } else { settled += found }
            return differs
        }.map(\.0)
        return open
    }

    private func findings(
        _ source: (group: GroupListing, earlier: Positions), _ later: Positions, _ copy: Positions,
        _ own: GroupListing?, _ logs: [TopicPartition: PartitionComparison]
    ) -> [VerificationFinding] {
        let group = source.group
        if let own, own.isShareGroup != group.isShareGroup {
            let side: LinkSide = own.isShareGroup ? .copy : .source
            return [.init(.difference, .group, group.id, "a share group only \(side.location).")]
        }
        // The link creates consumer groups without a protocol type, which the first member sets.
        let hasMembers = group.isShareGroup ? own?.state == "Stable" : own?.protocolType != ""
        let found = source.earlier.sorted { $0.key < $1.key }.compactMap { id, earlier in
            // A partition without bounds has a finding of its own.
            guard let log = logs[id], let latest = later[id] else {
                return VerificationFinding?.none
            }
            return PositionComparison(
                earlier: earlier, later: latest, copy: copy[id], start: log.copy.start,
                end: log.copiedEnd, mayHaveMoved: hasMembers || pairs[id.topic]?.isPromoted == true
            ).finding(group.id, id)
        }
        return found.filter { $0.weight != .note } + found.filter { $0.weight == .note }.prefix(1)
    }
}
