import MartletClient
import NodeStatus
import ToolSupport

/// `martlet link verify`, which compares both clusters of a link as an ordinary client.
///
/// It takes the selection and the points of a promotion from the link, but none of its results.
final class LinkVerification {
    /// A request that has failed at one cluster.
    private struct RequestFailure: Error {
        let side: LinkSide
        let error: any Error
    }

    /// The options of the verb, other than `--topics`.
    static let options: [OptionSpec] = [
        .flag(
            "--full",
            help: "Compare every record, not only the first and last of each partition. "
                + "--timeout-ms limits the reading only if it is given."),
        .value(
            "--source-command-config", label: "file",
            help: "A properties file with the client settings for the source."),
        .value(
            "--source-bootstrap-server", label: "host:port[,host:port]",
            help: "The source's brokers, if the link is deleted or its address is unreachable."),
        .value(
            "--config", label: "key=value",
            help: "A setting that a deleted link had, such as retention=own.", isRepeatable: true),
    ]
    private static let pollMs = 250
    private static let progressMs = 2000
    /// The time that a round of the link may take, and that transient errors may last, in ms.
    private static let graceMs = 10_000

    let session: LinkSession
    let link: LinkSettings
    let source: ComparedCluster
    let copy: ComparedCluster
    /// The end of all waiting for the link.
    let waitLimit: Deadline
    /// The end of the reading of records, which takes hours in a large cluster.
    let readLimit: Deadline?
    private let isDeleted: Bool
    private let pattern: TopicPattern?
    private var quiet = Deadline(milliseconds: LinkVerification.progressMs)

    /// Runs the command, and returns its exit code.
    static func run(_ session: LinkSession) throws -> Int32 {
        let verification = try LinkVerification(session)
        defer { verification.source.session.close() }
        let report = try verification.compare()
        session.show(report.json, report.paragraphs)
        return report.isClean ? 0 : 1
    }

    private init(_ session: LinkSession) throws {
        let options = session.options
        self.session = session
        let stored = try session.find()?.values
        isDeleted = stored == nil
        link = try Self.settings(session, stored: stored)
        pattern = try options.value("--topics").map(TopicPattern.init)
        waitLimit = Deadline(milliseconds: try options.integer("--timeout-ms", 0...1 << 40) ?? 0)
        readLimit = options.has("--timeout-ms") ? waitLimit : nil
        let file = options.value("--source-command-config")
        let servers = options.value("--source-bootstrap-server")
        if file == nil, servers == nil, link.connection.usesTLS || link.connection.usesSASL {
            throw Failure(
                "The source of link \(link.name) uses TLS or SASL, and only the brokers can read "
                    + "the link's secrets.",
                remedy: "Pass client settings for it with --source-command-config.")
        }
        let client = try AdminSession(
            servers: servers ?? link.values["bootstrap.servers"] ?? "",
            try file.map { try ClientOptions.properties($0) } ?? [:], id: LinksTool.name)
        source = ComparedCluster(side: .source, session: client)
        copy = ComparedCluster(side: .copy, session: session.cluster)
    }

    /// A deleted link selects the topics that it has left here, and those of `--topics`.
    private static func settings(
        _ session: LinkSession, stored: [String: String]?
    ) throws -> LinkSettings {
        if stored != nil, session.options.has("--config") {
            throw Failure("Link \(session.name) exists, so --config cannot replace its settings.")
        }
        guard stored != nil || session.options.has("--source-bootstrap-server") else {
            throw Failure(
                "Link \(session.name) does not exist in this cluster.",
                remedy: "To verify a deleted link, add --source-bootstrap-server.")
        }
        let given = try session.options.linkSettings()
        let values = stored ?? given.merging(["topics": "", "schemas": "false"]) { own, _ in own }
        return try Failure.reporting("Link \(session.name)") {
            try LinkSettings(name: session.name, values: values)
        }
    }

    private func compare() throws -> VerificationReport {
        var report = VerificationReport(link: link.name, isFull: isFull)
        do {
            let (linked, unread) = try reading(.copy, linkedTopics)
            try checkSource(linked)
            try compare(linked, into: &report)
            report.findings += unread.filter { !report.findings.contains($0) }
        } catch let failure as RequestFailure {
            report.findings.append(.init(.cluster, "", failed: failure.error, at: failure.side))
        }
        return report
    }

