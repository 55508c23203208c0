import KafkaProtocol
import NodeStatus

/// Compares the groups of a copy with those of its source. It relies on the clients' own records
/// of their commits, and takes nothing from the link but its verdict and the times of its phases.
struct GroupAudit {
    let admin: LinkOperator
    let site: LinkSite
    let source: LinkSite

    private typealias Position = OffsetFetchResponse.OffsetFetchResponsePartition

    /// The time for which a member that sends no heartbeat is certain to stay in its group, in ns.
    private static let sessionNs: Int64 = 40_000_000_000

    private var key: PartitionKey { LinkPlan.events }
    /// The times between which a promotion has copied the offsets for the last time.
    private var syncingNs: Int64 { site.enteredNs[key.topic]?[.syncing] ?? 0 }
    private var sealingNs: Int64 { site.enteredNs[key.topic]?[.sealing] ?? 0 }

    /// Returns the commits of a group that has moved to the copy.
    private func commitsAtCopy(of group: String) -> CommitHistory? {
        site.commits[group].flatMap { $0.commits[0].sentNs >= site.linkedNs ? $0 : nil }
    }

    /// Also covers the old source's groups, whose commits can arrive after a reversal has started.
    private func mayHaveCommittedAtCopy(_ group: String) -> Bool {
        (site.commits[group]?.commits ?? []).contains {
            $0.isRepeatable || $0.acknowledgedNs ?? .max >= site.linkedNs
        }
    }

    // MARK: Items

    /// Returns whether the clusters show a reason why a group does not carry over at present.
    func hasObstacle(_ group: String) throws -> Bool {
        if source.consumers[group]?.isRunning == true { return true }
        let isShared = admin.sites.contains { $0.shareOffsets[group] != nil }
        let offsets = try [site, source].map {
            try isShared
                ? admin.shareOffset(of: group, at: $0)
                : admin.offset(of: group, at: $0).committedOffset
        }
        if try skippedOffsets().contains(offsets[1]) { return true }
        // A reversed link keeps the offsets that only its own cluster has.
        if site === admin.sites[0], offsets[0] >= 0, offsets[1] < 0 { return true }
        if mayHaveCommittedAtCopy(group), offsets[0] < offsets[1] { return true }
        return site.consumers[group]?.isRunning == true && offsets[0] != offsets[1]
    }

    /// Returns the positions from which a group would skip records that only the source has.
    func skippedOffsets() throws -> Range<Int64> {
        let start = try admin.logStart(of: key, at: site)
        return try admin.logStart(of: key, at: source) < start ? 0..<start : 0..<0
    }

    /// Returns the reason why the verdict of an orderly promotion must name a group, if any.
    private func requiredItem(_ group: String, skipped: Range<Int64>) -> String? {
        if let consumer = source.consumers[group], consumer.joinedNs ?? .max < syncingNs,
            consumer.stoppedNs ?? .max > sealingNs, sealingNs - consumer.startedNs < Self.sessionNs
        {
            return "has a member at the source"
        }
        let theirs = source.commits[group]?.positions(sinceNs: syncingNs) ?? [CommitHistory.none]
        guard let own = commitsAtCopy(of: group) else {
            return theirs.allSatisfy(skipped.contains) ? "skips records after \(theirs)" : nil
        }
        let isBehind = own.commits.allSatisfy { $0.offset < theirs.min() ?? 0 }
        return isBehind && own.commits[0].acknowledgedNs ?? .max < syncingNs
            ? "is behind its offsets \(theirs) at the source" : nil
    }

    // MARK: Positions

    /// Checks each group after a promotion or a failover, once its consumers have stopped.
    func check(isOrderly: Bool) throws {
        let skipped = try skippedOffsets()
        let named = site.verdict.settled.items.map(\.description)
        for group in Set(admin.sites.flatMap(\.commits.keys)).union(source.consumers.keys).sorted()
        {
            let isFinal = isOrderly && !named.contains("group:\(group)")
            if isFinal, let reason = requiredItem(group, skipped: skipped) {
                try fail("\(group) \(reason), and the verdict does not name it")
            }
            if source.commits[group] != nil || source === admin.sites[0] {
                try checkPosition(of: group, isFinal: isFinal)
            } else if isFinal {
                try checkInheritedPosition(of: group, skipped: skipped)
            }
        }
        for (group, expected) in source.shareOffsets.sorted(by: { $0.key < $1.key }) {
            let offset = try admin.shareOffset(of: group, at: site)
            if offset > site.end(of: key) || isOrderly && !(copies(of: expected) ~= offset) {
                try fail("the share group \(group) is at \(offset) instead of \(expected)")
            }
        }
    }

