import KafkaWire
import Rebalancing
import ToolSupport

/// `martlet rebalance`: balances replicas and leaders across brokers.
enum RebalanceTool: Tool {
    static let name = "rebalance"
    static let summary =
        "Balance replicas and leaders, fill a new broker or drain an old one (Martlet only)."
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .value(
                "--plan-file", label: "file",
                help: "The plan, in the JSON format of reassign-partitions. The plan command "
                    + "writes it, and execute, verify and cancel read it.")
        ]
    private static let goals: [OptionSpec] = [
        .value(
            "--drain", label: "id[,id]",
            help: "The brokers to move all replicas off. No other replicas move unless --fill "
                + "is given."),
        .value(
            "--fill", label: "id[,id]",
            help: "The brokers to move replicas to, until they hold their share. No other "
                + "broker receives replicas."),
        .value(
            "--exclude-brokers", label: "id[,id]",
            help: "Brokers that neither lose nor receive replicas."),
        .value(
            "--topics-include", label: "regex", help: "Move only replicas of these topics.",
            default: ".*"),
        .value("--topics-exclude", label: "regex", help: "Do not move replicas of these topics."),
        .value(
            "--tolerance", label: "percent",
            help: "The deviation from the mean load that counts as balanced.",
            default: "10"),
    ]
    static let verbs = [
        Verb(
            name: "plan", summary: "Print the proposed moves without applying them.",
            options: goals + [.json]),
        Verb(
            name: "execute",
            summary: "Execute the plan in --plan-file, or a new plan, and wait until it "
                + "completes. Run it again to resume after an interruption.",
            options: goals + [
                .flag("--dry-run", help: "Print the plan without executing it."), .json,
                .value(
                    "--throttle", label: "bytes/s",
                    help: "The replication throttle of each broker, which is removed on "
                        + "completion."),
                .value(
                    "--concurrency", label: "number",
                    help: "The maximum number of partitions to move at the same time.",
                    default: "50"),
            ]),
        Verb(
            name: "verify",
            summary: "Print the progress of the plan in --plan-file. Exits with 0 if it is "
                + "complete."),
        Verb(name: "cancel", summary: "Cancel the moves in --plan-file that are in progress."),
        Verb(
            name: "status",
            summary: "Print what the balancer (martlet.balance) is doing or would do. Exits with 1 "
                + "if it is blocked or cannot meet a goal.",
            options: [.json]),
        Verb(name: "pause", summary: "Pause the balancer, and wait until its moves are cancelled."),
        Verb(name: "resume", summary: "Resume the balancer after a pause."),
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let cluster = try AdminSession(options, id: "rebalance-tool")
        defer { cluster.close() }
        switch invocation.verb {
        case "plan": return try show(try makePlan(options, cluster), options, console)
        case "execute": return try execute(options, cluster, console)
        case "status":
            return try balancer(options, cluster, console).status(asJSON: options.has("--json"))
        case "pause":
            try balancer(options, cluster, console).pause()
            return 0
        case "resume":
            try balancer(options, cluster, console).resume()
            return 0
        case "verify":
            let plan = try read(try options.required("--plan-file"))
            return try RebalanceExecution(plan, cluster, console).verify() ? 0 : 1
        default:
            let plan = try read(try options.required("--plan-file"))
            try RebalanceExecution(plan, cluster, console).cancel()
            return 0
        }
    }

    private static func balancer(
        _ options: ParsedOptions, _ cluster: AdminSession, _ console: Console
    ) -> BalancerCommands {
        let given = ["--bootstrap-server", "--command-config"].compactMap { name in
            options.value(name).map { "\(name) \(Formatting.quoted($0))" }
        }
        return BalancerCommands(
            cluster: cluster, console: console, connection: given.joined(separator: " "))
    }

    private static func read(_ path: String) throws -> ReassignmentPlan {
        try ReassignmentPlan(json: try TextFile.read(path))
    }

    // MARK: Plan

    private static func makePlan(
        _ options: ParsedOptions, _ cluster: AdminSession
    ) throws -> RebalanceReport {
        let goals = try goals(options)
        let included = try TopicPattern(options.value("--topics-include") ?? ".*")
        let excluded = try options.value("--topics-exclude").map { text throws(Failure) in
            try TopicPattern(text)
        }
        guard try ReassignmentQueries(cluster).ongoing().isEmpty else {
            throw Failure(
                "Cannot plan a rebalance while a partition reassignment is in progress.",
                remedy: "Wait for it to complete, or cancel it; martlet reassign-partitions "
                    + "--list shows it.")
        }
        let layout = try RebalanceQueries(cluster).layout {
            included.matches($0) && excluded?.matches($0) != true
        }
        if let flaw = layout.flaw(of: goals) { throw Failure(flaw) }
        return RebalanceReport(layout: layout, plan: RebalancePlanner.plan(layout, goals))
    }

    static func goals(_ options: ParsedOptions) throws(Failure) -> RebalanceGoals {
        func brokers(_ option: String) throws(Failure) -> Set<Int32> {
            var ids: Set<Int32> = []
            for text in (options.value(option) ?? "").split(separator: ",") {
                guard let id = Int32(String(text).trimmed), id >= 0 else {
                    throw .usage("'\(text)' in \(option) is not a valid broker ID.")
                }
                ids.insert(id)
            }
            return ids
        }
        var goals = RebalanceGoals()
        goals.drained = try brokers("--drain")
        goals.filled = try brokers("--fill")
        goals.excluded = try brokers("--exclude-brokers")
        if let broker = goals.filled.intersection(goals.drained.union(goals.excluded)).min() {
            throw .usage(
                "Broker \(broker) cannot be in --fill and also in --drain or --exclude-brokers.")
        }
        let percent: Int = try options.integer("--tolerance", 0...100) ?? 10
        goals.tolerance = Double(percent) / 100
        return goals
    }

    private static func show(
        _ report: RebalanceReport, _ options: ParsedOptions, _ console: Console
    ) throws -> Int32 {
        if options.has("--json") {
            console.print(report.json.description)
        } else {
            console.write(report.text)
        }
        for problem in report.plan.problems { console.error(problem) }
        if let path = options.value("--plan-file") {
            try TextFile.write(path, reassignment(report.plan).json + "\n")
            if !options.has("--json") { console.print("Saved the plan to \(path).") }
        }
        return report.plan.problems.isEmpty ? 0 : 1
    }

    private static func reassignment(_ plan: RebalancePlan) -> ReassignmentPlan {
        ReassignmentPlan(
            Dictionary(uniqueKeysWithValues: plan.changes.map { ($0.partition, $0.to) }))
    }

    // MARK: Execute

    private static func execute(
        _ options: ParsedOptions, _ cluster: AdminSession, _ console: Console
    ) throws -> Int32 {
        var settings = RebalanceExecution.Settings()
        settings.throttle = try options.integer("--throttle", 1...Int64.max)
        settings.concurrency = try options.integer("--concurrency", 1...Int.max) ?? 50
        let file = options.value("--plan-file")
        var problems: [String] = []
        let plan: ReassignmentPlan
        if let file, TextFile.exists(file), !options.has("--dry-run") {
            try rejectGoalOptions(options)
            plan = try read(file)
        } else {
            let report = try makePlan(options, cluster)
            let code = try show(report, options, console)
            if options.has("--dry-run") { return code }
            guard !report.plan.changes.isEmpty else { return code }
            problems = report.plan.problems
            plan = reassignment(report.plan)
        }
        balancer(options, cluster, console).warnOfUndoing(drained: try goals(options).drained)
        guard try RebalanceExecution(plan, cluster, console).run(settings) else {
            let again = file.map { "the same command with --plan-file \($0)" } ?? "execute again"
            throw Failure(
                "The rebalance was interrupted. Moves that have already started will continue.",
                remedy: "To resume, run \(again).")
        }
        return problems.isEmpty ? 0 : 1
    }

    /// Rejects goal options, because the goals of an existing plan file were fixed when it was
    /// created.
    private static func rejectGoalOptions(_ options: ParsedOptions) throws(Failure) {
        if let option = options.occurrences.first(where: { one in
            goals.contains { $0.name == one.name }
        }) {
            throw .usage(
                "\(option.name) applies only to a new plan, but the file of --plan-file already "
                    + "exists. Remove the option, or use another file.")
        }
    }
}
