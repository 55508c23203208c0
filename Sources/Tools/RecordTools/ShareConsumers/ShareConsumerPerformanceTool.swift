import MartletClient
import Synchronization
import ToolSupport

/// `martlet share-consumer-perf-test`, `kafka-share-consumer-perf-test.sh`.
enum ShareConsumerPerformanceTool: Tool {
    static let name = "share-consumer-perf-test"
    static let kafkaNames = ["kafka-share-consumer-perf-test"]
    static let summary = "Measure the throughput of share consumers."
    /// The options that have the same meaning in the consumer's performance test.
    private static let common: Set = [
        "--bootstrap-server", "--topic", "--num-records", "--messages", "--command-property",
        "--command-config", "--consumer.config", "--print-metrics", "--show-detailed-stats",
        "--timeout", "--reporting-interval", "--date-format", "--hide-header",
    ]
    static let options: [OptionSpec] =
        ConsumerPerformanceTool.options.filter { common.contains($0.name) } + [
            .value(
                "--group", label: "group", help: "The share group to join.",
                default: "perf-share-consumer"),
            .value(
                "--fetch-size", label: "bytes", help: "The maximum number of bytes in a fetch.",
                default: "1048576"),
            .value(
                "--socket-buffer-size", label: "bytes",
                help: "The size of each socket's receive buffer.", default: "2097152"),
            .value("--threads", label: "count", help: "The number of consumers.", default: "1"),
            .flag("--show-consumer-stats", help: "Print the statistics of each consumer too."),
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let topic = try options.required("--topic")
        let properties = try properties(options)
        let load = try ShareLoad(options, console)
        let threads: Int = try options.integer("--threads", 1...10_000) ?? 1
        for (old, new) in [
            ("--messages", "--num-records"), ("--consumer.config", "--command-config"),
        ] where options.has(old) {
            console.print("Warning: \(old) is deprecated. Use \(new) instead.")
        }
        if !options.has("--hide-header") {
            console.print(
                "start.time, end.time, data.consumed.in.MB, MB.sec, nMsg.sec, "
                    + "data.consumed.in.nMsg, fetch.time.ms")
        }
        let base = properties["client.id"] ?? "perf-share-consumer-client"
        let ids = threads == 1 ? [base] : (1...threads).map { "\(base)-\($0)" }
        let consumers = try ids.map { id in
            try ShareConsumer(
                toolProperties: properties.merging(["client.id": id]) { $1 }, topic: topic,
                clientID: id, prefetches: true)
        }
        // The client tracks averages only after the first call of `metrics`.
        if options.has("--print-metrics") { for one in consumers { _ = one.metrics() } }
        let start = Clocks.wall
        let counts = Result { try blocking { try await load.run(consumers) } }
        let end = Clocks.wall
        let metrics = options.has("--print-metrics") ? consumers.map { $0.metrics() } : []
        let closings = consumers.map { one in Result { try blocking { try await one.close() } } }
        let shown = options.has("--show-consumer-stats") ? ids : []
        for line in load.summary(try counts.get(), of: shown, from: start, to: end) {
            console.print(line)
        }
        for line in metrics.flatMap(MetricsTable.lines) { console.print(line) }
        for closing in closings { try closing.get() }
        return 0
    }

    private static func properties(_ options: ParsedOptions) throws -> [String: String] {
        try options.forbid("--consumer.config", with: ["--command-config"])
        var properties = try ConsoleProducerTool.merged(
            options, ["--command-config", "--consumer.config"], ["--command-property"])
        properties["bootstrap.servers"] = try options.required("--bootstrap-server")
        properties["group.id"] = options.value("--group")
        properties["receive.buffer.bytes"] = options.value("--socket-buffer-size")
        properties["fetch.max.bytes"] = options.value("--fetch-size")
        properties["check.crcs"] = "false"
        return properties
    }
}

/// Consumes records with several share consumers, and formats the results as Kafka's tool does.
private final class ShareLoad: Sendable {
    struct Counts: Sendable {
        var records = 0
        var bytes = 0
    }

