import BlockingAdmin
import KafkaText
import NodeStatus
import ToolSupport

/// The commands that change the phases of topics.
extension LinkSession {
    func promote() throws {
        let before = try selection()
        if options.has("--dry-run") {
            let findings = try dryRun(before.values).filter { $0.kind != .selected }
            let text = LinkText(before, adding: findings)
            show(text.link, ["Dry run: nothing was changed.", text.topics, text.findings])
            return try checkPromotable(before)
        }
        try checkPromotable(before)
        // The brokers stop reporting these once the link no longer follows the source.
        let omitted = before.findings.filter {
            [.conflict, .denied, .unsupported].contains($0.kind)
        }
        try send(.promote, to: before)
        let revisions = before.revisions
        let remedy =
            "The promotion stays pending, and completes by itself once the source is idle. Repeat "
            + "the command to wait for it, or withdraw it with "
            + command("cancel", withTopics: true)
        let link = try wait(remedy: remedy) { link in
            let link = select(from: link)
            try checkPromotable(link)
            if let topic = link.topics.first(where: {
                $0.state.phase == .copying && $0.state.revision > revisions[$0.name] ?? .max
            }) {
                throw Failure("The promotion of \(topic.name) was canceled by another command.")
            }
            return obstacleToWriting(link)
        }
        showPromotion(select(from: link), omitted)
    }

    private func checkPromotable(_ link: LinkOverview) throws {
        let waiting = link.topics.filter { $0.state.phase != .stopping }
        guard let problem = waiting.flatMap(\.stopped).first?.problem else { return }
        let isPending = waiting.contains { [.draining, .syncing].contains($0.state.phase) }
        throw Failure(
            "Link \(name) cannot be promoted while a partition is stopped. \(problem)",
            remedy: isPending
                ? "The promotion stays pending until \(command("cancel", withTopics: true))" : nil)
    }

    func failOver() throws {
        let before = try selection()
        if options.has("--dry-run") {
            let text = LinkText(before)
            let note =
                "A failover would lose the source's records from END-OFFSET on. LAG is the number "
                + "that was known at the last contact."
            return show(
                before, ["Dry run: nothing was changed.", text.partitions, note, text.findings])
        }
        try send(.failover, to: before)
        // The failover's report replaces that of an unfinished alignment.
        var aligning = before
        aligning.topics.removeAll { $0.state.phase != .aligning }
        let link = try wait { obstacleToWriting(select(from: $0)) }
        showPromotion(select(from: link), [], after: LinkText(aligning).setAside)
    }

    private func obstacleToWriting(_ link: LinkOverview) -> String? {
        if let topic = link.topics.first(where: { !$0.isWritable }) {
            return link.obstacle(of: topic)
        }
        return options.has("--topics") || link.isFinished ? nil : "A broker has outdated metadata."
    }

    private func showPromotion(
        _ link: LinkOverview, _ omitted: [LinkFinding], after setAside: [String] = []
    ) {
        var link = link
        // The source's failures no longer matter to writable topics.
        link.findings = omitted + link.findings.filter { $0.kind == .sourceWritten }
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
                + setAside + text.promotion + [text.findings, LinkText.section("Next", next)])
    }

    func cancel() throws {
        let before = try selection()
        func waiting(_ link: LinkOverview) -> [LinkOverview.Topic] {
            select(from: link).topics.filter { [.draining, .syncing].contains($0.state.phase) }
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
                try send([:], LinkCommand(action, topics: [topic.name], partitions: partitions))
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
    fileprivate var revisions: [String: Int32] {
        Dictionary(topics.map { ($0.name, $0.state.revision) }) { $1 }
    }
}
