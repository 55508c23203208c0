import KafkaText
import MartletClient
import Synchronization
import ToolSupport

/// `martlet verifiable-share-consumer`, `kafka-verifiable-share-consumer.sh`.
enum VerifiableShareConsumerTool: Tool {
    static let name = "verifiable-share-consumer"
    static let kafkaNames = ["kafka-verifiable-share-consumer"]
    static let summary = "Consume in a share group, and print records and acknowledgements as JSON."
    static let options: [OptionSpec] = [
        .bootstrapServer, .value("--topic", label: "topic", help: "The topic to consume."),
        .value("--group-id", label: "id", help: "The share group."),
        .value(
            "--max-messages", label: "count",
            help: "The number of acknowledgements after which to exit; -1 for no limit.",
            default: "-1"),
        .flag("--verbose", help: "Print each record."),
        .value(
            "--acknowledgement-mode", label: "auto|sync|async",
            help: "With sync, the tool waits for the acknowledgements before it polls again.",
            default: "auto"),
        .value(
            "--ack-pattern", label: "type1,type2",
            help: "A cycle of accept, release, reject and renew, which is indexed by the offset. "
                + "A renewed record then gets the next type. Requires the mode sync or async."),
        .value(
            "--offset-reset-strategy", label: "earliest|latest",
            help: "Sets the group config share.auto.offset.reset first."),
        .commandConfig,
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let topic = try options.required("--topic")
        let group = try options.required("--group-id")
        let limit: Int = try options.integer("--max-messages") ?? -1
        let mode = try options.required("--acknowledgement-mode").lowercased()
        guard ["auto", "sync", "async"].contains(mode) else {
            throw Failure.usage(
                "--acknowledgement-mode must be auto, sync or async, not '\(mode)'.")
        }
        let pattern = try pattern(options, mode: mode)
        var properties = try ConsoleProducerTool.merged(options, ["--command-config"], [])
        properties["bootstrap.servers"] = try options.required("--bootstrap-server")
        properties["group.id"] = group
        let events = EventPrinter(console)
        Interruption.watch()
        events.print("startup_complete")
        defer { events.print("shutdown_complete") }
        if let reset = options.value("--offset-reset-strategy")?.lowercased(), !reset.isEmpty {
            let cluster = try AdminSession(options, id: name)
            defer { cluster.close() }
            let change = [
                ConfigResource.group(group): ["share.auto.offset.reset": ConfigChange.set(reset)]
            ]
            _ = try cluster.call { try await $0.alterConfigs(change) }
                .unwrapped { "Group '\($0.name)'" }
            events.print("offset_reset_strategy_set", [("offsetResetStrategy", .string(reset))])
        }
        let member = VerifiableShareMember(
            try ShareConsumer(toolProperties: properties, topic: topic, clientID: name), events,
            pattern: pattern, printsRecords: options.has("--verbose"))
        try member.consume(count: limit < 0 ? .max : limit, waits: mode == "sync")
        return 0
    }

    private static func pattern(
        _ options: ParsedOptions, mode: String
    ) throws(Failure) -> [DeliveryOutcome] {
        guard let text = options.value("--ack-pattern"), !text.isEmpty else { return [] }
        var pattern: [DeliveryOutcome] = []
        for part in text.listParts() {
            let name = String(part).trimmed.lowercased()
            guard let outcome = DeliveryOutcome.allCases.first(where: { "\($0)" == name }) else {
                throw .usage(
                    "--ack-pattern must list accept, release, reject or renew, not '\(part)'.")
            }
            pattern.append(outcome)
        }
        guard mode != "auto" else {
            throw .usage("--ack-pattern requires --acknowledgement-mode sync or async.")
        }
        guard pattern.contains(where: { $0 != .renew }) else {
            throw .usage("--ack-pattern must contain a type other than renew.")
        }
        return pattern
    }
}

/// The group member of `verifiable-share-consumer`.
private final class VerifiableShareMember: Sendable {
    /// A delivery, and the position in the pattern of its next acknowledgement.
    private typealias Step = (delivery: ShareDelivery, index: Int)

    private let consumer: ShareConsumer
    private let events: EventPrinter
    /// The cycle of acknowledge types; empty to accept all records.
    private let pattern: [DeliveryOutcome]
    private let printsRecords: Bool
    /// The results that have not been printed.
    private let results = Mutex<[AcknowledgementResult]>([])

