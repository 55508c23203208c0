import ClusterController
import NodeStatus

/// Checks that the verdict of a promotion or a failover reports exactly the differences between a
/// copy and its source.
struct VerdictAudit {
    let admin: LinkOperator
    let audit: LinkAudit
    let site: LinkSite
    let source: LinkSite

    var groups: GroupAudit { GroupAudit(admin: admin, site: site, source: source) }

    /// The topics of the source, which the link all selects.
    private var selected: [String] { Set(source.partitions.map(\.topic)).sorted() }

    // MARK: Accepting

    /// Waits until topics are sealed. The operator accepts only the items for which the clusters
    /// show a reason, so the promotion times out if the link keeps reporting any other.
    ///
    /// - Parameter named: the topics of the command; empty for the whole link.
    func acceptItems(untilSealed topics: [String], named: [String]) throws {
        var accepted: Set<LinkItem> = []
        func isSealed() -> Bool {
            topics.allSatisfy { site.states[$0]?.phase.copies == false }
        }
        try audit.expect("\(topics) are not sealed", at: site, everyMs: 200) {
            guard topics.contains(where: { site.states[$0]?.phase == .syncing }),
                admin.draws.chance(40)
            else { return isSealed() }
            let reported = try admin.status(at: site).flatMap(\.unaccepted).compactMap(\.item)
            let items = try Set(reported).subtracting(accepted).sorted().filter(hasObstacle)
            guard !items.isEmpty else { return isSealed() }
            accepted.formUnion(items)
            try admin.command(.promote, named, accepting: items, at: site, isFinal: true)
            return isSealed()
        }
    }

    private func hasObstacle(_ item: LinkItem) throws -> Bool {
        switch item {
        case .topic(let name): try isLocal(name) || lacksFirstRecords(name)
        case .group(let id): try groups.hasObstacle("\(id)")
        case .acls: false
        }
    }

    /// Returns whether the copy's cluster has a topic of its own under the name of a selected one.
    private func isLocal(_ topic: String) -> Bool {
        selected.contains(topic) && site.image.topics[topic] != nil && site.states[topic] == nil
    }

    /// Returns whether a copy starts later than its source. Only `LinkPlan.events` is purged.
    private func lacksFirstRecords(_ topic: String) throws -> Bool {
        try topic == LinkPlan.events.topic && !groups.skippedOffsets().isEmpty
    }

    // MARK: Topics

    /// Checks that each topic of the source is either copied or named, after a command for the
    /// whole link.
    ///
    /// - Parameter checked: the topics whose copies have been compared already.
    func checkTopics(besides checked: [String], isOrderly: Bool) throws {
        try audit.expect("some topics stay linked", at: site) {
            site.states.values.allSatisfy { $0.phase == .promoted }
        }
        let named = try site.verdict.settled.items.filter {
            guard case .topic(let name) = $0 else { return false }
            return try !lacksFirstRecords(name)
        }
        let missing = selected.filter { site.states[$0] == nil }
        try require(
            named == missing.map(LinkItem.topic),
            "the verdict names \(named), but the topics without a copy are \(missing)")
        for key in source.partitions where !missing.contains(key.topic) {
            try require(site.partition(key) != nil, "\(key) has no copy")
            if checked.contains(key.topic) { continue }
            try audit.checkPromotion(of: key, at: site, from: source, isOrderly: isOrderly)
        }
    }

    // MARK: Late records

    /// Waits until the link reports exactly the records that only the source has. The source's
    /// producers must have stopped.
    ///
    /// - Parameter reversed: the topics that the source now copies from this cluster.
    func checkLateRecords(besides reversed: [String] = []) throws {
        var expected: [(topic: String, text: String)] = []
        try admin.awaitStatus(at: site, "the late records are not reported as \(expected)") {
            statuses in
            expected = selected.filter { !reversed.contains($0) }.compactMap { topic in
                let ranges = lateRanges(of: topic)
                return ranges.isEmpty ? nil : (topic, ": \(ranges.joined(separator: ", ")). ")
            }
            let found = statuses.flatMap(\.findings).filter { $0.kind == .sourceWritten }
            return site.verdict.late.items == expected.map { .topic($0.topic) }
                && found.count == expected.count
                && expected.allSatisfy { topic, text in
                    found.contains { $0.subject == topic && $0.message.contains(text) }
                }
        }
    }

    /// Describes the offsets after a promoted copy's end, unless its report has them all.
    private func lateRanges(of topic: String) -> [String] {
        guard let state = site.states[topic], state.phase == .promoted else { return [] }
        let isOriginal = source.image.topics[topic]?.id == state.sourceTopicID
        let reported = isOriginal ? site.reports[topic]?.uncopied ?? [] : []
        return source.partitions.filter { $0.topic == topic }.compactMap { key in
            let known = reported.first { $0.partition == key.partition }
            let start = known?.start ?? 0
            let end = source.end(of: key)
            return end > max(start, known?.end ?? 0)
                ? "offsets \(start)-\(end - 1) of \(topic)-\(key.partition)" : nil
        }
    }

    // MARK: Outcomes

    /// Counts the outcome of an orderly promotion whose checks have passed.
    func countOutcome() throws {
        let verdict = site.verdict
        try require(verdict.isRecorded, "the promotion has stored no verdict")
        if !verdict.settled.isEmpty { site.counts.count(.acceptedItems) }
        if !verdict.late.isEmpty { site.counts.count(.lateRecords) }
        if verdict.settled.isEmpty, verdict.late.isEmpty,
            !site.states.values.contains(where: \.isForced)
        {
            site.counts.count(.cleanVerdict)
        }
    }

    private func require(_ condition: Bool, _ failure: @autoclosure () -> String) throws {
        if !condition { throw LinkOperator.Violation(text: "\(site.name): \(failure())") }
    }
}
