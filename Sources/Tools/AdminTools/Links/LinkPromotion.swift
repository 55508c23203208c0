import BlockingAdmin
import KafkaText
import MartletClient
import NodeStatus
import ToolSupport

/// `martlet link promote`. The supervisor holds a promotion back until its verdict is clean or
/// accepted (ADR 82). The tool finds the obstacles early, and names them.
struct LinkPromotion {
    private let session: LinkSession
    private let accepted: [LinkItem]
    private let isWhole: Bool
    /// When each obstacle ends the command, unless it has gone by then.
    private var deadlines: [String: Deadline] = [:]

    /// The time for which an obstacle must last, in ms. A status may predate the operator's fix.
    private static let confirmationMs = 3000
    /// The same for one that ends by itself. A killed consumer stays a member for 45 s by default.
    private static let departureMs = 60_000
    /// The number of items that an error lists.
    private static let maxListed = 50

    init(_ session: LinkSession) throws {
        self.session = session
        isWhole = !session.options.has("--topics")
        accepted = try session.options.values("--accept").map { text in
            guard let item = LinkItem(text) else {
                throw Failure.usage(
                    "'\(text)' is not a valid item for --accept. Use topic:NAME, group:ID or acls.")
            }
            return item
        }
    }

    mutating func run() throws {
        let before = try session.selection()
        if session.options.has("--dry-run") { return try preview(before) }
        try checkRunning(before)
        let findings = try preflight(before)
        try session.send(.promote, to: before, accepted: accepted)
        let revisions = before.revisions
        // The brokers stop reporting these once the link no longer follows the source.
        var notes = Self.notes(before.findings + findings)
        let session = session
        let remedy = { [self] in self.remedy($0) }
        let last = try session.wait(remedy: remedy) { link in
            let link = session.select(from: link)
            try checkRunning(link)
            if let topic = link.topics.first(where: {
                $0.state.phase == .copying && $0.state.revision > revisions[$0.name] ?? .max
            }) {
                throw Failure("The promotion of \(topic.name) was canceled by another command.")
            }
            try checkObstacles(link)
            notes = Self.notes(notes + link.findings)
            return session.obstacleToWriting(link)
        }
        let link = session.select(from: last)
        session.showPromotion(link, notes: notes)
        let late = link.overtakenTopics
        guard late.isEmpty else {
            throw Failure(
                "The source has accepted records for \(Formatting.list(late)) since the promotion.")
        }
    }

    /// Returns the findings that an operator should read although they hold nothing back.
    private static func notes(_ findings: [LinkFinding]) -> [LinkFinding] {
        let kinds: [LinkFinding.Kind] = [.conflict, .unsupported, .omitted, .user]
        let relevant = findings.filter { $0.item == nil && kinds.contains($0.kind) }
        var seen: Set<String> = []
        return relevant.filter { seen.insert($0.description).inserted }
    }

    // MARK: Before any change

    private func preview(_ link: LinkOverview) throws {
        let findings = try session.dryRun(link.values).filter { $0.kind != .selected }
        let text = LinkText(link, adding: findings + link.openItems.listed)
        session.show(text.link, ["Dry run: nothing was changed.", text.topics, text.findings])
        try checkRunning(link)
        let groups = link.openItems.listed.filter(\.isOfGroup)
        try reject(blocking(findings.filter { !$0.isOfGroup } + groups, link), "")
        let outage = findings.first { $0.kind == .unavailable }
        guard let outage, link.topics.contains(where: \.state.phase.copies) else { return }
        throw Failure("Link \(session.name) cannot be promoted without its source. \(outage)")
    }

    /// Examines the source, and throws if a topic or the ACLs would be left behind. Only their
    /// coordinators can judge the groups, in the last copy.
    ///
    /// No restriction of the ACLs is copied during a promotion, so it waits for the earlier ones.
    private func preflight(_ link: LinkOverview) throws -> [LinkFinding] {
        let starts = link.topics.contains { $0.state.phase == .copying }
        guard !link.isPaused, starts || isWhole && link.values["mode"] == nil else { return [] }
        var findings: [LinkFinding] = []
        let remedy = { (_: LinkOverview?) in "Nothing was changed. " + acceptance(of: [.acls]) }
        _ = try session.wait(remedy: remedy) { _ in
            // The supervisor makes the same checks, so an unreachable source only delays them.
            findings = try session.examine(link.values.merging(["groups": ""]) { $1 })
            try reject(blocking(findings.filter { !$0.isOfGroup }, link), "Nothing was changed.")
            let uncopied = findings.first { $0.kind == .waiting && $0.item == .acls }
            return accepted.contains(.acls) ? nil : uncopied?.message
        }
        return LinkFinding.merged(findings.map { (0, $0) })
    }

