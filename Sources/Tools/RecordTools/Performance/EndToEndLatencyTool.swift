import ClientCore
import KafkaText
import KafkaWire
import MartletClient
import ToolSupport

/// `martlet e2e-latency`, `kafka-e2e-latency.sh`.
enum EndToEndLatencyTool: Tool {
    static let name = "e2e-latency"
    static let kafkaNames = ["kafka-e2e-latency"]
    static let summary = "Measure the time from sending a record to consuming it, one at a time."
    static let options: [OptionSpec] = [
        .bootstrapServer,
        .value("--topic", label: "topic", help: "The topic to use. It is created if necessary."),
        .value("--num-records", label: "count", help: "The number of records to send."),
        .value("--producer-acks", label: "1|all", help: "The acknowledgments to require."),
        .value("--record-size", label: "bytes", help: "The size of each value."),
        .value("--record-key-size", label: "bytes", help: "The size of each key.", default: "0"),
        .value(
            "--num-headers", label: "count", help: "The number of headers of each record.",
            default: "0"),
        .value(
            "--record-header-key-size", label: "bytes", help: "The size of each header's key.",
            default: "0"),
        .value(
            "--record-header-size", label: "bytes",
            help: "The size of each header's value; -1 for null.", default: "0"),
        .commandConfig,
    ]
    static let allowsOperands = true
    /// The options that Kafka's tool also accepts as positional arguments, in their order.
    private static let positional = [
        "--bootstrap-server", "--topic", "--num-records", "--producer-acks", "--record-size",
        "--command-config",
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = try named(invocation.options, console)
        let servers = try options.required("--bootstrap-server")
        let load = try RoundTrips(options)
        let acks = try options.required("--producer-acks")
        guard acks == "1" || acks == "all" else {
            throw Failure.usage("--producer-acks must be 1 or all, not '\(acks)'.")
        }
        var properties: [String: String] = [:]
        if let path = options.value("--command-config") {
            properties = try ClientOptions.properties(path)
        }
        try createIfMissing(load.topic, servers, properties, console)
        properties["bootstrap.servers"] = servers
        var producing = ClientCore.ProducerSettings(network: .init(bootstrap: []))
        try producing.apply(properties.merging(["linger.ms": "0", "acks": acks]) { $1 })
        var consuming = ConsumerSettings(network: .init(bootstrap: []))
        properties["group.id"] = nil
        try consuming.apply(properties)
        let producer = try Producer(producing)
        let consumer = try Consumer(consuming)
        defer {
            blocking {
                await consumer.close()
                await producer.abandon()
            }
        }
        let printer = SendableConsole(console)
        let latencies = try blocking { try await load.measure(producer, consumer, printer) }
            .sorted()
        let average = latencies.reduce(0, +) / Double(latencies.count)
        console.print("Avg latency: \(Decimals.text(average, 4)) ms")
        let ranks = [0.5, 0.99, 0.999].map { Int(latencies[Int(Double(latencies.count) * $0)]) }
        console.print("Percentiles: 50th = \(ranks[0]), 99th = \(ranks[1]), 99.9th = \(ranks[2])")
        return 0
    }

    /// Converts positional arguments to options.
    private static func named(
        _ given: ParsedOptions, _ console: Console
    ) throws(Failure) -> ParsedOptions {
        guard !given.operands.isEmpty else { return given }
        guard given.occurrences.isEmpty, (5...6).contains(given.operands.count) else {
            throw .usage(
                "Expected either options or 5 or 6 positional arguments: bootstrap-server topic "
                    + "num-records producer-acks record-size [command-config].")
        }
        console.error("Positional arguments are deprecated. Use the named options instead.")
        return try ParsedOptions(
            zip(positional, given.operands).flatMap { [$0, $1] }, specs: options)
    }

