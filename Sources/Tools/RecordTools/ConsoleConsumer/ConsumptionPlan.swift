import KafkaText
import ToolSupport

/// The parsed options of the console consumer.
struct ConsumptionPlan {
    var partition: Int32?
    var start: RecordReader.Start
    /// The `auto.offset.reset` policy, which applies if there is no valid offset to consume from.
    var reset: RecordReader.Start
    /// The number of records to print; `nil` for no limit.
    var maxMessages: Int?
    /// The idle time in milliseconds after which to stop; `nil` for no timeout.
    var timeout: Int64?
    var readCommitted: Bool
    var formatter: any RecordFormatter
    /// Whether to continue after a record that cannot be printed.
    var skipsBadRecords: Bool
    /// The consumer group to join; `nil` to consume without a group.
    var group: String?
    /// Settings of the consumer from files and arguments.
    var properties: [String: String]

    /// Throws `Failure` for incompatible options.
    init(_ options: ParsedOptions) throws {
        _ = try options.exactlyOne(of: ["--topic", "--include"], "The command")
        _ = try options.required("--bootstrap-server")
        try Self.check(options)
        properties = try ConsoleProducerTool.merged(
            options, ["--command-config", "--consumer.config"],
            ["--command-property", "--consumer-property"])
        group = try Self.group(options, properties)
        partition = try options.integer("--partition", 0...Int32.max)
        reset = try Self.reset(options, properties)
        start = try Self.start(options) ?? reset
        let limit: Int? = try options.integer("--max-messages", -1...Int(Int32.max))
        maxMessages = limit == -1 ? nil : limit
        let timeout: Int64? = try options.integer("--timeout-ms")
        self.timeout = timeout.flatMap { $0 >= 0 ? $0 : nil }
        readCommitted = try Self.readCommitted(options, properties)
        formatter = try Self.formatter(options)
        skipsBadRecords = options.has("--skip-message-on-error")
    }

    /// Returns whether to consume another record after `count` records.
    func wantsMore(after count: Int) -> Bool { maxMessages.map { count < $0 } ?? true }

    private static func check(_ options: ParsedOptions) throws(Failure) {
        if options.has("--partition") {
            _ = try options.required("--topic")
            try options.forbid("--from-beginning", with: ["--offset"])
        } else if options.has("--offset") {
            throw .usage("The partition is required when offset is specified.")
        }
        try options.forbid("--command-property", with: ["--consumer-property"])
        try options.forbid("--command-config", with: ["--consumer.config"])
        try options.forbid("--formatter-property", with: ["--property"])
    }

    /// Returns the group that the options and properties agree on, if they name one.
    static func group(
        _ options: ParsedOptions, _ properties: [String: String]
    ) throws(Failure) -> String? {
        let given = UTF8Set([options.value("--group"), properties["group.id"]].compactMap { $0 })
        guard given.count <= 1 else {
            let names = given.sortedByBytes().map { "'\($0)'" }.joined(separator: ", ")
            throw .usage(
                "The group ids provided in different places (directly using '--group', via "
                    + "'--consumer-property', or via '--consumer.config') do not match. "
                    + "Detected group ids: \(names)")
        }
        guard given.isEmpty || !options.has("--partition") else {
            throw .usage("Options group and partition cannot be specified together.")
        }
        return given.first
    }

    /// Returns the consumer's properties, including those derived from options.
    func consumerProperties(_ servers: String) -> [String: String] {
        var all = properties
        all["bootstrap.servers"] = servers
        all["group.id"] = group
        all["isolation.level"] = readCommitted ? "read_committed" : "read_uncommitted"
        if reset != .asConfigured {
            all["auto.offset.reset"] = reset == .earliest ? "earliest" : "latest"
        }
        return all
    }

    private static func reset(
        _ options: ParsedOptions, _ properties: [String: String]
    ) throws(Failure) -> RecordReader.Start {
        guard let text = properties["auto.offset.reset"]?.trimmed else {
            return options.has("--from-beginning") ? .earliest : .latest
        }
        guard text == "earliest" || !options.has("--from-beginning") else {
            throw Failure(
                "Can't simultaneously specify --from-beginning and 'auto.offset.reset=\(text)', "
                    + "please remove one option")
        }
        switch text {
        case "earliest": return .earliest
        case "latest": return .latest
        // The client accepts `by_duration:…` and `none`, and rejects other values.
        default: return .asConfigured
        }
    }

    private static func start(_ options: ParsedOptions) throws(Failure) -> RecordReader.Start? {
        guard let text = options.value("--offset") else {
            return options.has("--from-beginning") ? .earliest : nil
        }
        switch text.lowercased() {
        case "earliest": return .earliest
        case "latest": return .latest
        default:
            guard let offset = Int64(text), offset >= 0 else {
                throw .usage(
                    "The provided offset value '\(text)' is incorrect. Valid values are "
                        + "'earliest', 'latest', or a non-negative long.")
            }
            return .offset(offset)
        }
    }

    private static func readCommitted(
        _ options: ParsedOptions, _ properties: [String: String]
    ) throws(Failure) -> Bool {
        let given = options.has("--isolation-level") ? options.value("--isolation-level") : nil
        let text = given ?? properties["isolation.level"] ?? "read_uncommitted"
        switch text.lowercased() {
        case "read_committed": return true
        case "read_uncommitted": return false
        default:
            throw Failure(
                "Invalid isolation level '\(text)': expected read_committed or read_uncommitted.")
        }
    }

    /// Returns the formatter that the options select.
    static func formatter(_ options: ParsedOptions) throws -> any RecordFormatter {
        let properties = try formatterProperties(options)
        guard let name = options.value("--formatter") else {
            return try MessageFormatter(properties)
        }
        let simpleName = name.split { $0 == "." || $0 == "$" }.last ?? ""
        if simpleName == "DefaultMessageFormatter" { return try MessageFormatter(properties) }
        if simpleName == "NoOpMessageFormatter" { return NoFormatter() }
        if let formatter = CoordinatorRecordFormatter(className: simpleName) { return formatter }
        throw Failure(
            "--formatter \(name) names a Java class, which this tool cannot load.",
            remedy: "Use --formatter-property to choose what is printed.")
    }

    private static func formatterProperties(
        _ options: ParsedOptions
    ) throws -> [String: String] {
        var properties = try ConsoleProducerTool.merged(
            options, ["--formatter-config"], ["--formatter-property", "--property"])
        for side in ["key", "value"] {
            if let name = options.value("--\(side)-deserializer"), !name.isEmpty {
                properties["\(side).deserializer"] = name
            }
        }
        return properties
    }
}