    /// - Parameter isFinal: whether the verdict claims that the group has carried over.
    private func checkPosition(of group: String, isFinal: Bool) throws {
        let found = try admin.offset(of: group, at: site)
        let offset = found.committedOffset
        let end = site.end(of: key)
        if offset > end || found.committedLeaderEpoch > site.partition(key)?.leaderEpoch ?? 0 {
            try fail("\(group) is at \(found), but the log ends at \(end)")
        }
        if offset >= 0, found.metadata != "at \(offset)" { site.counts.count(.clampedOffset) }
        if let own = commitsAtCopy(of: group) {
            if own.commits[0].sentNs < sealingNs { site.counts.count(.earlyConsumer) }
            guard !own.positions().contains(offset) else { return }
            try fail("\(group) is at \(offset), but has committed \(own.positions()) here")
        }
        guard isFinal else { return try checkEarlierCopy(found, of: group) }
        let history = source.commits[group] ?? CommitHistory()
        let possible = history.positions(sinceNs: syncingNs)
        let copied = possible.filter { isCopy(found, of: $0, in: group) }
        if copied.isEmpty { try fail("\(group) is at \(found) instead of \(possible)") }
        // A link cannot notice a consumer that is silent for the quiet period.
        let quietNs = LinkPlan.quietMs * 1_000_000
        if !copied.contains(CommitHistory.none),
            !copied.contains(where: { history.mayHaveKept($0, forNs: quietNs) })
        {
            try fail("\(group) is at \(copied), and has gone on committing at the source")
        }
    }

    /// Checks a group whose offset the source has itself received through a link, if at all.
    private func checkInheritedPosition(of group: String, skipped: Range<Int64>) throws {
        if mayHaveCommittedAtCopy(group) { return }
        let theirs = try admin.offset(of: group, at: source)
        let found = try admin.offset(of: group, at: site)
        let offset = theirs.committedOffset
        let expected = offset == CommitHistory.none ? offset...offset : copies(of: offset)
        if skipped.contains(offset) || found.metadata != theirs.metadata
            || !expected.contains(found.committedOffset)
        {
            try fail("\(group) is at \(found) instead of \(theirs)")
        }
    }

    /// Checks that a group has no offset, or one that it once had, or the end of the copy.
    private func checkEarlierCopy(_ found: Position, of group: String) throws {
        let starts = admin.sites.flatMap { [$0.logs[key]?.start, $0.deletable[key]] }
        let latestStart = starts.compactMap { $0 }.max() ?? 0
        let isKnown = admin.sites.flatMap { $0.commits[group]?.commits ?? [] }.contains {
            found.metadata == "at \($0.offset)"
                && found.committedOffset <= max($0.offset, latestStart)
        }
        if found.committedOffset != CommitHistory.none, !isKnown {
            try fail("\(group) is at \(found), which it has never committed")
        }
    }

    /// A group with members here takes no offset, and is an item only if its position differs.
    private func isCopy(_ found: Position, of offset: Int64, in group: String) -> Bool {
        guard offset != CommitHistory.none else { return found.committedOffset == offset }
        return copies(of: offset) ~= found.committedOffset
            && (found.metadata == "at \(offset)" || site.consumers[group]?.joinedNs != nil)
    }

    /// Returns the possible copies of a group's offset. One below the log's start moves up to it.
    func copies(of offset: Int64) -> ClosedRange<Int64> {
        let current = site.read(key, on: site.leader(of: key), \.log.logStartOffset.rawValue)
        let starts = [current, site.logs[key]?.start, source.deletable[key]]
        return offset...max(offset, starts.compactMap { $0 }.max() ?? 0)
    }

    private func fail(_ text: String) throws -> Never {
        throw LinkOperator.Violation(text: "\(site.name): \(text)")
    }
}
