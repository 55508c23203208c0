import KafkaWire
import NodeStatus

/// One link as a client sees it: its stored state, and the progress that its leaders report.
package struct LinkOverview: Sendable {
    /// A topic that the link copies or has copied.
    package struct Topic: Sendable {
        package let name: String
        package var state: LinkedTopic
        package var report: LinkReport?
        /// By partition index; `nil` where no leader has reported.
        package var partitions: [PartitionLinkStatus?]

        package init(name: String, state: LinkedTopic, partitions: [PartitionLinkStatus?]) {
            self.name = name
            self.state = state
            self.partitions = partitions
        }

        /// The statuses that the leaders have reported.
        package var reported: [PartitionLinkStatus] { partitions.compactMap { $0 } }
        /// The partitions that need an operator.
        package var stopped: [PartitionLinkStatus] {
            state.phase.isCopy ? reported.filter { $0.problem?.kind.stops == true } : []
        }
        /// Whether every partition's leader accepts records.
        package var isWritable: Bool {
            state.phase == .promoted && partitions.allSatisfy { $0?.phase == .promoted }
        }

        /// The phase, unless a partition is stopped.
        package var condition: String {
            if !stopped.isEmpty { return "stopped" }
            return state.phase == .promoted && state.isForced ? "failed-over" : state.phase.rawValue
        }
    }

    package let name: String
    /// The stored settings, by key without the prefix, apart from the verdict.
    package var values: [String: String]
    package var verdict: LinkVerdict
    /// The items for which the supervisor holds a promotion back.
    package var unaccepted: [LinkFinding] = []
    /// In order of name.
    package var topics: [Topic] = []
    /// The findings of all brokers and partitions. Those that differ only in subject are merged,
    /// unless they have an item.
    package var findings: [LinkFinding] = []
    /// When the slowest coordinator last copied its groups' offsets, in ms since 1970.
    package var groupsCopiedMs: Int64?
    /// The number of the link's topics that brokers report, but whose configs could not be read.
    package var unreadTopics = 0

    package init(name: String, values: [String: String]) {
        self.name = name
        self.values = values
        verdict = LinkVerdict(json: self.values.removeValue(forKey: LinkVerdict.key))
    }

    package var source: String { values["bootstrap.servers"] ?? "" }
    package var isPaused: Bool { values["paused"] == "true" }
    /// Whether the topics that existed when the link was created have been added.
    package var isDiscovered: Bool { values["discovered"] == "true" }
    /// Whether the whole link was promoted or failed over, so that it needs no source.
    package var isFinished: Bool {
        values["mode"] ?? "copy" != "copy" && topics.allSatisfy { $0.state.phase == .promoted }
    }

    /// One word for the state that matters most.
    package var condition: String {
        if isFinished { return values["mode"] == "failover" ? "failed-over" : "promoted" }
        if topics.contains(where: { !$0.stopped.isEmpty }) { return "stopped" }
        if isPaused { return "paused" }
        if findings.contains(where: { $0.kind == .unavailable || $0.kind.isRejection }) {
            return "failing"
        }
        let settled: [LinkedTopic.Phase] = [.aligning, .copying, .promoted]
        if topics.contains(where: { !settled.contains($0.state.phase) }) { return "promoting" }
        return isDiscovered ? "copying" : "starting"
    }

    /// Sets the findings from the brokers' reports, after `topics` has been set.
    package mutating func collect(_ reports: [(broker: Int32, finding: LinkFinding)]) {
        let own = topics.filter { $0.state.phase != .promoted }.flatMap(\.reported)
            .compactMap { status in status.problem.map { (broker: status.leader, finding: $0) } }
        findings = LinkFinding.merged(own + reports)
    }
}

extension [LinkOverview.Topic] {
    private var copies: [PartitionLinkStatus?] {
        filter(\.state.phase.isCopy).flatMap(\.partitions)
    }

    /// The source's offsets that were not copied at the last contact; `nil` if a partition's are
    /// unknown, or if no topic is a copy.
    package var lagRecords: Int64? {
        let lags = copies.compactMap { $0?.lag }
        return lags.isEmpty || lags.count < copies.count
            ? nil : lags.reduce(0) { $0.saturatingSum($1) }
    }

    /// The age of the oldest copy whose leader has reported, in ms.
    package var lagMs: Int64? { copies.compactMap { $0?.lagMs }.max() }
}

extension LinkFinding {
    /// Merges the findings of brokers that differ only in their subjects, and keeps their order. A
    /// failed connection has the broker as its subject, because it may fail only there.
    package static func merged(_ reports: [(broker: Int32, finding: LinkFinding)]) -> [LinkFinding]
    {
        var firsts: [LinkFinding] = []
        var subjects: [String: Set<String>] = [:]
        var items: [LinkFinding] = []
        for (broker, finding) in reports {
            guard finding.item == nil else {
                items.append(finding)
                continue
            }
            let isLocal = finding.subject.isEmpty && finding.kind == .unavailable
            if subjects[finding.message] == nil { firsts.append(finding) }
            subjects[finding.message, default: []]
                .insert(isLocal ? "broker \(broker)" : finding.subject)
        }
        let merged = firsts.map { first in
            let names = (subjects[first.message] ?? []).filter { !$0.isEmpty }.sorted()
            return LinkFinding(first.kind, Formatting.list(names), first.message)
        }
        return merged + items
    }
}
