import ClientCore
import KafkaWire
import MartletClient
import ToolSupport

/// `martlet producer-perf-test`, `kafka-producer-perf-test.sh`.
enum ProducerPerformanceTool: Tool {
    static let name = "producer-perf-test"
    static let kafkaNames = ["kafka-producer-perf-test"]
    static let summary = "Measure producer throughput and latency."
    static let options: [OptionSpec] = [
        .bootstrapServer, .value("--topic", label: "topic", help: "The topic to send to."),
        .value("--num-records", label: "count", help: "The number of records to send."),
        .value(
            "--record-size", label: "bytes",
            help: "The size of each value, which consists of random letters."),
        .value(
            "--payload-file", label: "file",
            help: "A file of payloads, one of which is chosen at random for each record."),
        .value(
            "--payload-delimiter", label: "regex",
            help: "A regular expression that separates the payloads in --payload-file.",
            default: "\\n"),
        .flag("--payload-monotonic", help: "Send consecutive integers as values, starting at 0."),
        .value(
            "--throughput", label: "count",
            help: "The maximum number of records per second; -1 for no limit."),
        .value(
            "--command-property", label: "prop", help: "A producer config. May be repeated.",
            isRepeatable: true),
        .value(
            "--producer-props", label: "prop", help: "Deprecated; use --command-property.",
            isRepeatable: true, isHidden: true),
        .commandConfig,
        .value(
            "--producer.config", label: "file", help: "Deprecated; use --command-config.",
            isHidden: true),
        .value(
            "--reporting-interval", label: "ms", help: "The interval between progress reports.",
            default: "5000"),
        .value(
            "--random-seed", label: "seed", help: "The seed for random payloads and keys.",
            default: "0"),
        .value(
            "--key-distribution", label: "none|range|random",
            help: "How keys are chosen: none (null keys), range (cycling through the key range) "
                + "or random.", default: "none"),
        .value("--record-key-range", label: "count", help: "The number of distinct keys."),
        .value(
            "--warmup-records", label: "count",
            help: "The number of initial records to exclude from the steady-state summary.",
            default: "0"),
        .value(
            "--transactional-id", label: "id",
            help: "Send records in transactions with this transactional ID."),
        .value(
            "--transaction-duration-ms", label: "ms",
            help: "Commit each transaction after this long (default with --transactional-id: "
                + "3000). Without --transactional-id, an ID is generated."),
        .flag("--print-metrics", help: "Print the client's metrics at the end."),
    ]
    static let allowsOperands = true

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let load = try PerformanceLoad(options)
        let interval: Int64 = try options.integer("--reporting-interval", 1...Int64.max) ?? 5000
        let settings = try settings(options)
        let producer = try Producer(settings)
        let prints = options.has("--print-metrics")
        // The client tracks averages only after the first call of `metrics`.
        if prints { _ = producer.metrics() }
        let topic = load.topic
        _ = try blocking { try await producer.partitionCount(of: topic) }
        if load.warmup > 0 {
            console.print(
                "Warmup first \(load.warmup) records. Steady state results will print after the "
                    + "complete test summary.")
        }
        let printer = SendableConsole(console)
        let run = PerformanceRun(
            producer, load, commitsAfter: try duration(options, settings), interval: interval,
            printer)
        let metrics = try blocking {
            try await run.send()
            return prints ? producer.metrics() : []
        }
        if prints { printer.print(MetricsTable.lines(metrics)) }
        try blocking { try await producer.close() }
        return 0
    }

    /// Returns the duration of each transaction in milliseconds, or `nil` without transactions.
    private static func duration(
        _ options: ParsedOptions, _ settings: ClientCore.ProducerSettings
    ) throws -> Int64? {
        let given: Int64? = try options.integer("--transaction-duration-ms", 1...Int64.max)
        return settings.transactionalID == nil ? nil : given ?? 3000
    }

    private static func settings(_ options: ParsedOptions) throws -> ClientCore.ProducerSettings {
        var properties = try ConsoleProducerTool.merged(
            options, ["--command-config", "--producer.config"],
            ["--command-property", "--producer-props"])
        // Kafka's --producer-props consumes all the arguments that follow it.
        properties.merge(ClientOptions.pairs(options.operands)) { $1 }
        properties["bootstrap.servers"] =
            options.value("--bootstrap-server") ?? properties["bootstrap.servers"]
        guard properties["bootstrap.servers"] != nil else {
            throw Failure.usage(
                "At least one of --bootstrap-server and bootstrap.servers is required.")
        }
        var settings = ClientCore.ProducerSettings(network: .init(bootstrap: []))
        settings.network.clientID = "perf-producer-client"
        try settings.apply(properties)
        if let id = options.value("--transactional-id") { settings.transactionalID = id }
        if settings.transactionalID == nil, options.has("--transaction-duration-ms") {
            var random = SystemRandomNumberGenerator()
            settings.transactionalID = "performance-producer-\(KafkaUUID.random(using: &random))"
        }
        return settings
    }
}
