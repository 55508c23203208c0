import BlockingAdmin
import KafkaConfig
import NodeStatus
import ToolSupport

/// The paragraphs that describe a link. One that does not apply is empty.
struct LinkText {
    private(set) var link: LinkOverview

    init(_ link: LinkOverview, adding findings: [LinkFinding] = []) {
        self.link = link
        var known = Set(link.findings.map(Self.key))
        self.link.findings += findings.filter { known.insert(Self.key($0)).inserted }
    }

    private static func key(_ finding: LinkFinding) -> String {
        finding.item == nil ? finding.description : "\(finding.itemName) \(finding.kind)"
    }

    /// Returns a title and indented lines, or nothing if there are none.
    static func section(_ title: String, _ lines: [String]) -> String {
        lines.isEmpty ? "" : "\(title):\n" + lines.map { "  \($0)\n" }.joined()
    }

    static func table(of links: [LinkOverview]) -> String {
        table(
            ["LINK", "STATE", "SOURCE", "TOPICS", "LAG", "LAG-TIME"],
            links.map { [$0.name, $0.condition, $0.source, "\($0.topics.count)"] + lag($0.topics) })
    }

    static func dryRun(_ findings: [LinkFinding]) -> [String] {
        [
            "Dry run: nothing was changed.",
            section("Would be copied", findings.filter { $0.kind == .selected }.map(\.description)),
            section("Would not carry over", findings.filter { $0.kind != .selected }.map(line)),
            "Quotas, group configs, broker configs and delegation tokens are never copied.",
        ]
    }

    var head: String {
        let groups = link.groupsCopiedMs.map { " Group offsets were copied \(Self.age($0)) ago." }
        return "Link \(link.name) from \(link.source) is \(link.condition)."
            + (link.isFinished ? "" : groups ?? "")
    }

    var settings: String {
        let maintained = Set(LinkConfigs.maintained.map(\.name))
        let lines = link.values.filter { !maintained.contains($0.key) }.map { "\($0)=\($1)" }
        return Self.section("Settings", lines.sorted())
    }

    /// The findings, apart from those that `verdict` has.
    var findings: String {
        let all = LinkText(link, adding: link.unaccepted + link.openItems.listed).link.findings
        return Self.section(
            "Needs attention", all.filter { $0.kind != .sourceWritten }.map(Self.line))
    }

    /// The summary of all promotions and failovers, and the items that they have left behind.
    var verdict: [String] {
        guard let outcome = link.outcome else { return [] }
        let summary =
            switch outcome {
            case .clean: "Everything that the promoted topics need has carried over."
            case .incomplete: "This cluster may lack something that the source has."
            case .unrecorded: "Martlet 0.2.0 does not account for groups, ACLs or omitted topics."
            }
        return [
            "Verdict: \(outcome.rawValue). \(summary)", items("Left behind", link.verdict.settled),
            Self.section("Only at the source", link.lateWrites.map(Self.line)),
        ]
    }

    /// Returns a list of items with their causes.
    func items(_ title: String, _ items: LinkVerdict.Items) -> String {
        let more = "and \(items.unlisted) more, which the brokers' logs name"
        return Self.section(
            title,
            items.listed.map { "\($0.itemName): \($0.cause)" } + (items.unlisted > 0 ? [more] : []))
    }

    /// The records that failovers may have lost.
    var loss: [String] { link.failedOver.isEmpty ? [] : Self.loss(link.failedOver) }

    var topics: String {
        Self.table(
            ["TOPIC", "STATE", "PARTITIONS", "LAG", "LAG-TIME"],
            link.topics.map { [$0.name, $0.condition, "\($0.partitions.count)"] + Self.lag([$0]) })
    }

    var partitions: String {
        let rows = link.topics.flatMap { topic in
            topic.partitions.enumerated().map { index, status -> [String] in
                let copy = topic.state.phase.isCopy ? status : nil
                let numbers = [status.map { Int64($0.leader) }, status?.highWatermark, copy?.lag]
                let state = status.map { copy?.problem?.kind.rawValue ?? $0.phase.rawValue }
                let lag: String = copy.map { Formatting.duration($0.lagMs) } ?? "-"
                let contact: String = status?.contactMs.map { "\(Self.age($0)) ago" } ?? "-"
                let first: [String] = ["\(topic.name)-\(index)", state ?? "unknown"]
                return first + numbers.map(Self.text) + [lag, contact]
            }
        }
        return Self.table(
            ["PARTITION", "STATE", "LEADER", "END-OFFSET", "LAG", "LAG-TIME", "LAST-CONTACT"], rows)
    }

