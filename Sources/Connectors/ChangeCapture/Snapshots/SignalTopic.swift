import ConnectCore
import KafkaConfig
import KafkaText
import Logging
import MartletClient
import Synchronization

/// The signal channel `kafka`: partition 0 of a topic, whose records have `topic.prefix` as their
/// key and `{"type": …, "data": {…}}` as their value.
///
/// As in Debezium, the position is committed to a consumer group, so a signal that was read just
/// before a crash may be lost or repeated.
package final class SignalTopic: Sendable {
    /// The channel's settings.
    package struct Settings: Sendable {
        fileprivate let topic: String
        fileprivate let key: String
        fileprivate var consumer = ConsumerSettings(network: NetworkSettings(bootstrap: []))

        /// Reads `keys`, and records an error for each that is missing or invalid.
        init(_ values: inout PluginConfig) {
            key = values[CaptureKeys.topicPrefix]
            topic = values.nonEmpty(SignalTopic.topicKey) ?? key + "-signal"
            var properties = [
                "group.id": values[SignalTopic.groupKey],
                "auto.offset.reset": "earliest", "enable.auto.commit": "true",
            ]
            properties["bootstrap.servers"] = values.nonEmpty(SignalTopic.serversKey)
            properties.merge(values.properties.under("signal.consumer.")) { $1 }
            guard properties["bootstrap.servers"] != nil else {
                values.reject(SignalTopic.serversKey, "the signal channel kafka requires this key")
                return
            }
            do throws(ClientError) { try consumer.apply(properties) } catch {
                values.reject(SignalTopic.serversKey, "invalid signal consumer settings: \(error)")
            }
        }
    }

    private static let serversKey = TypedKey(
        optional: "signal.kafka.bootstrap.servers", .string,
        "The brokers of the cluster with the signal topic.")
    private static let topicKey = TypedKey(
        optional: "signal.kafka.topic", .string,
        "The signal topic; by default topic.prefix followed by -signal.")
    private static let groupKey = TypedKey(
        "signal.kafka.groupId", .string, default: "kafka-signal",
        "The consumer group that stores the position in the signal topic.")

    /// The config keys of the channel.
    static let keys: [PluginKey] = [
        serversKey.untyped, topicKey.untyped, groupKey.untyped,
        PluginKey(
            "signal.consumer.*", .string, default: nil, "A property of the signal topic's consumer."
        ),
        .irrelevant("signal.kafka.poll.timeout.ms", "Polls of the signal topic do not block."),
    ]

    /// The name of the channel in a task's status.
    package static let subject = "the signal topic"
    /// The time without an error that counts as a recovery. An idle topic gives no other sign.
    private static let recoveryTime = Duration.seconds(30)

    private let consumer: Consumer
    private let key: [UInt8]
    private let log: Logger
    private let report: @Sendable (String?) -> Void
    private let lastError = Mutex<ContinuousClock.Instant?>(nil)

    /// Starts consuming. The caller must call `close`.
    ///
    /// - Parameter report: receives the error while the topic is unreadable, and then nil.
    package init(
        _ settings: Settings, _ log: Logger, report: @escaping @Sendable (String?) -> Void
    ) throws {
        self.report = report
        consumer = try Consumer(settings.consumer, logger: log)
        key = Array(settings.key.utf8)
        self.log = log
        try consumer.assign([.init(topic: settings.topic, partition: 0)])
    }

    /// A signal for this connector.
    package typealias Arrival = (id: String, type: String, data: String?)

    /// Passes the signals that have arrived to `take`, without waiting. If it throws, the next call
    /// passes all of them again. An unreadable topic is only reported, so that it does not stop the
    /// capture of changes.
    package func poll(_ take: (Arrival) async throws -> Void) async throws {
        let batch: ConsumerBatch?
        do throws(ClientError) { batch = try await consumer.poll(timeout: .zero) } catch {
            try Task.checkCancellation()
            lastError.withLock { $0 = .now }
            return report("\(error)")
        }
        let isQuiet = lastError.withLock { $0.map { .now - $0 >= Self.recoveryTime } ?? true }
        if batch != nil || isQuiet { report(nil) }
        guard let batch, let first = batch.records.first else { return }
        do {
            for signal in signals(in: batch) { try await take(signal) }
        } catch {
            try consumer.seek(batch.partition, to: first.offset)
            throw error
        }
    }

    private func signals(in batch: ConsumerBatch) -> [Arrival] {
        batch.records.compactMap { record in
            guard record.key == key, let bytes = record.value, !bytes.isEmpty else { return nil }
            guard let signal = PlainJSON.value(bytes)?.map, let type = signal["type"]?.string else {
                log.warning(
                    "ignoring the signal at offset \(record.offset): expected JSON with a type")
                return nil
            }
            let data = signal["data"].flatMap { $0.isNull ? nil : PlainJSON.bytes($0) }
            return (
                signal["id"]?.string ?? "\(record.offset)", type,
                data.map { String(decoding: $0, as: UTF8.self) }
            )
        }
    }

    /// Commits the position and closes the consumer.
    package func close() async { await consumer.close() }
}
