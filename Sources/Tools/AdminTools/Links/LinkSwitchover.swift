import BlockingAdmin
import KafkaText
import NodeStatus
import ToolSupport

/// The commands that change the phases of topics, apart from `promote`.
extension LinkSession {
    func failOver() throws {
        let before = try selection()
        if options.has("--dry-run") {
            let text = LinkText(before)
            let note =
                "A failover would lose the source's records from END-OFFSET on. LAG is the number "
                + "that was known at the last contact."
            let known = text.items("It would also leave behind", before.openItems)
            return show(
                before,
                ["Dry run: nothing was changed.", text.partitions, note, known, text.findings])
        }
        try send(.failover, to: before)
        // The failover's report replaces that of an unfinished alignment.
        var aligning = before
        aligning.topics.removeAll { $0.state.phase != .aligning }
        let link = try wait { obstacleToWriting(select(from: $0)) }
        showPromotion(select(from: link), after: LinkText(aligning).setAside)
    }

    /// Returns the reason why the selected topics do not all accept records.
    func obstacleToWriting(_ link: LinkOverview) -> String? {
        if let topic = link.topics.first(where: { !$0.isWritable }) {
            return link.obstacle(of: topic)
        }
        return options.has("--topics") || link.isFinished ? nil : "A broker has outdated metadata."
    }

    /// Prints the result of a promotion or a failover.
    ///
    /// - Parameter notes: findings that the brokers no longer report.
    func showPromotion(
        _ link: LinkOverview, notes: [LinkFinding] = [], after setAside: [String] = []
    ) {
        var link = link
        // The source's failures no longer matter to writable topics.
        link.findings = notes + link.findings.filter { $0.kind == .sourceWritten }
        let text = LinkText(link)
        let count = Formatting.count(link.topics.count, "topic")
        var next = ["Point the clients of these topics at this cluster, and restart them."]
        if link.topics.contains(where: \.state.isForced) {
            next.append(
                "Keep producers away from the source: it still accepts records when it returns.")
            next.append(
                "To make a Martlet source follow this cluster, and to recover the records that "
                    + "only it has, run martlet link reverse against it.")
        }
        if !options.has("--topics") {
            next.append("When you no longer need this report, run \(command("delete"))")
        }
        show(
            link,
            ["Link \(name): \(count) \(link.topics.count == 1 ? "is" : "are") writable."]
                + setAside + text.promotion + text.verdict
                + [text.findings, LinkText.section("Next", next)])
    }

    func cancel() throws {
        let before = try selection()
        func waiting(_ link: LinkOverview) -> [LinkOverview.Topic] {
            select(from: link).topics.filter(\.state.phase.awaitsSource)
        }
        try send(.cancel, to: before)
        let link = select(from: try wait { link in waiting(link).first.map(link.obstacle) })
        let late = link.topics.filter { $0.state.phase != .copying && $0.state.phase != .aligning }
        let outcome =
            waiting(before).isEmpty ? "No promotion was waiting." : "No promotion is waiting now."
        show(link, [outcome, LinkText(link).topics])
        let requested = Set(waiting(before).map(\.name))
        let missed = late.map(\.name).filter { requested.isEmpty || requested.contains($0) }
        guard missed.isEmpty || requested.isEmpty && late.count < link.topics.count else {
            throw Failure(
                "It is too late to cancel the promotion of \(Formatting.list(missed)).",
                remedy: "To copy a promoted topic again, delete it here.")
        }
    }

    /// Only topics with a problem are aligned, so that repeating the command removes nothing more.
    func align(_ action: LinkCommand.Action) throws {
        _ = try options.required("--topics")
        let before = try selection()
        var affected: Set<String> = []
        for topic in before.topics {
            let stopped = topic.stopped.map(\.partition.partition)
            let gone: [LinkFinding.Kind?] = [.deleted, .recreated, .clusterChanged]
            if let problem = topic.stopped.first(where: { gone.contains($0.problem?.kind) })?
                .problem
            {
                throw Failure("\(topic.name) cannot follow the source again. \(problem.message)")
            }
            let isFailing = topic.reported.contains { $0.problem != nil } || options.has("--force")
            if action == .truncate ? !stopped.isEmpty : isFailing {
                let partitions = action == .truncate ? stopped : []
                var command = LinkCommand(action, topics: [topic.name], partitions: partitions)
                // A source that was rolled back counts as unavailable.
                let replaced: [LinkFinding.Kind?] = [.diverged, .unavailable]
                command.rewindsGroups =
                    action == .recopy
                    && topic.reported.contains { replaced.contains($0.problem?.kind) }
                try send([:], command)
            } else if topic.state.phase != .aligning {
                continue
            }
            affected.insert(topic.name)
        }
        let revisions = before.revisions
        let link = try wait { link in
            try link.topics.first { topic in
                guard affected.contains(topic.name) else { return false }
                let revision = revisions[topic.name] ?? 0
                if let stop = topic.stopped.first(where: { $0.revision > revision })?.problem {
                    throw Failure("The partition has stopped again. \(stop)")
                }
                return topic.state.phase == .aligning || topic.state.revision <= revision
                    || topic.reported.contains { $0.revision < topic.state.revision }
            }.map(link.obstacle)
        }
        let text = LinkText(select(from: link))
        let outcome =
            affected.isEmpty
            ? "No partition needs it, so nothing was changed."
            : "The link copies \(Formatting.list(affected.sorted())) again."
        show(text.link, [outcome] + (affected.isEmpty ? text.setAside : text.alignment))
    }
}

extension LinkOverview {
    /// The revision of each topic's state, by name.
    var revisions: [String: Int32] {
        Dictionary(topics.map { ($0.name, $0.state.revision) }) { $1 }
    }
}
