import ClientCore
import KafkaRecords
import ToolSupport

/// Builds the console producer's settings. Options override properties, which override the tool's
/// defaults.
enum ConsoleProducerSettings {
    /// Options of the tool, with the property of Kafka's producer that each sets.
    private static let mergedOptions = [
        ("--timeout", "linger.ms"), ("--request-required-acks", "acks"),
        ("--request-timeout-ms", "request.timeout.ms"), ("--message-send-max-retries", "retries"),
        ("--retry-backoff-ms", "retry.backoff.ms"), ("--max-memory-bytes", "buffer.memory"),
        ("--batch-size", "batch.size"), ("--max-partition-memory-bytes", "batch.size"),
        ("--max-block-ms", "max.block.ms"),
    ]
    private static let defaults = [
        "linger.ms": "1000", "request.timeout.ms": "1500", "retries": "3",
        "retry.backoff.ms": "100", "max.block.ms": "3000", "client.id": "console-producer",
    ]

    static func settings(
        _ options: ParsedOptions, _ given: [String: String], bootstrap: String
    ) throws(Failure) -> ProducerSettings {
        guard given["transactional.id"] == nil else {
            throw Failure(
                "The console producer does not support transactions.",
                remedy: "Remove transactional.id from the producer configs.")
        }
        var properties = defaults
        // With `--sync`, no other record can join a batch, so lingering is pointless.
        if options.has("--sync") { properties["linger.ms"] = "0" }
        properties.merge(given) { $1 }
        for (option, key) in mergedOptions where options.has(option) {
            properties[key] = options.value(option)
        }
        properties["compression.type"] = try codec(options)
        properties["bootstrap.servers"] = bootstrap
        var settings = ProducerSettings(network: .init(bootstrap: []))
        do throws(ClientError) {
            try settings.apply(properties)
            // Report incompatible settings before any input is read.
            try settings.validate()
        } catch { throw Failure("\(error).") }
        return settings
    }

    /// Returns the codec. As in Kafka's tool, omitting the option selects `none` and overrides the
    /// properties.
    private static func codec(_ options: ParsedOptions) throws(Failure) -> String {
        guard options.has("--compression-codec") else { return "none" }
        let given = options.value("--compression-codec") ?? ""
        let name = given.isEmpty ? "gzip" : given
        guard CompressionType(name: name) != nil else {
            throw Failure(
                "Unknown compression codec '\(name)'.",
                remedy: "Use none, gzip, snappy, lz4 or zstd.")
        }
        return name
    }
}
