import ClusterController
import NodeStatus

/// Keeps `LinkVerdict.open` current, from which a failover takes its verdict without the source.
extension LinkContext {
    /// The number of partitions of `__consumer_offsets` whose coordinators must copy offsets.
    var copiedShardCount: Int { settings.copiesGroups ? max(1, groupShardCount) : 0 }

    /// Stores the items of a survey and those of the coordinators, if they have changed.
    ///
    /// - Parameter isComplete: whether the survey has examined all topics and ACLs. An item is
    ///   withdrawn only on such evidence.
    func storeOpenItems(_ survey: [LinkFinding], isComplete: Bool, then: @escaping () -> Void) {
        guard host.controller.storesLinkVerdicts else { return then() }
        omittedGroups { [self] groups in
            let stored = settings.verdict.open
            let kept = stored.listed.filter {
                if case .group = $0.item { groups == nil } else { !isComplete }
            }
            let found = (survey + (groups ?? [])).filter { $0.kind != .waiting }
            let isPartial = groups == nil || !isComplete
            var items = LinkVerdict.Items(found + kept)
            if isPartial { items = items.adding(.init(unlisted: stored.unlisted)) }
            // A message that quotes offsets may differ in each round.
            func summary(_ list: LinkVerdict.Items) -> [String] {
                list.listed.map { "\($0.itemName) \($0.kind) \($0.topics)" } + ["\(list.unlisted)"]
            }
            guard summary(items) != summary(stored) else { return then() }
            var step = LinkStep(.open)
            step.items = items
            // A failure leaves the earlier items, and the next round repeats the step.
            submit([step]) { _ in then() }
        }
    }

    /// `then` receives `nil` unless all coordinators have examined their groups in all topics.
    private func omittedGroups(then: @escaping ([LinkFinding]?) -> Void) {
        let phases = states.values.map(\.phase)
        guard settings.copiesGroups, phases.contains(where: \.copies) else { return then([]) }
        guard !phases.contains(.syncing) else { return then(nil) }
        statuses(of: [], coordinators: true) { [self] progress in
            then(progress.omittedGroups(syncing: [], shards: copiedShardCount))
        }
    }
}
