import MartletClient
import MartletDoctor
import ToolSupport

/// `martlet trace`: shows the information that nodes still have about one record.
enum TraceTool: Tool {
    static let name = "trace"
    static let summary =
        "Show when a record was appended, synced, replicated and committed by groups (Martlet "
        + "only)."
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .value("--topic", label: "topic", help: "The topic."),
            .value("--partition", label: "number", help: "The partition."),
            .value("--offset", label: "offset", help: "The record's offset."),
            MetricsOption.spec, .json,
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let topic = try options.required("--topic")
        _ = try options.required("--partition")
        _ = try options.required("--offset")
        let number: Int32 = try options.integer("--partition", 0...Int32.max) ?? 0
        let offset: Int64 = try options.integer("--offset", 0...Int64.max) ?? 0
        let cluster = try AdminSession(options, id: name)
        defer { cluster.close() }
        let report = TraceReport(
            trace: try TraceQueries(
                cluster: cluster, partition: TopicPartition(topic: topic, partition: number),
                offset: offset, metrics: try MetricsOption.addresses(options)
            ).trace())
        console.write(options.has("--json") ? report.json.description + "\n" : report.text)
        return 0
    }
}