    private let wanted: Int
    private let timeout: Int64
    /// The milliseconds between progress reports; `nil` for none.
    private let interval: Int64?
    private let format: LocalDateFormat
    private let console: Mutex<SendableConsole>
    private let total = Atomic(0)

    init(_ options: ParsedOptions, _ console: Console) throws {
        let counted = try options.exactlyOne(of: ["--num-records", "--messages"], "The command")
        wanted = try options.integer(counted, 0...Int.max) ?? 0
        timeout = try options.integer("--timeout", 0...Int64(Int32.max)) ?? 10_000
        let every: Int64? = try options.integer("--reporting-interval", 1...Int64.max)
        interval = options.has("--show-detailed-stats") ? every : nil
        format = try LocalDateFormat(options.value("--date-format") ?? LocalDateFormat.standard)
        self.console = Mutex(SendableConsole(console))
    }

    /// Returns each consumer's counts, once they have read enough together or have timed out.
    func run(_ consumers: [ShareConsumer]) async throws -> [Counts] {
        try await withThrowingTaskGroup(of: (Int, Counts).self) { tasks in
            for (index, consumer) in consumers.enumerated() {
                tasks.addTask { (index, try await self.consume(consumer, number: index + 1)) }
            }
            var all = consumers.map { _ in Counts() }
            for try await (index, counts) in tasks { all[index] = counts }
            return all
        }
    }

    private func consume(_ consumer: ShareConsumer, number: Int) async throws -> Counts {
        var counts = Counts()
        var lastRecord = Clocks.wall
        var reported = (time: lastRecord, counts: counts)
        while total.load(ordering: .relaxed) < wanted, Clocks.wall - lastRecord <= timeout {
            let deliveries = try await consumer.poll(timeout: .milliseconds(100))
            guard !deliveries.isEmpty else { continue }
            lastRecord = Clocks.wall
            for delivery in deliveries {
                counts.bytes += (delivery.record.keySize ?? 0) + (delivery.record.valueSize ?? 0)
                try delivery.enqueue(.accept)
            }
            counts.records += deliveries.count
            total.add(deliveries.count, ordering: .relaxed)
            guard let interval, lastRecord - reported.time >= interval else { continue }
            let text = line(counts, since: reported.counts, from: reported.time, to: lastRecord)
            console.withLock { $0.print(["\(text) for share consumer \(number)"]) }
            reported = (lastRecord, counts)
        }
        return counts
    }

    /// Returns the final lines, with one for each consumer in `clientIDs`.
    func summary(
        _ counts: [Counts], of clientIDs: [String], from start: Int64, to end: Int64
    ) -> [String] {
        var lines = zip(clientIDs, counts).enumerated().map { index, one in
            "Share consumer \(index + 1) having client id \(one.0) consumption metrics- "
                + line(one.1, from: start, to: end)
        }
        let sum = counts.reduce(Counts()) {
            Counts(records: $0.records + $1.records, bytes: $0.bytes + $1.bytes)
        }
        if sum.records < wanted {
            lines.append(
                "WARNING: Exiting before consuming the expected number of records: timeout "
                    + "(\(timeout) ms) exceeded. You can use the --timeout option to increase the "
                    + "timeout.")
        }
        return lines + [line(sum, from: start, to: end)]
    }

    private func line(
        _ counts: Counts, since earlier: Counts = Counts(), from start: Int64, to end: Int64
    ) -> String {
        func megabytes(_ bytes: Int) -> Double { Double(bytes) / 1_048_576 }
        func rate(_ amount: Double) -> String {
            Decimals.text(end > start ? amount * 1000 / Double(end - start) : 0, 4)
        }
        return [
            format.text(start), format.text(end), Decimals.text(megabytes(counts.bytes), 4),
            rate(megabytes(counts.bytes - earlier.bytes)),
            rate(Double(counts.records - earlier.records)), "\(counts.records)", "\(end - start)",
        ].joined(separator: ", ")
    }
}
