import ToolSupport

/// `martlet console-consumer`, `kafka-console-consumer.sh`.
enum ConsoleConsumerTool: Tool {
    static let name = "console-consumer"
    static let kafkaNames = ["kafka-console-consumer"]
    static let summary = "Print the records of topics to standard output."
    private static let formatterHelp =
        "A formatter property: print.timestamp, print.key, print.offset, print.epoch, "
        + "print.partition, print.delivery, print.headers, print.value, key.separator, "
        + "line.separator, "
        + "headers.separator, null.literal, key.deserializer, value.deserializer or "
        + "headers.deserializer (one of Kafka's built-in classes, such as "
        + "LongDeserializer). May be repeated."
    static let options: [OptionSpec] = [
        .value("--topic", label: "topic", help: "The topic to consume."),
        .value(
            "--include", label: "regex",
            help: "A regular expression that selects the topics to consume."),
        .value(
            "--partition", label: "number",
            help: "Consume only this partition, from its end unless --offset is given."),
        .value(
            "--offset", label: "offset",
            help: "The offset to start from: a number, earliest or latest (default: latest)."),
        .flag(
            "--from-beginning",
            help: "Start from the earliest offset of each partition that has no committed "
                + "offset."),
        .value("--max-messages", label: "count", help: "Exit after this many records."),
        .value("--timeout-ms", label: "ms", help: "Exit if no record arrives for this long."),
        .flag(
            "--skip-message-on-error",
            help: "Skip records that cannot be formatted, instead of exiting."),
        .bootstrapServer,
        .value(
            "--isolation-level", label: "level",
            help: "With read_committed, records of open and aborted transactions are not "
                + "returned.", default: "read_uncommitted"),
        .value("--formatter-property", label: "prop", help: formatterHelp, isRepeatable: true),
        .value(
            "--property", label: "prop", help: "Deprecated; use --formatter-property.",
            isRepeatable: true, isHidden: true),
        .value(
            "--formatter-config", label: "file",
            help: "A properties file with formatter properties."),
        .value(
            "--formatter", label: "class",
            help: "One of Kafka's built-in formatters: DefaultMessageFormatter, "
                + "NoOpMessageFormatter or, for internal topics, OffsetsMessageFormatter, "
                + "GroupMetadataMessageFormatter, TransactionLogMessageFormatter or "
                + "ShareGroupMessageFormatter."),
        .value(
            "--key-deserializer", label: "class",
            help: "Sets the formatter property key.deserializer.", isHidden: true),
        .value(
            "--value-deserializer", label: "class",
            help: "Sets the formatter property value.deserializer.", isHidden: true),
        .value(
            "--command-property", label: "prop", help: "A consumer config. May be repeated.",
            isRepeatable: true),
        .value(
            "--consumer-property", label: "prop", help: "Deprecated; use --command-property.",
            isRepeatable: true, isHidden: true),
        .commandConfig,
        .value(
            "--consumer.config", label: "file", help: "Deprecated; use --command-config.",
            isHidden: true),
        .value(
            "--group", label: "group",
            help: "The consumer group to join. Without it, no offsets are committed."),
        .flag(
            "--enable-systest-events",
            help: "Print the lifecycle events that Kafka's system tests expect.", isHidden: true),
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let plan = try ConsumptionPlan(options)
        for (old, new) in [
            ("--consumer-property", "--command-property"),
            ("--consumer.config", "--command-config"), ("--property", "--formatter-property"),
        ] where options.has(old) {
            console.error(
                "Option \(old) is deprecated and will be removed in a future version. "
                    + "Use \(new) instead.")
        }
        let reader = try reader(plan, options)
        do {
            try printRecords(
                plan, console, isTest: options.has("--enable-systest-events"), reader.poll)
        } catch {
            try reader.close()
            throw error
        }
        try reader.close()
        return 0
    }

    private static func reader(
        _ plan: ConsumptionPlan, _ options: ParsedOptions
    ) throws -> RecordReader {
        let servers = try options.required("--bootstrap-server")
        let properties = plan.consumerProperties(servers)
        if plan.group != nil {
            return try RecordReader(
                options.value("--topic").map { .name($0) }
                    ?? .pattern(try options.required("--include")), properties)
        }
        return try RecordReader(
            topics: try topics(options, servers, plan.properties), only: plan.partition,
            from: plan.start, properties)
    }

    /// Prints the records from `poll` until a stop condition is met.
    private static func printRecords(
        _ plan: ConsumptionPlan, _ console: Console, isTest: Bool,
        _ poll: ((ConsumedRecord) throws -> Bool) throws -> Void
    ) throws {
        Interruption.watch()
        var count = 0
        defer {
            console.flush()
            console.error("Processed a total of \(count) messages")
            if isTest { console.print("shutdown_complete") }
        }
        var lastRecord = Clocks.monotonic
        var line: [UInt8] = []
        while console.isOpen, !Interruption.isRequested, plan.wantsMore(after: count) {
            try poll { record in
                line.removeAll(keepingCapacity: true)
                count += 1
                do throws(Failure) { try plan.formatter.write(record, to: &line) } catch {
                    guard plan.skipsBadRecords else { throw error }
                    console.error("\(error.message). Skipping it.")
                }
                console.write(line)
                lastRecord = Clocks.monotonic
                return console.isOpen && plan.wantsMore(after: count)
            }
            console.flush()
            if let timeout = plan.timeout, Clocks.monotonic - lastRecord >= timeout { break }
        }
        if !console.isOpen {
            console.error("Unable to write to standard out, closing consumer.")
        }
    }

    private static func topics(
        _ options: ParsedOptions, _ servers: String, _ properties: [String: String]
    ) throws -> [String] {
        if let topic = options.value("--topic") { return [topic] }
        let text = try options.required("--include")
        let pattern = try TopicPattern(text)
        let cluster = try AdminSession(servers: servers, properties, id: "console-consumer")
        defer { cluster.close() }
        let names = try cluster.call { try await $0.listTopics(includingInternal: true) }
        let includesInternal =
            properties["exclude.internal.topics"]?.trimmed.lowercased() == "false"
        let found = names.map(\.name).filter {
            pattern.matches($0) && (includesInternal || !InternalTopics.names.contains($0))
        }
        guard !found.isEmpty else { throw Failure("No topic matches --include '\(text)'.") }
        return found
    }
}