    private func checkSource(_ linked: [String: LinkedTopic]) throws {
        if isDeleted, linked.isEmpty {
            throw Failure(
                "Link \(link.name) does not exist in this cluster, and has left no topic here.",
                remedy: "--bootstrap-server must name the cluster that receives the records.")
        }
        let id = try reading(.source, source.id)
        let expected = link.sourceClusterID.map { [$0] } ?? linked.values.map(\.sourceClusterID)
        guard let wanted = expected.min(), !expected.contains(id) else { return }
        throw Failure(
            "The cluster at the source's address has the ID \(id), but link \(link.name) copies "
                + "from \(wanted).",
            remedy: "Correct the address with --source-bootstrap-server.")
    }

    private func compare(
        _ linked: [String: LinkedTopic], into report: inout VerificationReport
    ) throws {
        let isFollowing =
            !isDeleted && !link.isPaused
            && (link.mode == .copy || linked.values.contains(where: \.phase.copies))
        var pairs: [TopicPair] = []
        let found = try settle("topics, configs and ACLs", isFollowing: isFollowing) {
            let topics = try compareTopics(linked: Array(linked.keys))
            pairs = topics.pairs
            var states = linked
            for pair in pairs { states[pair.name] = pair.state }
            do {
                let acls = try compareACLs(linked: states)
                report.counts.acls = acls.count
                return topics.findings + acls.findings
            } catch let failure as RequestFailure {
                return topics.findings + [.init(.acl, "", failed: failure.error, at: failure.side)]
            }
        }
        report.findings += found
        if pairs.isEmpty, report.isClean {
            let message = "No topic is selected. Check --topics, and the principals' permissions."
            report.findings.append(.init(.unchecked, .topic, "", message))
        }
        try compare(pairs, into: &report)
    }

    private func compare(_ pairs: [TopicPair], into report: inout VerificationReport) throws {
        let groups = GroupVerification(self, pairs)
        let records = RecordVerification(self, pairs)
        records.readBounds()
        let positions = groups.compare(in: records.partitions)
        try records.compare()
        report.findings += records.findings + positions
        report.counts.topics = pairs.count
        report.counts.partitions = records.partitions.count
        report.counts.records = records.records
        report.counts.groups = groups.count
    }

    // MARK: The selection

    var isFull: Bool { session.options.has("--full") }

    /// Returns whether `--topics` includes a topic.
    func includes(_ topic: String) -> Bool { pattern?.matches(topic) != false }

    /// Returns whether a topic's state is this link's.
    func owns(_ state: LinkedTopic) -> Bool {
        isDeleted ? state.link == link.name : state.linkID == link.id
    }

    /// Returns whether the link is expected to copy a topic's further changes.
    func follows(_ pair: TopicPair) -> Bool { !link.isPaused && !pair.isPromoted }

    // MARK: Waiting

    /// The time in which a working link copies any change, in ms.
    var settleMs: Int { 2 * Int(link.syncIntervalMs) + Self.graceMs }

    /// Repeats a comparison while it finds differences that the link may still remove. They count
    /// as unchecked if the command's time runs out first.
    func settle(
        _ subject: String, isFollowing: Bool, _ compare: () throws -> [VerificationFinding]
    ) rethrows -> [VerificationFinding] {
        let limit = Deadline(milliseconds: isFollowing ? settleMs : 0)
        while true {
            let isLast = limit.hasPassed
            var found = try compare()
            if isLast || !found.contains(where: { $0.weight == .difference }) { return found }
            guard !waitLimit.hasPassed else {
                for index in found.indices where found[index].weight == .difference {
                    found[index].weight = .unchecked
                }
                return found
            }
            pause("the link to copy \(subject)")
        }
    }

    /// Waits before the next poll.
    func pause(_ reason: String) {
        showProgress { "Waiting for \(reason)." }
        Clocks.pause(milliseconds: Self.pollMs)
    }

    /// Writes a line to standard error, unless the last one is recent.
    func showProgress(_ line: () -> String) {
        guard quiet.hasPassed else { return }
        session.warn(line())
        quiet = Deadline(milliseconds: Self.progressMs)
    }

    /// Repeats requests while they fail for a transient reason, as during an election.
    func retrying<Value>(_ requests: () throws -> Value) throws -> Value {
        let limit = Deadline(milliseconds: Self.graceMs)
        while true {
            do { return try requests() } catch let error as ClientError where error.isTransient {
                if limit.hasPassed || readLimit?.hasPassed == true { throw error }
                Clocks.pause(milliseconds: Self.pollMs)
            }
        }
    }

    /// Like `retrying`, but the error names the cluster.
    func reading<Value>(_ side: LinkSide, _ requests: () throws -> Value) throws -> Value {
        do { return try retrying(requests) } catch {
            throw RequestFailure(side: side, error: error)
        }
    }
}
