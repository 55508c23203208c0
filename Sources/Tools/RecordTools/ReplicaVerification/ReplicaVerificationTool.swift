import MartletClient
import ToolSupport

/// `martlet replica-verification`, `kafka-replica-verification.sh`.
enum ReplicaVerificationTool: Tool {
    static let name = "replica-verification"
    static let kafkaNames = ["kafka-replica-verification"]
    static let summary = "Validate that all replicas for a set of topics have the same data."
    static let options: [OptionSpec] = [
        .value(
            "--broker-list", "--bootstrap-server", label: "host:port[,host:port]",
            help: "The brokers to connect to."),
        .value(
            "--fetch-size", label: "bytes",
            help: "The maximum number of bytes per partition in a fetch.",
            default: "1048576"),
        .value(
            "--max-wait-ms", label: "ms", help: "The maximum time that a fetch waits for records.",
            default: "1000"),
        .value(
            "--topics-include", label: "regex",
            help: "A regular expression that selects the topics to verify.", default: ".*"),
        .value(
            "--time", label: "timestamp/-1(latest)/-2(earliest)",
            help: "The starting point in each partition: a timestamp, -1 (latest) or -2 "
                + "(earliest).", default: "-1"),
        .value(
            "--report-interval-ms", label: "ms", help: "The interval between reports.",
            default: "30000"),
        .flag(
            "--once",
            help: "Exit after comparing all existing records, with code 1 if any replicas "
                + "differ (Martlet only)."),
        .commandConfig,
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let text = options.value("--topics-include") ?? ".*"
        let topics = try TopicPattern(text)
        let cluster = try AdminSession(options, of: "--broker-list", id: "replica-verification")
        defer { cluster.close() }
        let replicas = try cluster.partitions().filter { topics.matches($0.key.topic) }
            .mapValues(\.replicas)
        guard !replicas.isEmpty else {
            throw Failure(
                "No topics found.", remedy: "No topic matches --topics-include '\(text)'.")
        }
        let settings = ReplicaVerification.Settings(
            fetchBytes: try options.integer("--fetch-size", 1...Int32.max) ?? 0,
            waitMilliseconds: try options.integer("--max-wait-ms", 0...Int32.max) ?? 0)
        let verification = try ReplicaVerification(
            cluster, replicas, from: try OffsetSpec.parse(options.value("--time") ?? "-1"),
            settings, console)
        return try run(verification, options, console)
    }

    private static func run(
        _ verification: ReplicaVerification, _ options: ParsedOptions, _ console: Console
    ) throws -> Int32 {
        let format = try LocalDateFormat("yyyy-MM-dd HH:mm:ss,SSS")
        func printStatus(_ line: String) {
            console.print("\(format.text(Clocks.wall)): \(line)")
            console.flush()
        }
        let interval: Int64 = try options.integer("--report-interval-ms", 0...Int64.max) ?? 0
        var lastReport = Clocks.monotonic
        var differs = false
        printStatus("verification process is started")
        Interruption.watch()
        while !Interruption.isRequested, console.isOpen {
            let round = try verification.round()
            for (partition, difference) in round.differences {
                printStatus(text(partition, difference))
                // After an offset mismatch, later batches cannot be compared.
                if case .offsets = difference { return 1 }
                differs = true
            }
            let isEnd = options.has("--once") && round.isDone
            if isEnd || Clocks.monotonic - lastReport > interval {
                printStatus(report(round, verification.count))
                lastReport = Clocks.monotonic
            }
            if isEnd { break }
        }
        return differs ? 1 : 0
    }

    private static func report(_ round: ReplicaVerification.Round, _ count: Int) -> String {
        guard let slowest = round.slowest else { return "no records have been compared yet" }
        return "max lag is \(slowest.lag) for partition \(slowest.partition) at offset "
            + "\(slowest.offset) among \(count) partitions"
    }

    private static func text(
        _ partition: TopicPartition, _ difference: ReplicaComparison.Difference
    ) -> String {
        switch difference {
        case .offsets(let first, let one, let second, let two):
            "partition \(partition): replica \(first)'s offset \(one) doesn't match replica "
                + "\(second)'s offset \(two)"
        case .checksums(let offset, let first, let one, let second, let two):
            "partition \(partition) has unmatched checksum at offset \(offset); replica "
                + "\(first)'s checksum \(one); replica \(second)'s checksum \(two)"
        }
    }
}
