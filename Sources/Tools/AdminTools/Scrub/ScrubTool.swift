import BlockingAdmin
import KafkaConfig
import MartletClient
import ToolSupport

/// `martlet scrub`. It sends its requests as dynamic broker configs (ADR 56).
enum ScrubTool: Tool {
    static let name = "scrub"
    static let summary = "Verify the logs now, show damage and repairs, or accept a loss."
    static let options: [OptionSpec] = []
    static let verbs = [
        Verb(
            name: "start", summary: "Verify the logs of all nodes now, and compare the replicas.",
            options: ClientOptions.specs + [
                .value("--topic", label: "topic", help: "Verify only this topic."),
                .flag("--wait", help: "Wait for the scrub and its repairs, then print the status."),
                json,
            ]),
        Verb(
            name: "status", summary: "Show the progress of scrubs and repairs.",
            options: ClientOptions.specs + [json]),
        Verb(
            name: "accept-loss", summary: "Discard damaged records that no replica can supply.",
            options: ClientOptions.specs + [
                .value(
                    "--loss", label: "name1,name2", help: "The losses, as the status names them."),
                .value(
                    "--timeout-ms", label: "ms", help: "How long to wait for the brokers.",
                    default: "300000"),
            ]),
    ]

    private static let json = OptionSpec.flag("--json", help: "Print the status as JSON.")
    private static let requestKey = ConfigKey.martletScrubRequest.name
    private static let lossKey = ConfigKey.martletRepairAcceptedLoss.name
    private static let pollMs = 250
    /// How long a broker may take to accept a request, in ms.
    private static let acceptanceMs = 60_000

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        _ = try options.required("--bootstrap-server")
        if invocation.verb == "accept-loss" { _ = try options.required("--loss") }
        let cluster = try AdminSession(options, id: name)
        defer { cluster.close() }
        var report = try ScrubReport(cluster)
        switch invocation.verb {
        case "accept-loss":
            try acceptLoss(options, report, cluster, console)
            return 0
        case "start":
            let request = try start(options.value("--topic"), report, cluster)
            if !options.has("--json") {
                console.print("Requested a scrub of \(options.value("--topic") ?? "all logs").")
                console.flush()
            }
            guard options.has("--wait") else { return 0 }
            report = try wait(for: request, cluster)
        default: break
        }
        console.write(options.has("--json") ? "\(report.json)\n" : report.text(options))
        return report.isHealthy ? 0 : 1
    }

    /// Stores a request whose ID is above that of every earlier one, and returns it.
    private static func start(
        _ topic: String?, _ report: ScrubReport, _ cluster: AdminSession
    ) throws -> String {
        if let topic, topic != "__cluster_metadata" { _ = try cluster.partitions(of: [topic]) }
        let latest = report.statuses.values.map { id(of: $0.request) }.max() ?? 0
        let request = "\(max(Clocks.wall, latest &+ 1))" + (topic.map { ":\($0)" } ?? "")
        try cluster.alterConfigs(of: ConfigResource(.broker, ""), [(requestKey, request)])
        return request
    }

    private static func id(of request: String?) -> Int64 {
        request.flatMap { Int64($0.prefix { $0 != ":" }) } ?? 0
    }

    /// Waits until every reachable broker has finished the request and its comparisons, and has
    /// only blocked repairs.
    private static func wait(for request: String, _ cluster: AdminSession) throws -> ScrubReport {
        var deadline = Deadline(milliseconds: acceptanceMs)
        var wasPending = true
        while true {
            let report = try ScrubReport(cluster)
            let others = report.statuses.filter { $0.value.request != request }
            if others.values.contains(where: { id(of: $0.request) > id(of: request) }) {
                throw Failure(
                    "A newer request has replaced this scrub.",
                    remedy: "Follow it with martlet scrub status.")
            }
            if others.isEmpty {
                let isPending = report.statuses.values.contains {
                    $0.isRequestPending || $0.isComparing == true
                }
                // The repair of the last finding appears a moment after the scrub has ended.
                if !wasPending, !isPending, report.damage.allSatisfy(\.damage.isBlocked) {
                    return report
                }
                wasPending = isPending
                deadline = Deadline(milliseconds: acceptanceMs)
            } else if deadline.hasPassed {
                let brokers = Formatting.brokers(others.keys.map(\.rawValue).sorted())
                throw Failure(
                    "The scrub has not started on \(brokers).",
                    remedy: "Run martlet doctor, and delete any per-broker value of \(requestKey).")
            }
            Clocks.pause(milliseconds: pollMs)
        }
    }

    /// Permits the losses on the brokers that report them, and withdraws the permission afterwards,
    /// so that it cannot apply to later damage.
    private static func acceptLoss(
        _ options: ParsedOptions, _ report: ScrubReport, _ cluster: AdminSession, _ console: Console
    ) throws {
        let names = options.values("--loss").flatMap {
            $0.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        }
        let timeoutMs: Int32 = try options.integer("--timeout-ms") ?? 0
        if let unknown = names.first(where: { report.segments(with: [$0]).isEmpty }) {
            throw Failure(
                "No broker reports the loss '\(unknown)'.",
                remedy: "Copy the name from the output of martlet scrub status.")
        }
        let segments = report.segments(with: names)
        let brokers = Set(segments.map(\.broker)).sorted()
        func permit(_ value: String?) throws {
            try cluster.alterConfigs(brokers.map { (.broker($0), [(lossKey, value)]) })
        }
        Interruption.watch()
        let waiting = Result {
            try permit(Set(names).sorted().joined(separator: ","))
            return try wait(for: segments, cluster, timeoutMs: Int(timeoutMs))
        }
        try permit(nil)
        let remaining = try waiting.get().map(\.rawValue)
        guard remaining.isEmpty else {
            throw Failure(
                "The loss has not been applied on \(Formatting.brokers(remaining)).",
                remedy: "Check martlet scrub status, then repeat the command with all losses of "
                    + "the segment.")
        }
        let done = Formatting.brokers(brokers.map(\.rawValue))
        console.print("Accepted the loss on \(done). martlet set-aside lists the damaged files.")
    }

    /// Returns the brokers on which one of the segments may still be damaged when the time is up.
    private static func wait(
        for segments: [ScrubReport.Segment], _ cluster: AdminSession, timeoutMs: Int
    ) throws -> [BrokerID] {
        let deadline = Deadline(milliseconds: timeoutMs)
        while true {
            let report = try ScrubReport(cluster)
            let remaining = Set(segments.filter(report.mayInclude).map(\.broker)).sorted()
            if remaining.isEmpty || deadline.hasPassed || Interruption.isRequested {
                return remaining
            }
            Clocks.pause(milliseconds: pollMs)
        }
    }
}