    /// The outcome of the topics' promotions.
    var promotion: [String] {
        let promoted = link.topics.filter { $0.state.phase == .promoted }
        let forced = link.failedOver
        let aborted = Self.transactions(promoted)
        let complete = promoted.filter { !$0.state.isForced }.map(\.name)
        let ends = "Copied to the source's end: \(Formatting.list(complete))."
        let caution =
            "A transaction may be committed in one partition and aborted in another, and groups "
            + "may repeat or skip work. The source may have committed an aborted transaction: "
            + "after link reverse, set-aside export prints all of its records."
        return [complete.isEmpty ? "" : ends] + loss + [
            forced.isEmpty || !aborted.isEmpty
                ? Self.section("Aborted transactions", aborted) : "No transaction was aborted.",
            forced.isEmpty ? "" : caution, Self.omissions(forced),
        ]
    }

    private static func transactions(_ topics: [LinkOverview.Topic]) -> [String] {
        topics.flatMap { topic in
            (topic.report?.aborted ?? []).map {
                "\(topic.name)-\($0.partition): producer \($0.producerID), from offset "
                    + "\($0.firstOffset)"
            }
        }
    }

    private static func loss(_ topics: [LinkOverview.Topic]) -> [String] {
        let rows = topics.flatMap { topic in
            (topic.report?.uncopied ?? []).sorted { $0.partition < $1.partition }.map { range in
                let status = topic.reported.first { $0.partition.partition == range.partition }
                let silence = status?.contactMs.map { max(0, topic.state.syncedMs - $0) }
                return [
                    "\(topic.name)-\(range.partition)", "\(range.start)",
                    range.end < 0 ? "unknown" : "\(range.end - range.start)",
                    silence.map { "\(Formatting.duration($0)) before the failover" } ?? "unknown",
                ]
            }
        }
        return [
            "May be lost: every record that the source has from these offsets on. AT-LEAST counts "
                + "only those that it had at the last contact.\n"
                + table(["PARTITION", "FROM-OFFSET", "AT-LEAST", "LAST-CONTACT"], rows)
        ]
    }

    /// The records that the topics' last alignments have set aside.
    var setAside: [String] {
        let topics = link.topics.filter { $0.report?.setAside.isEmpty == false }
        let rows = topics.flatMap { topic in
            (topic.report?.setAside ?? []).map {
                ["\(topic.name)-\($0.partition)", "\($0.start)-\($0.end - 1)", "\($0.broker)"]
            }
        }
        guard !rows.isEmpty else { return [] }
        return [
            "Set aside, and no longer served:\n"
                + Self.table(["PARTITION", "OFFSETS", "BROKER"], rows),
            Self.section(
                "Open transactions, whose commit does not bring these records back",
                Self.transactions(topics.filter(\.state.phase.isCopy))),
            Self.omissions(topics),
            "The records are in the partitions' set-aside directories. On each of these brokers, run:\n"
                + "  martlet set-aside list --config server.properties\n"
                + "  martlet set-aside export DIRECTORY",
        ]
    }

    /// The outcome of an alignment.
    var alignment: [String] { setAside.isEmpty ? ["No records were set aside."] : setAside }

    private static func omissions(_ topics: [LinkOverview.Topic]) -> String {
        let names = topics.filter { $0.report?.omitted ?? 0 > 0 }.map(\.name)
        return names.isEmpty
            ? ""
            : "The lists for \(Formatting.list(names)) are cut off at \(LinkReport.maxEntries) "
                + "entries. See the brokers' logs for the rest."
    }

    private static func table(_ header: [String], _ rows: [[String]]) -> String {
        rows.isEmpty ? "" : TextColumns.table(header, rows)
    }

    private static func lag(_ topics: [LinkOverview.Topic]) -> [String] {
        guard topics.contains(where: \.state.phase.isCopy) else { return ["-", "-"] }
        // A copy that ages has had no contact, and its source may have grown by any amount.
        let isStale = topics.lagRecords == 0 && topics.lagMs ?? 0 > 0
        return [
            topics.lagRecords.flatMap { isStale ? nil : "\($0)" } ?? "unknown",
            topics.lagMs.map(Formatting.duration) ?? "unknown",
        ]
    }

    private static func line(_ finding: LinkFinding) -> String {
        let text = finding.message.isEmpty ? "\(finding.itemName): \(finding.cause)" : "\(finding)"
        return "[\(finding.kind.rawValue)] \(text)"
    }

    private static func text(_ number: Int64?) -> String { number.map { "\($0)" } ?? "-" }
    private static func age(_ ms: Int64) -> String { Formatting.duration(max(0, Clocks.wall - ms)) }
}
