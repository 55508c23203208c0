import KafkaWire
internal import Logging
internal import MartletClient
import MartletRegistry
import Synchronization

/// Writes changes one at a time.
///
/// Several registries may share a cluster. They use the same transactional ID, so only one can
/// write at a time. To write, a registry (1) initializes that ID, which ends the transactions of
/// earlier writers and fences them; (2) writes a NOOP and reads the topic up to it; (3) decides the
/// request and writes the result in a transaction. If another writer had committed between step 2
/// and the end of step 3, this transaction would be fenced. The decision therefore still holds, and
/// no ID is assigned twice. A fenced registry restarts at step 1.
///
/// A failover replaces the topic's history without fencing anyone. So step 2 also reserves the IDs
/// that the other cluster may have issued, and a change of the topic's origin leads back to step 1.
final class RegistryWriter: Sendable {
    private struct Job: Sendable {
        let request: RegistryRequest
        let continuation: CheckedContinuation<Result<RegistryDecision, RegistryError>, Never>
    }

    /// The clients of one initialization of the transactional ID.
    private struct Session {
        let producer: Producer
        let admin: Admin
        /// The topic's origin at step 2; nil before it.
        var origin: TopicOrigin?

        func close() async {
            // The next `initTransactions` ends a transaction that is left open.
            try? await producer.close()
            await admin.close()
        }
    }

    private let settings: RegistrySettings
    private let contents: RegistryLog
    private let log: Logger
    private let jobs: AsyncStream<Job>
    private let queue: AsyncStream<Job>.Continuation
    /// The maximum number of queued changes, each of which holds a schema in memory.
    private static let maxWaiting = 1000

