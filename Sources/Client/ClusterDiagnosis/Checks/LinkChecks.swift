import BlockingAdmin
import NodeStatus

/// Checks of links to other clusters.
extension ClusterSnapshot {
    /// The age of a copy in ms from which it is reported, as in the alert `KafkaLinkLagging`.
    static let maxLinkLagMs: Int64 = 300_000

    /// Returns a finding for each link with partitions that need an operator.
    func stoppedLinks() -> [Finding] {
        links.compactMap { link in
            let stopped = link.topics.flatMap(\.stopped)
            guard let problem = stopped.first?.problem else { return nil }
            return Finding(
                subject: "link \(link.name)",
                cause: "copying has stopped for \(Formatting.list(stopped.map(\.partition))): "
                    + problem.kind.rawValue,
                remedy: problem.message, command: describing(link))
        }
    }

    /// Returns a finding for each link with a copy that is old, but not stopped.
    func laggingLinks() -> [Finding] {
        links.compactMap { link in
            let late = link.topics.filter {
                $0.stopped.isEmpty && [$0].lagMs ?? 0 >= Self.maxLinkLagMs
            }
            guard let lagMs = late.lagMs else { return nil }
            let records = late.lagRecords.map { " and at least " + Formatting.count($0, "record") }
            return Finding(
                subject: "link \(link.name)",
                cause: "the copy of \(Formatting.list(late.map(\.name))) is "
                    + "\(Formatting.duration(lagMs))\(records ?? "") behind the source",
                remedy: link.isPaused ? "resume the link, which is paused" : nil,
                command: link.isPaused
                    ? "martlet link resume --name \(link.name) \(connection)" : describing(link))
        }
    }

    /// Returns a finding for each link that omits something, or whose old source is still in use.
    func failingLinks() -> [Finding] {
        links.compactMap { link in
            let kinds: [LinkFinding.Kind] =
                link.isFinished ? [] : [.incompatible, .unavailable, .denied, .conflict]
            let found =
                link.lateWrites + kinds.flatMap { kind in link.findings.filter { $0.kind == kind } }
            guard let first = found.first else { return nil }
            let copies = link.topics.filter(\.state.phase.isCopy).map(\.name)
            return Finding(
                subject: "link \(link.name)",
                cause: "it reports \(Formatting.count(found.count, "problem")), such as "
                    + "'\(first.kind.rawValue)'"
                    + (first.subject.isEmpty ? "" : " for \(first.subject)"),
                effect: first.kind == .unavailable && !copies.isEmpty
                    ? "the copy of \(Formatting.list(copies)) may be out of date" : nil,
                remedy: first.message.isEmpty ? nil : first.message, command: describing(link))
        }
    }

    /// Returns a finding for each link whose verdict lists items or failed-over topics.
    func incompleteLinks() -> [Finding] {
        links.compactMap { link in
            let left = link.verdict.settled
            let more = left.unlisted > 0 ? [Formatting.count(left.unlisted, "other item")] : []
            let items = left.items.map(\.description) + more
            let forced = link.failedOver.map(\.name)
            let causes = [
                items.isEmpty ? nil : "\(Formatting.list(items)) did not carry over",
                forced.isEmpty
                    ? nil : "\(Formatting.list(forced)) may lack records after the failover",
            ].compactMap { $0 }
            guard !causes.isEmpty else { return nil }
            return Finding(
                subject: "link \(link.name)", cause: causes.joined(separator: ", and "),
                remedy: nil, command: describing(link))
        }
    }

    private func describing(_ link: LinkOverview) -> String {
        "martlet link describe --name \(link.name) \(connection)"
    }
}
