import Logging
import MartletClient
import Synchronization

/// Writes to an internal topic, and reports whether that is possible. A producer that has failed
/// for good is replaced, because its cause, such as a missing ACL, may be corrected.
final class TopicWriter: Sendable {
    private struct State {
        var producer: Producer
        var isClosed = false
        /// The start of each write in progress, by its number.
        var writes: [UInt64: ContinuousClock.Instant] = [:]
        var lastWrite: UInt64 = 0
        /// The error of the last write, unless its own records caused it.
        var failure: (error: ClientError, at: ContinuousClock.Instant)?
    }

    /// How long a write may take before it is a problem. The producer retries it indefinitely.
    private static let slowWrite = Duration.seconds(10)
    /// How long a failure other than a denial is reported, if no write follows it.
    private static let failureLifetime = Duration.seconds(60)

    private let topic: String
    private let settings: ProducerSettings
    private let log: Logger
    private let state: Mutex<State>

    init(_ topic: String, _ clients: ClientConfigs, clientID: String) throws {
        var settings = ProducerSettings(network: .init(bootstrap: []).ignoringCancellation)
        try settings.apply(
            clients.shared(["client.id": clientID, "delivery.timeout.ms": "2147483647"]))
        settings.network.createsTopics = false
        let producer = try Producer(settings, logger: clients.log)
        self.topic = topic
        self.settings = settings
        log = clients.log
        state = Mutex(State(producer: producer))
    }

    /// Why the topic cannot be written, or nil if no write suggests that.
    var problem: String? {
        let (error, oldest) = state.withLock { ($0.failure?.error, $0.writes.values.min()) }
        if let error { return message(for: error) }
        guard let oldest, oldest + Self.slowWrite <= .now else { return nil }
        return "a write to the internal topic \(topic) has not been acknowledged for "
            + "\(Self.slowWrite)"
    }

    /// Forgets the last failure if its cause is gone, since no write may follow to show that.
    func recheck(_ admin: Admin) async {
        guard let failure = state.withLock({ $0.failure }) else { return }
        if failure.error.kafkaError == .topicAuthorizationFailed {
            let isDenied = await result { try await admin.isWriteDenied(to: topic) }
            guard case .success(false) = isDenied else { return }
        } else if .now < failure.at + Self.failureLifetime {
            return
        }
        state.withLock { if $0.failure?.at == failure.at { $0.failure = nil } }
    }

    /// Writes records in order, and waits until they are acknowledged.
    func send(_ records: [ProducerRecord]) async throws(ClientError) -> [RecordMetadata] {
        let number = begin()
        do throws(ClientError) {
            var places: [RecordMetadata] = []
            for record in records { places.append(try await producer().send(record)) }
            end(number, nil)
            return places
        } catch {
            end(number, error)
            throw error
        }
    }

    /// Writes records in one transaction of the group's leader.
    func write(_ records: [ProducerRecord], as leader: LeaderWriter) async throws
        -> [RecordMetadata]
    {
        let number = begin()
        do {
            let places = try await leader.write(records)
            end(number, nil)
            return places
        } catch {
            end(number, error as? ClientError)
            throw error
        }
    }

    /// Writes records in order, and returns the error of each, or nil if it was written.
    func sendEach(_ records: [ProducerRecord]) async -> [ClientError?] {
        let number = begin()
        let (outcomes, sink) = AsyncStream<(Int, ClientError?)>.makeStream()
        var blocker: ClientError?
        for (index, record) in records.enumerated() {
            do throws(ClientError) {
                // Each further record would wait for `max.block.ms` again.
                if let blocker { throw blocker }
                try await producer().enqueue(record) { outcome in
                    if case .failure(let error) = outcome {
                        sink.yield((index, error))
                    } else {
                        sink.yield((index, nil))
                    }
                }
            } catch {
                if error.mayBeCorrected { blocker = error }
                sink.yield((index, error))
            }
        }
        var errors = [ClientError?](repeating: .cancelled, count: records.count)
        for await (index, error) in outcomes.prefix(records.count) { errors[index] = error }
        end(number, errors.compactMap { $0 }.first)
        return errors
    }

    /// Writes a record without waiting for its acknowledgement. A failure is only logged.
    func post(_ record: ProducerRecord) async {
        do throws(ClientError) {
            try await producer().enqueue(record) { [self] in
                if case .failure(let error) = $0 { log.error("\(message(for: error))") }
            }
        } catch { log.error("\(message(for: error))") }
    }

    /// Fails the writes in progress. Later ones use a new producer.
    func failPendingWrites() async { await state.withLock { $0.producer }.abandon() }

    /// Closes the producer after flushing pending writes for at most `timeout`.
    func close(flushingFor timeout: Duration) async {
        let producer = state.withLock { state in
            state.isClosed = true
            return state.producer
        }
        await producer.abandon(afterFlushingFor: timeout)
    }

    private func producer() throws(ClientError) -> Producer {
        try state.withLock { state throws(ClientError) in
            guard !state.isClosed, state.producer.failure != nil else { return state.producer }
            let old = exchange(&state.producer, with: try Producer(settings, logger: log))
            Task { await old.abandon() }
            return state.producer
        }
    }

    private func begin() -> UInt64 {
        state.withLock { state in
            state.lastWrite += 1
            state.writes[state.lastWrite] = .now
            return state.lastWrite
        }
    }

    private func end(_ number: UInt64, _ error: ClientError?) {
        state.withLock { state in
            state.writes[number] = nil
            state.failure = error.flatMap { $0.mayBeCorrected ? (error: $0, at: .now) : nil }
        }
    }

    private func message(for error: ClientError) -> String {
        error.report(
            "cannot write to the internal topic \(topic)",
            error.isDenial ? "Allow Write on it" : nil)
    }
}
