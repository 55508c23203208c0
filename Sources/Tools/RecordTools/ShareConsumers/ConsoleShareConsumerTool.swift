import KafkaText
import MartletClient
import ToolSupport

/// `martlet console-share-consumer`, `kafka-console-share-consumer.sh`.
enum ConsoleShareConsumerTool: Tool {
    static let name = "console-share-consumer"
    static let kafkaNames = ["kafka-console-share-consumer"]
    static let summary = "Print the records of a topic as a member of a share group."
    /// The options that have the same meaning in the console consumer.
    private static let common: Set = [
        "--topic", "--max-messages", "--timeout-ms", "--bootstrap-server", "--formatter-property",
        "--property", "--formatter-config", "--formatter", "--key-deserializer",
        "--value-deserializer", "--command-property", "--consumer-property", "--command-config",
        "--enable-systest-events",
    ]
    static let options: [OptionSpec] =
        ConsoleConsumerTool.options.filter { common.contains($0.name) } + [
            .value(
                "--group", label: "group",
                help: "The share group to join (default: console-share-consumer)."),
            .flag("--release", help: "Release the records instead of accepting them."),
            .flag("--reject", help: "Reject the records instead of accepting them."),
            .flag(
                "--reject-message-on-error",
                help: "Reject records that cannot be formatted, instead of exiting."),
            .value(
                "--consumer-config", label: "file", help: "Deprecated; use --command-config.",
                isHidden: true),
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let topic = try options.required("--topic")
        try options.forbid("--reject", with: ["--release"])
        for (old, new) in [
            ("--consumer-property", "--command-property"),
            ("--consumer-config", "--command-config"), ("--property", "--formatter-property"),
        ] where options.has(old) {
            try options.forbid(old, with: [new])
            console.error(
                "Option \(old) is deprecated and will be removed in a future version. "
                    + "Use \(new) instead.")
        }
        var printer = try SharePrinter(options, console)
        let consumer = try ShareConsumer(
            toolProperties: try properties(options), topic: topic, clientID: name)
        Interruption.watch()
        defer {
            console.flush()
            console.error("Processed a total of \(printer.count) messages")
            if options.has("--enable-systest-events") { console.print("shutdown_complete") }
        }
        let printed = Result { try printer.run(consumer) }
        let closed = Result { try blocking { try await consumer.close() } }
        try printed.get()
        try closed.get()
        return 0
    }

    private static func properties(_ options: ParsedOptions) throws -> [String: String] {
        var properties = try ConsoleProducerTool.merged(
            options, ["--command-config", "--consumer-config"],
            ["--command-property", "--consumer-property"])
        properties["bootstrap.servers"] = try options.required("--bootstrap-server")
        properties["group.id"] = try ConsumptionPlan.group(options, properties) ?? name
        return properties
    }
}

/// Prints deliveries and acknowledges them.
private struct SharePrinter {
    private let console: Console
    private let formatter: any RecordFormatter
    private let outcome: DeliveryOutcome
    private let rejectsOnError: Bool
    private let maxMessages: Int
    /// The idle time in milliseconds after which to stop.
    private let timeout: Int64
    private(set) var count = 0

    init(_ options: ParsedOptions, _ console: Console) throws {
        self.console = console
        formatter = try ConsumptionPlan.formatter(options)
        outcome = options.has("--reject") ? .reject : options.has("--release") ? .release : .accept
        rejectsOnError = options.has("--reject-message-on-error")
        let limit: Int = try options.integer("--max-messages", -1...Int(Int32.max)) ?? -1
        maxMessages = limit < 0 ? .max : limit
        let idle: Int64 = try options.integer("--timeout-ms") ?? -1
        timeout = idle < 0 ? .max : idle
    }

    /// Prints deliveries until a stop condition is met.
    mutating func run(_ consumer: ShareConsumer) throws {
        var lastRecord = Clocks.monotonic
        while console.isOpen, !Interruption.isRequested, count < maxMessages {
            let deliveries = try consumer.pollBriefly()
            if deliveries.isEmpty {
                if Clocks.monotonic - lastRecord >= timeout { break }
                continue
            }
            try print(deliveries.prefix(maxMessages - count))
            lastRecord = Clocks.monotonic
        }
        if !console.isOpen { console.error("Unable to write to standard out, closing consumer.") }
    }

    /// Prints deliveries, and acknowledges them only once the output has been written.
    private mutating func print(_ deliveries: ArraySlice<ShareDelivery>) throws {
        var outcomes: [DeliveryOutcome] = []
        var failure: Failure?
        for delivery in deliveries {
            var record = RecordReader.consumed(delivery.record)
            record.deliveryCount = delivery.deliveryCount
            // Kafka's tool drops the leader epoch.
            record.leaderEpoch = .none
            var line: [UInt8] = []
            count += 1
            do throws(Failure) {
                try formatter.write(record, to: &line)
                console.write(line)
                outcomes.append(outcome)
            } catch {
                guard rejectsOnError else {
                    failure = error
                    break
                }
                console.error("\(error.message). Rejecting it.")
                outcomes.append(.reject)
            }
        }
        console.flush()
        guard console.isOpen else { return }
        for (delivery, outcome) in zip(deliveries, outcomes) { try delivery.enqueue(outcome) }
        if let failure { throw failure }
    }
}
