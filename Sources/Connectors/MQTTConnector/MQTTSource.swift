import MartletClient
import MartletConnect
import MessagingWire
import Synchronization

/// Subscribes to MQTT topics. With QoS 1 and 2, messages are acknowledged once their records are in
/// Kafka.
struct MQTTSource: SourceConnector {
    static let className = "io.confluent.connect.mqtt.MqttSourceConnector"
    private static let idHeader = "mqtt.message.id"
    /// The maximum number of messages per batch.
    private static let batchLimit = 1000

    private let settings: MQTTSettings
    private let task: TaskContext
    private let clientID: String
    private let session = SessionBox()

    private final class SessionBox: Sendable {
        let current = Mutex<MQTTSession?>(nil)
    }

    static func check(_ settings: MQTTSettings) -> [(key: String, error: String)] {
        settings.check()
    }

    /// Divides the topics among the tasks. Every task gets the shared subscriptions, because the
    /// server distributes their messages.
    static func tasks(_ settings: MQTTSettings, atMost count: Int) -> [[String: String]] {
        let shared = settings.topics.filter(TopicFilter.isShared)
        let others = settings.topics.filter { !TopicFilter.isShared($0) }
        let tasks = shared.isEmpty ? min(count, others.count) : count
        return (0..<max(tasks, 1)).map { task in
            let own = others.indices.filter { $0 % tasks == task }.map { others[$0] }
            return ["mqtt.topics": (shared + own).joined(separator: ",")]
        }
    }

    init(_ settings: MQTTSettings, _ task: TaskContext) throws {
        // A config from the config topic has not been validated by this version.
        if let fault = settings.check().first { throw RunFailure(fault.error) }
        self.settings = settings
        self.task = task
        clientID = Self.clientID(task.id, isCleanSession: settings.isCleanSession)
        guard clientID.utf8.count <= String.mqttLimit else {
            throw RunFailure("the connector's name is too long for an MQTT client id; shorten it")
        }
    }

    /// Returns a task's MQTT client id. That of a persistent session must not change. That of a
    /// clean one is unique, and has the 23 letters and digits that every server must accept.
    static func clientID(_ task: TaskID, isCleanSession: Bool) -> String {
        guard isCleanSession else { return "\(task)" }
        return "martlet" + String(UInt64.random(in: 1 << 63 ... .max), radix: 16)
    }

    func batches(after offsets: SourceOffsets) async throws -> MQTTMessages {
        let previous = session.current.withLock { $0 }
        await previous?.close()
        let fresh: MQTTSession
        do {
            fresh = try await MQTTSession.open(
                settings, clientID: clientID, after: previous, task: task)
        } catch { throw task.access.resolve(error) }
        task.access.confirm()
        session.current.withLock { $0 = fresh }
        return MQTTMessages(session: fresh, batchLimit: Self.batchLimit) { [settings] in
            Self.record($0, for: settings.topic)
        }
    }

    /// Returns a record with the message's payload as the value and its MQTT topic as the key.
    static func record(_ message: MQTTMessage, for topic: String) -> SourceRecord {
        SourceRecord(
            ConnectRecord(
                topic: topic, key: .init(.string, .string(message.topic)),
                value: .init(.bytes, .bytes(message.payload)),
                headers: [
                    .init(idHeader, .init(.int32, .int32(Int32(message.id)))),
                    .init("mqtt.qos", .init(.int32, .int32(Int32(message.qos)))),
                    .init("mqtt.retained", .init(.boolean, .boolean(message.isRetained))),
                    .init("mqtt.duplicate", .init(.boolean, .boolean(message.isDuplicate))),
                ]),
            // The server tracks consumption, so there is no offset to store.
            sourcePartition: [:], sourceOffset: [:])
    }

    func delivered(_ record: SourceRecord, at place: RecordMetadata) { acknowledge(record) }

    func leftOut(_ record: SourceRecord) { acknowledge(record) }

    private func acknowledge(_ record: SourceRecord) {
        let header = record.record.headers.first { $0.key == Self.idHeader }
        guard let id = header?.content.value.integer, id > 0 else { return }
        session.current.withLock { $0 }?.acknowledge(UInt16(id))
    }

    func stop() async { await session.current.withLock { $0.take() }?.close() }
}

/// The messages of a subscription, as records.
struct MQTTMessages: AsyncSequence {
    let session: MQTTSession
    let batchLimit: Int
    let record: @Sendable (MQTTMessage) -> SourceRecord

    func makeAsyncIterator() -> Iterator { Iterator(messages: self) }

    struct Iterator: AsyncIteratorProtocol {
        let messages: MQTTMessages

        func next() async throws -> [SourceRecord]? {
            var batch = [messages.record(try await messages.session.next())]
            while batch.count < messages.batchLimit, let more = try messages.session.nextBuffered()
            {
                batch.append(messages.record(more))
            }
            return batch
        }
    }
}