    private static func createIfMissing(
        _ topic: String, _ servers: String, _ properties: [String: String], _ console: Console
    ) throws {
        let cluster = try AdminSession(servers: servers, properties, id: "e2e-latency-tool")
        defer { cluster.close() }
        let topics = try cluster.call { try await $0.listTopics(includingInternal: true) }
        guard !topics.contains(where: { $0.name == topic }) else { return }
        console.print(
            "Topic \"\(topic)\" does not exist. Will create topic with 1 partition(s) and "
                + "replication factor = 1")
        _ = try cluster.call {
            try await $0.createTopic(topic, partitions: 1, replicationFactor: 1)
        }
    }
}

/// The records that `e2e-latency` sends and reads back.
private struct RoundTrips: Sendable {
    /// The maximum size of a record's key, value and headers together.
    private static let maxRecordBytes = 1 << 30
    private static let timeoutSeconds = 60

    let topic: String
    private let count: Int
    private let valueSize: Int
    private let keySize: Int
    private let headerCount: Int
    private let headerKeySize: Int
    private let headerSize: Int

    init(_ options: ParsedOptions) throws(Failure) {
        func number(_ name: String, from minimum: Int = 0) throws(Failure) -> Int {
            _ = try options.required(name)
            return try options.integer(name, minimum...Self.maxRecordBytes) ?? minimum
        }
        topic = try options.required("--topic")
        count = try number("--num-records", from: 1)
        valueSize = try number("--record-size")
        keySize = try number("--record-key-size")
        headerCount = try number("--num-headers")
        headerKeySize = try number("--record-header-key-size")
        headerSize = try number("--record-header-size", from: -1)
        let size = valueSize + keySize + headerCount * (headerKeySize + max(0, headerSize) + 2)
        guard size <= Self.maxRecordBytes else {
            throw .usage("A record of \(size) bytes exceeds the limit of \(Self.maxRecordBytes).")
        }
    }

    /// Returns the latency of each record in milliseconds, and prints that of every thousandth.
    func measure(
        _ producer: Producer, _ consumer: Consumer, _ printer: SendableConsole
    ) async throws -> [Double] {
        let partitions = try await consumer.partitions(of: topic)
        let ends = try await consumer.endOffsets(partitions)
        try consumer.assign(partitions)
        for (partition, end) in ends { try consumer.seek(partition, to: end) }
        var latencies: [Double] = []
        for index in 0..<count {
            let record = record(index)
            let begin = ContinuousClock.now
            _ = try await producer.send(record)
            let batch = try await consumer.poll(timeout: .seconds(Self.timeoutSeconds))
            let latency = (ContinuousClock.now - begin) / .milliseconds(1)
            try check(batch, against: record)
            if index % 1000 == 0 { printer.print(["\(index)\t\(javaText(latency))"]) }
            latencies.append(latency)
        }
        return latencies
    }

    /// Returns a record that consists of one letter, which differs from that of its predecessor.
    private func record(_ index: Int) -> ProducerRecord {
        func bytes(_ size: Int) -> [UInt8] {
            Array(repeating: UInt8(ascii: "A") + UInt8(index % 26), count: size)
        }
        let header = RecordHeader(
            key: String(decoding: bytes(headerKeySize), as: UTF8.self),
            value: headerSize < 0 ? nil : bytes(headerSize))
        return ProducerRecord(
            topic: topic, key: bytes(keySize), value: bytes(valueSize),
            headers: Array(repeating: header, count: headerCount))
    }

    private func check(_ batch: ConsumerBatch?, against sent: ProducerRecord) throws(Failure) {
        guard let batch, let read = batch.records.first else {
            throw Failure("The record was not consumed within \(Self.timeoutSeconds) s.")
        }
        guard batch.records.count == 1, read.key == sent.key, read.value == sent.value,
            read.headers == sent.headers
        else {
            throw Failure(
                "The records from offset \(read.offset) of \(batch.partition) differ from the "
                    + "record that was sent.",
                remedy: "Use a topic to which no other producer writes.")
        }
    }
}
