import MartletClient
import MartletConnect
import Synchronization

/// Reads a queue or a topic. Messages are acknowledged once their records are in Kafka; the server
/// redelivers unacknowledged ones.
struct JMSSource<Server: ServerKeys>: SourceConnector {
    typealias Settings = JMSSettings<Server, SourceKeys>

    static var className: String { Server.sourceClass }

    private let settings: Settings
    private let task: TaskContext
    private let server: JMSServer
    private let unacknowledged = Unacknowledged()

    static func check(_ settings: Settings) -> [(key: String, error: String)] { settings.check() }

    /// Tasks can share a queue. A topic gets one task, because each would receive every message.
    static func tasks(_ settings: Settings, atMost count: Int) -> [[String: String]] {
        Array(repeating: [:], count: settings.work.from.destination.kind == .queue ? count : 1)
    }

    init(_ settings: Settings, _ task: TaskContext) throws {
        self.settings = settings
        self.task = task
        server = try settings.jmsServer()
    }

    func batches(after offsets: SourceOffsets) async throws -> JMSMessages {
        await unacknowledged.close()
        let work = settings.work
        let subscription = Subscription(
            destination: work.from.destination, selector: work.reading.selector,
            durableName: work.durableName, clientID: work.durableName.map { _ in "\(task.id)" },
            pendingLimit: Int(work.reading.pendingLimit))
        let reader: any JMSReader
        do { reader = try await server.read(subscription) } catch {
            throw task.access.resolve(error)
        }
        task.access.confirm()
        unacknowledged.begin(reader)
        return JMSMessages(
            reader: reader, topic: work.topic, batchSize: Int(work.reading.batchSize),
            unacknowledged: unacknowledged, access: task.access)
    }

    func delivered(_ record: SourceRecord, at place: RecordMetadata) {
        unacknowledged.acknowledge(record)
    }

    func leftOut(_ record: SourceRecord) { unacknowledged.acknowledge(record) }

    func stop() async { await unacknowledged.close() }
}

/// Tracks the received messages that have not been acknowledged yet.
final class Unacknowledged: Sendable {
    /// Messages with the same id. Senders may reuse or omit ids, which makes the records
    /// indistinguishable, so these messages are acknowledged only once all of them are in Kafka.
    private struct Pending {
        var messages: [ReceivedMessage] = []
        var delivered = 0
    }
    private struct State {
        var reader: (any JMSReader)?
        var byID: [[UInt8]: Pending] = [:]
    }
    private let state = Mutex(State())

    func begin(_ reader: any JMSReader) { state.withLock { $0 = State(reader: reader) } }

    func note(_ received: ReceivedMessage) {
        state.withLock {
            $0.byID[Array(received.message.id.utf8), default: Pending()].messages.append(received)
        }
    }

    /// Acknowledges the record's message once all records with its id are delivered.
    func acknowledge(_ record: SourceRecord) {
        guard let id = JMSMessage.id(of: record).map({ Array($0.utf8) }) else { return }
        let messages = state.withLock { state -> [ReceivedMessage] in
            guard var pending = state.byID[id] else { return [] }
            pending.delivered += 1
            let isComplete = pending.delivered == pending.messages.count
            state.byID[id] = isComplete ? nil : pending
            return isComplete ? pending.messages : []
        }
        for message in messages { message.acknowledge() }
    }

    /// Closes the reader. The server redelivers unacknowledged messages.
    func close() async {
        let reader = state.withLock { state in
            defer { state = State() }
            return state.reader
        }
        await reader?.close()
    }
}

/// The messages of a subscription, as records.
struct JMSMessages: AsyncSequence {
    let reader: any JMSReader
    let topic: String
    let batchSize: Int
    let unacknowledged: Unacknowledged
    let access: AccessHistory

    func makeAsyncIterator() -> Iterator { Iterator(messages: self) }

    struct Iterator: AsyncIteratorProtocol {
        let messages: JMSMessages

        func next() async throws -> [SourceRecord]? {
            do { return try await nextBatch() } catch { throw messages.access.resolve(error) }
        }

        private func nextBatch() async throws -> [SourceRecord] {
            var batch: [SourceRecord] = []
            var received: ReceivedMessage? = try await messages.reader.next()
            while let found = received {
                messages.unacknowledged.note(found)
                batch.append(found.message.record(for: messages.topic))
                guard batch.count < messages.batchSize else { break }
                received = try messages.reader.nextBuffered()
            }
            return batch
        }
    }
}
