import ClientCore
import KafkaText
import KafkaWire
import MartletClient
import Synchronization
import ToolSupport

/// `martlet verifiable-producer`, `kafka-verifiable-producer.sh`.
enum VerifiableProducerTool: Tool {
    static let name = "verifiable-producer"
    static let kafkaNames = ["kafka-verifiable-producer"]
    static let summary = "Produce increasing integers, and print the result of each send as JSON."
    static let options: [OptionSpec] = [
        .bootstrapServer, .value("--topic", label: "topic", help: "The topic to send to."),
        .value(
            "--max-messages", label: "count",
            help: "The number of records to send; -1 to send until stopped.", default: "-1"),
        .value(
            "--throughput", label: "count",
            help: "The maximum number of records per second; -1 for no limit.", default: "-1"),
        .value("--acks", label: "0|1|-1", help: "The acknowledgments to require.", default: "-1"),
        .value(
            "--message-create-time", label: "ms",
            help: "The timestamp of the first record, in milliseconds since the epoch."),
        .value(
            "--value-prefix", label: "integer",
            help: "A prefix for each value, which is followed by a dot."),
        .value(
            "--repeating-keys", label: "count",
            help: "Give the records keys that cycle from 0 to count - 1."),
        .commandConfig,
        .value(
            "--producer.config", label: "file", help: "Deprecated; use --command-config.",
            isHidden: true),
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let load = try VerifiableLoad(invocation.options)
        let producer = try Producer(try settings(invocation.options, console))
        let events = EventPrinter(console)
        Interruption.watch()
        try blocking { try await load.send(with: producer, events) }
        return 0
    }

    private static func settings(
        _ options: ParsedOptions, _ console: Console
    ) throws -> ClientCore.ProducerSettings {
        let acks: Int = try options.integer("--acks", -1...1) ?? -1
        let defaults = [
            "bootstrap.servers": try options.required("--bootstrap-server"), "acks": "\(acks)",
            "retries": "0",
        ]
        // As in Kafka's tool, the file overrides the options.
        let file = try options.clientConfigs(deprecated: "--producer.config", console)
        var settings = ClientCore.ProducerSettings(network: .init(bootstrap: []))
        try settings.apply(defaults.merging(file) { $1 })
        return settings
    }
}

/// The records that `verifiable-producer` sends.
private struct VerifiableLoad: Sendable {
    private final class Counter: Sendable {
        let value = Atomic(0)
    }

    private let topic: String
    private let count: Int
    /// Records per second; negative for no limit.
    private let throughput: Int
    private let prefix: String
    private let keyCount: Int
    private let createTime: Int64?

    init(_ options: ParsedOptions) throws(Failure) {
        topic = try options.required("--topic")
        let limit: Int = try options.integer("--max-messages") ?? -1
        count = limit < 0 ? .max : limit
        throughput = try options.integer("--throughput") ?? -1
        let number: Int32? = try options.integer("--value-prefix")
        prefix = number.map { "\($0)." } ?? ""
        keyCount = try options.integer("--repeating-keys", 1...Int(Int32.max)) ?? 0
        let time: Int64? = try options.integer("--message-create-time", -1...Int64.max / 2)
        createTime = time == -1 ? nil : time
    }

    /// Sends the records until all are sent or the process is interrupted, and closes the producer.
    func send(with producer: Producer, _ events: EventPrinter) async throws {
        let begin = Clocks.monotonic
        let acknowledged = Counter()
        var sent = 0
        events.print("startup_complete")
        while sent < count, !Interruption.isRequested {
            let elapsed = Clocks.monotonic - begin
            if throughput >= 0, Double(sent) * 1000 > Double(elapsed) * Double(throughput) {
                try await Task.sleep(for: .milliseconds(1))
                continue
            }
            let key = keyCount > 0 ? "\(sent % keyCount)" : nil
            let value = "\(prefix)\(sent)"
            var record = ProducerRecord(topic: topic, key: key, value: value)
            record.timestamp = createTime.map { $0 + (sent == 0 ? 0 : elapsed) }
            let report: @Sendable (Result<RecordMetadata, ClientError>) -> Void = { result in
                if case .success = result { acknowledged.value.add(1, ordering: .relaxed) }
                print(result, key: key, value: value, events)
            }
            sent += 1
            do throws(ClientError) { try await producer.enqueue(record, whenDone: report) } catch {
                report(.failure(error))
            }
        }
        try await producer.close()
        events.print("shutdown_complete")
        let total = acknowledged.value.load(ordering: .relaxed)
        let rate = 1000 * Double(total) / Double(max(1, Clocks.monotonic - begin))
        events.print(
            "tool_data",
            [
                ("sent", .integer(sent)), ("acked", .integer(total)),
                ("target_throughput", .integer(throughput)), ("avg_throughput", .double(rate)),
            ])
    }

    private func print(
        _ result: Result<RecordMetadata, ClientError>, key: String?, value: String,
        _ events: EventPrinter
    ) {
        let record: [(String, JSONValue)] = [
            ("key", .stringOrNull(key)), ("value", .string(value)),
        ]
        let destination: [(String, JSONValue)] = [("topic", .string(topic))]
        switch result {
        case .success(let metadata):
            let offset = JSONValue.integer(metadata.offset?.rawValue ?? -1)
            let partition = JSONValue.integer(metadata.partition)
            let position = [("offset", offset)] + destination + [("partition", partition)]
            events.print("producer_send_success", record + position)
        case .failure(let error):
            let cause: [(String, JSONValue)] = [
                ("exception", .string("class \(error.javaException)")),
                ("message", .string(error.cause)),
            ]
            events.print("producer_send_error", destination + record + cause)
        }
    }
}