    private func blocking(_ findings: [LinkFinding], _ link: LinkOverview) -> [LinkFinding] {
        let names = Set(link.topics.filter(\.state.phase.isCopy).map(\.name))
        return findings.filter { finding in
            guard let item = finding.item else { return finding.kind == .incompatible }
            if finding.kind == .waiting || accepted.contains(item) { return false }
            if case .topic(let name) = item, session.names(name) { return true }
            return finding.concerns(names, isWhole: isWhole)
        }
    }

    // MARK: While it is pending

    private func checkRunning(_ link: LinkOverview) throws {
        let waiting = link.topics.filter { $0.state.phase != .stopping }
        guard let problem = waiting.flatMap(\.stopped).first?.problem else { return }
        throw Failure(
            "Link \(session.name) cannot be promoted while a partition is stopped. \(problem)",
            remedy: waiting.contains(where: \.state.phase.awaitsSource)
                ? "The promotion stays pending until \(cancellation)" : nil)
    }

    /// Throws once an item or a rejected request has held the promotion back for some time.
    private mutating func checkObstacles(_ link: LinkOverview) throws {
        let pending = link.topics.filter(\.state.phase.awaitsSource)
        let general = link.findings.filter { $0.subject.isEmpty && $0.item == nil }
        let rejections = (pending.flatMap(\.reported).compactMap(\.problem) + general)
            .filter(\.kind.isRejection)
        let items = link.unaccepted.filter { !link.verdict.accepts($0) }
        let obstacles = pending.isEmpty ? [] : rejections + items
        let earlier = deadlines
        deadlines = [:]
        for finding in obstacles {
            let key = "\(finding.kind) \(finding.itemName) \(finding.subject)"
            let ms = finding.kind == .waiting ? Self.departureMs : Self.confirmationMs
            deadlines[key] = earlier[key] ?? Deadline(milliseconds: ms)
        }
        guard deadlines.values.contains(where: \.hasPassed) else { return }
        if session.options.has("--json") { session.show(link, []) }
        try reject(
            obstacles,
            "The promotion stays pending, and completes once that is corrected. Withdraw it "
                + "with \(cancellation)")
    }

    private func remedy(_ link: LinkOverview?) -> String {
        let isCut = link?.findings.contains { $0.kind == .unavailable } == true
        let items = (link?.unaccepted ?? []).compactMap(\.item)
        return "The promotion stays pending, and completes by itself once "
            + (isCut ? "the source responds and is idle. " : "the source is idle. ")
            + "Repeat the command to wait for it, or withdraw it with \(cancellation)"
            + (items.isEmpty ? "" : "\n" + acceptance(of: items))
            + (isCut
                ? "\nIf the source is lost, abandon its uncopied records with "
                    + session.command("failover", withTopics: true) : "")
    }

    // MARK: Errors

    private var cancellation: String { session.command("cancel", withTopics: true) }

    /// Throws unless there are no obstacles.
    private func reject(_ obstacles: [LinkFinding], _ state: String) throws {
        guard !obstacles.isEmpty else { return }
        let merged = LinkFinding.merged(obstacles.map { (0, $0) })
        var lines = merged.prefix(Self.maxListed).map {
            $0.item == nil ? "  \($0)" : "  \($0.itemName): \($0.message)"
        }
        if merged.count > lines.count { lines.append("  and \(merged.count - lines.count) more") }
        let items = obstacles.compactMap(\.item)
        let advice = items.count == obstacles.count ? acceptance(of: items) : ""
        let head = "Link \(session.name) cannot be promoted, because not everything carries over:"
        throw Failure(
            ([head] + lines + [state, advice]).filter { !$0.isEmpty }.joined(separator: "\n"))
    }

    private func acceptance(of items: [LinkItem]) -> String {
        let all = Set(accepted + items).sorted()
        guard LinkVerdict.canAccept(all) else {
            return "These are more items than --accept takes. Correct them, or omit them from the "
                + "link's settings topics and groups."
        }
        let options = all.map { " --accept " + Formatting.quoted("\($0)") }.joined()
        return "To promote without them: \(session.command("promote", withTopics: true))\(options)"
    }
}

extension LinkFinding {
    fileprivate var isOfGroup: Bool { if case .group = item { true } else { false } }
}