    init(
        _ consumer: ShareConsumer, _ events: EventPrinter, pattern: [DeliveryOutcome],
        printsRecords: Bool
    ) {
        self.consumer = consumer
        self.events = events
        self.pattern = pattern
        self.printsRecords = printsRecords
        consumer.onAcknowledgement { [weak self] result in
            self?.results.withLock { $0.append(result) }
        }
    }

    /// Consumes until `count` acknowledgements have succeeded or the process is interrupted, and
    /// closes the consumer.
    ///
    /// - Parameter waits: whether to wait for the results after each poll.
    func consume(count: Int, waits: Bool) throws {
        // Failed acknowledgements are printed as events, so the errors of `flush` and `close` are
        // redundant.
        defer {
            try? blocking { try await self.consumer.close() }
            _ = printResults()
        }
        var sent = 0
        var succeeded = 0
        var renewed: [Step] = []
        while succeeded < count, !Interruption.isRequested {
            // Java's consumer returns renewed records from its next poll.
            let steps =
                renewed.isEmpty
                ? try consumer.pollBriefly().map {
                    ($0, Int($0.record.offset.rawValue % Int64(max(1, pattern.count))))
                } : renewed
            printRecords(steps.map(\.delivery.record))
            renewed = try acknowledge(steps)
            sent += steps.count
            if waits || sent >= count || !renewed.isEmpty {
                try? blocking { try await self.consumer.flush() }
            }
            succeeded += printResults()
        }
        if Interruption.isRequested { events.print("shutdown_requested") }
    }

    /// Acknowledges deliveries, and returns the next step of those that were renewed.
    private func acknowledge(_ steps: [Step]) throws -> [Step] {
        try steps.compactMap { delivery, index in
            let outcome = pattern.isEmpty ? .accept : pattern[index]
            try delivery.enqueue(outcome)
            return outcome == .renew ? (delivery, (index + 1) % pattern.count) : nil
        }
    }

    private func printRecords(_ records: [ConsumerRecord]) {
        guard !records.isEmpty else { return }
        for record in records where printsRecords {
            events.print(
                "record_data",
                [
                    ("key", VerifiableMember.json(record.key)),
                    ("value", VerifiableMember.json(record.value)),
                    ("topic", .string(record.topic)), ("partition", .integer(record.partition)),
                    ("offset", .integer(record.offset.rawValue)),
                ])
        }
        let partitions = Dictionary(grouping: records) {
            TopicPartition(topic: $0.topic, partition: $0.partition)
        }.sorted { $0.key < $1.key }.map { Self.json($0.key, $0.value.map(\.offset)) }
        events.print(
            "records_consumed",
            [("count", .integer(records.count)), ("partitions", .array(partitions))])
    }

    /// Prints the results that have arrived. Returns the number of successful acknowledgements.
    private func printResults() -> Int {
        var joined: [AcknowledgementResult] = []
        results.withLock { arrived in
            for result in arrived {
                let index = joined.firstIndex {
                    $0.partition == result.partition && $0.error == result.error
                }
                if let index { joined[index].records += result.records } else { joined += [result] }
            }
            arrived = []
        }
        for result in joined { events.print("offsets_acknowledged", fields(result)) }
        return joined.reduce(0) { $0 + ($1.error == nil ? $1.records.count : 0) }
    }

    private func fields(_ result: AcknowledgementResult) -> [(String, JSONValue)] {
        var fields: [(String, JSONValue)] = [
            ("count", .integer(result.records.count)),
            ("partitions", .array([Self.json(result.partition, result.records.map(\.offset))])),
            ("success", result.error == nil ? true : false),
        ]
        if let error = result.error { return fields + [("error", .string(error.cause))] }
        guard !pattern.isEmpty else { return fields }
        let counts = Dictionary(grouping: result.records) { "\($0.outcome)".uppercased() }
            .map { ($0.key, JSONValue.integer($0.value.count)) }.sorted { $0.0 < $1.0 }
        fields.append(("ackTypeCounts", .object(JSONObject(counts))))
        return fields
    }

    private static func json(_ partition: TopicPartition, _ offsets: [Offset]) -> JSONValue {
        let summary: [(String, JSONValue)] = [
            ("count", .integer(offsets.count)),
            ("offsets", .array(offsets.sorted().map { .integer($0.rawValue) })),
        ]
        return .object(JSONObject(VerifiableMember.fields(partition) + summary))
    }
}