    init(_ settings: RegistrySettings, _ contents: RegistryLog, _ log: Logger) {
        self.settings = settings
        self.contents = contents
        self.log = log
        (jobs, queue) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(Self.maxWaiting))
    }

    /// Queues a request, and returns once its changes have been written and read back.
    func write(_ request: RegistryRequest) async throws(RegistryError) -> RegistryDecision {
        let result = await withCheckedContinuation { continuation in
            let job = Job(request: request, continuation: continuation)
            switch queue.yield(job) {
            case .enqueued: break
            case .dropped:
                continuation.resume(
                    returning: .failure(
                        RegistryError(
                            50003, "Too many schema registry changes are queued. Try again later")))
            default: continuation.resume(returning: .failure(Self.closed))
            }
        }
        return try result.get()
    }

    private static var closed: RegistryError {
        RegistryError(50003, "The schema registry is shutting down")
    }

    /// Processes queued changes until the queue is closed or the task is cancelled.
    func run() async {
        var session: Session?
        for await job in jobs {
            job.continuation.resume(returning: await perform(job.request, &session))
        }
        await session?.close()
    }

    /// Rejects new changes and lets the queued ones finish.
    func close() { queue.finish() }

    private func perform(
        _ request: RegistryRequest, _ session: inout Session?
    ) async -> Result<RegistryDecision, RegistryError> {
        let deadline = ContinuousClock.now + settings.writeTimeout
        var attempt = 0
        while true {
            let failure: ClientError
            do throws(RegistryFailure) {
                let current = try await prepare(&session)
                return .success(try await write(request, with: current))
            } catch {
                switch error {
                case .rejected(let registryError): return .failure(registryError)
                case .failed(let error): failure = error
                }
            }
            // Discard the producer, because its transaction's outcome is unknown. The next
            // producer's `initTransactions` completes or aborts that transaction.
            if let old = session.take() { Task { await old.close() } }
            attempt += 1
            guard Self.isTransient(failure), .now < deadline else {
                return .failure(Self.registryError(failure))
            }
            log.debug("Retrying a write to \(settings.topic): \(failure)")
            // Jitter keeps registries from fencing each other in lockstep.
            let pause = Int64.random(in: 0...Backoff(first: 20, longest: 640).delay(after: attempt))
            try? await Task.sleep(for: .milliseconds(pause))
        }
    }

    private enum RegistryFailure: Error {
        /// The request is rejected.
        case rejected(RegistryError)
        /// The write failed and may succeed on a retry.
        case failed(ClientError)
    }

    /// Returns whether a new producer may recover from the error.
    private static func isTransient(_ error: ClientError) -> Bool {
        switch error {
        case .fenced, .transactionAborted: true
        case .broker(.invalidProducerEpoch, _), .broker(.producerFenced, _),
            .broker(.invalidTxnState, _), .broker(.invalidProducerIDMapping, _):
            true
        default: error.isRetriable
        }
    }

    private static func registryError(_ error: ClientError) -> RegistryError {
        switch error {
        case .recordTooLarge, .broker(.messageTooLarge, _), .broker(.recordListTooLarge, _):
            RegistryError(42209, "The schema is too large for the registry's topic: \(error)")
        case .broker(.topicAuthorizationFailed, _), .broker(.transactionalIDAuthorizationFailed, _):
            RegistryError(40301, "Not authorized to change schemas: \(error)")
        case .broker(.policyViolation, _):
            RegistryError(42205, "The schema registry is read-only: \(error)")
        case .timedOut:
            RegistryError(
                50002, "The write to the registry's topic timed out and may still succeed: \(error)"
            )
        default: RegistryError(50001, "The write to the registry's topic failed: \(error)")
        }
    }

    // MARK: Write steps

    /// Returns a session that has completed step 2. After an error, the caller closes `session`.
    private func prepare(_ session: inout Session?) async throws(RegistryFailure) -> Session {
        do throws(ClientError) {
            if let session {
                try await checkOrigin(session)
                return session
            }
            var new = try open()
            session = new
            try await new.producer.initTransactions()
            try await append([.noop], with: new)
            let origin = try await new.admin.origin(of: settings.topic)
            guard !origin.isReadOnly else { throw originChanged }
            new.origin = origin
            session = new
            if let takeover = origin.takeover { try await reserveIDs(after: takeover, with: new) }
            return new
        } catch { throw .failed(error) }
    }

    private func open() throws(ClientError) -> Session {
        let network = settings.network.ignoringCancellation
        var writing = ProducerSettings(network: network)
        writing.transactionalID = settings.transactionalID
        writing.linger = .zero
        // `max.message.bytes` applies after compression, so schemas above 1 MiB fit the topic too.
        writing.compression = .gzip
        writing.maxRequestSize = RegistryResponder.bodyLimit
        writing.maxBlock = settings.writeTimeout
        writing.deliveryTimeout = max(settings.writeTimeout, settings.network.requestTimeout)
        var administering = AdminSettings(network: network)
        administering.apiTimeout = writing.deliveryTimeout
        return Session(
            producer: try Producer(writing, logger: log),
            admin: try Admin(administering, logger: log))
    }

    private func reserveIDs(
        after takeover: TopicTakeover, with session: Session
    ) async throws(ClientError) {
        let records = contents.state.reservations(after: takeover)
        guard !records.isEmpty else { return }
        try await append(records, with: session)
        log.info("Skipped the schema IDs that the former source of \(settings.topic) may have used")
    }

    private var originChanged: ClientError {
        .fenced("a link has changed the state of \(settings.topic)")
    }

    private func checkOrigin(_ session: Session) async throws(ClientError) {
        guard let origin = session.origin else { return }
        if try await session.admin.origin(of: settings.topic) != origin { throw originChanged }
    }

    private func write(
        _ request: RegistryRequest, with session: Session
    ) async throws(RegistryFailure) -> RegistryDecision {
        let decision: RegistryDecision
        do throws(RegistryError) { decision = try contents.decide(request) } catch {
            throw .rejected(error)
        }
        if decision.records.isEmpty { return decision }
        do throws(ClientError) { try await append(decision.records, with: session) } catch {
            throw .failed(error)
        }
        return decision
    }

    /// Commits records in one transaction, and waits until they have been read back.
    private func append(
        _ records: [RegistryRecord], with session: Session
    ) async throws(ClientError) {
        let position = contents.position
        let transaction = try await session.producer.beginTransaction()
        var last: Offset?
        for (index, record) in records.enumerated() {
            let record = ProducerRecord(
                topic: settings.topic, partition: 0, key: record.key, value: record.value)
            if index < records.count - 1 {
                try await transaction.enqueue(record)
            } else {
                last = try await transaction.send(record).offset
            }
        }
        // The reader has yet to find that the topic was truncated, so its state is wrong.
        if let last, last.rawValue < position { throw originChanged }
        // The producer retries while a failover is in progress, so one may have completed.
        try await checkOrigin(session)
        try await session.producer.commitTransaction()
        guard await contents.wait(for: last, timeout: settings.writeTimeout) else {
            throw .timedOut("reading the change back from \(settings.topic)")
        }
    }
}
