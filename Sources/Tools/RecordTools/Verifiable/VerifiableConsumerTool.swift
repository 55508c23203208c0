import ClientCore
import MartletClient
import ToolSupport

/// `martlet verifiable-consumer`, `kafka-verifiable-consumer.sh`.
enum VerifiableConsumerTool: Tool {
    static let name = "verifiable-consumer"
    static let kafkaNames = ["kafka-verifiable-consumer"]
    static let summary = "Consume in a group, and print rebalances, records and commits as JSON."
    static let options: [OptionSpec] = [
        .bootstrapServer, .value("--topic", label: "topic", help: "The topic to consume."),
        .value("--group-id", label: "id", help: "The consumer group."),
        .value("--group-instance-id", label: "id", help: "The ID of a static member."),
        .value(
            "--group-protocol", label: "classic|consumer", help: "The group protocol.",
            default: "classic"),
        .value(
            "--group-remote-assignor", label: "name",
            help: "The server-side assignor, with the consumer protocol."),
        .value(
            "--assignment-strategy", label: "class",
            help: "The client-side assignor, with the classic protocol.",
            default: "org.apache.kafka.clients.consumer.RangeAssignor"),
        .value(
            "--max-messages", label: "count",
            help: "The number of records to consume; -1 to consume until stopped.", default: "-1"),
        .value(
            "--session-timeout", label: "ms",
            help: "The session timeout, with the classic protocol."),
        .flag("--verbose", help: "Print each record."),
        .flag("--enable-autocommit", help: "Commit periodically instead of after each batch."),
        .value(
            "--close-timeout", label: "ms", help: "The maximum time to wait for a clean shutdown.",
            default: "30000"),
        .value(
            "--reset-policy", label: "earliest|latest|none",
            help: "Where to start in partitions without a committed offset.", default: "earliest"),
        .commandConfig,
        .value(
            "--consumer.config", label: "file", help: "Deprecated; use --command-config.",
            isHidden: true),
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let topic = try options.required("--topic")
        let limit: Int = try options.integer("--max-messages") ?? -1
        let timeout: Int = try options.integer("--close-timeout", 0...Int(Int32.max)) ?? 0
        let member = VerifiableMember(
            try Consumer(try settings(options, console)), EventPrinter(console),
            printsRecords: options.has("--verbose"), commits: !options.has("--enable-autocommit"))
        Interruption.watch()
        defer { member.close(timeout: timeout) }
        try member.consume(topic, count: limit < 0 ? .max : limit)
        return 0
    }

    private static func settings(
        _ options: ParsedOptions, _ console: Console
    ) throws -> ConsumerSettings {
        var properties = try options.clientConfigs(deprecated: "--consumer.config", console)
        properties["bootstrap.servers"] = try options.required("--bootstrap-server")
        properties["group.id"] = try options.required("--group-id")
        properties["enable.auto.commit"] = "\(options.has("--enable-autocommit"))"
        let isClassic = options.value("--group-protocol")?.lowercased() == "classic"
        let assignor =
            isClassic
            ? ("--assignment-strategy", "partition.assignment.strategy")
            : ("--group-remote-assignor", "group.remote.assignor")
        let keys = [
            assignor, ("--group-protocol", "group.protocol"),
            ("--session-timeout", "session.timeout.ms"),
            ("--group-instance-id", "group.instance.id"), ("--reset-policy", "auto.offset.reset"),
        ]
        for (option, key) in keys { properties[key] = options.value(option) ?? properties[key] }
        var settings = ConsumerSettings(network: .init(bootstrap: []))
        try settings.apply(properties)
        return settings
    }
}
