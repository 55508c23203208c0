import KafkaWire
import NodeStatus

/// The changes of a link's verdict (ADR 82). None is stored while a node could not read it.
extension LinkChange {
    /// Stores the items that the supervisor has found.
    mutating func review(_ step: LinkStep, _ link: LinkSettings) throws(DecisionFailure) {
        guard let items = step.items, step.action == .late || follows(link) else {
            throw Self.outdated
        }
        var verdict = link.verdict
        if step.action == .late { verdict.late = items } else { verdict.open = items }
        store(verdict, of: link)
    }

    /// Stores the items that a promotion may leave behind.
    ///
    /// - Parameter continuing: whether a promotion is pending. Otherwise the items of the last one
    ///   are dropped, because the operator has accepted another loss.
    mutating func accept(
        _ items: [LinkItem], in link: LinkSettings, continuing: Bool
    ) throws(DecisionFailure) {
        var verdict = link.verdict
        verdict.accepted = try checked(items + (continuing ? verdict.accepted : []))
        store(verdict, of: link)
    }

    /// Records the items that a promotion leaves behind, which must all have been accepted.
    mutating func settle(_ items: LinkVerdict.Items, in link: LinkSettings) throws(DecisionFailure)
    {
        var verdict = link.verdict
        guard items.listed.allSatisfy(verdict.accepts) else { throw Self.outdated }
        verdict.settle(items)
        store(verdict, of: link)
    }

    /// Ends a link that has no topic left to promote, but may still omit some.
    mutating func settleOpenItems(
        of link: LinkSettings, accepting items: [LinkItem]
    ) throws(DecisionFailure) {
        var verdict = link.verdict
        verdict.accepted = try checked(items + verdict.accepted)
        if let open = verdict.open.listed.first(where: { !verdict.accepts($0) }) {
            throw .init(
                .invalidRequest,
                "Link \(link.name) cannot be promoted, because \(open.itemName) has not carried "
                    + "over. \(open.message)")
        }
        verdict.settle(verdict.open)
        store(verdict, of: link)
    }

    /// Records the items that a failover of some topics leaves behind.
    ///
    /// - Parameter uncopied: those of `topics` whose copy had not begun.
    mutating func abandonOpenItems(
        of link: LinkSettings, with topics: Set<String>, uncopied: [String], isWhole: Bool
    ) {
        var verdict = link.verdict
        let concerned = verdict.open.listed.filter {
            isWhole || $0.concerns(topics, isWhole: false)
        }
        let omitted = uncopied.map {
            LinkFinding(.omitted, $0, "Its copy had not begun. The local topic is unchanged.")
                .about(.topic($0), in: [])
        }
        verdict.settle(LinkVerdict.Items(concerned + omitted, unlisted: verdict.open.unlisted))
        store(verdict, of: link)
    }

    private func checked(_ items: [LinkItem]) throws(DecisionFailure) -> [LinkItem] {
        let sorted = Set(items).sorted()
        if !sorted.isEmpty, !controller.storesLinkVerdicts {
            throw .init(
                .invalidRequest,
                "Items cannot be accepted while a node runs an earlier version of Martlet. "
                    + "Complete the upgrade first.")
        }
        guard LinkVerdict.canAccept(sorted) else {
            throw .init(
                .invalidRequest,
                "A promotion accepts at most \(LinkVerdict.maxAccepted) items with "
                    + "\(LinkVerdict.maxAcceptedBytes) bytes, not these \(sorted.count). Omit "
                    + "them from the link's settings topics and groups instead.")
        }
        return sorted
    }

    private mutating func store(_ verdict: LinkVerdict, of link: LinkSettings) {
        guard controller.storesLinkVerdicts, verdict != link.verdict else { return }
        set(LinkVerdict.key, to: verdict.json, inLink: link.name)
    }
}
