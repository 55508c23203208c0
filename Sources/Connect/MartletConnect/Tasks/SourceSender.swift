import ConnectCore
import ConnectWorkerCore
import KafkaWire
import MartletClient
import Synchronization

/// A source that can stop reading the records of one topic, and continue with the others.
protocol TopicPausingSource {
    /// - Parameter topic: the topic of its records, before any transform.
    func setPaused(_ isPaused: Bool, topic: String)
}

/// Converts and sends a source's records, and applies `errors.tolerance` to those that fail.
///
/// The records of a topic that an ACL denies are held in memory and sent again, while those of the
/// other topics continue. Callers of `send` and `retryDenials` must not overlap.
final class SourceSender<Source: SourceConnector>: Sendable {
    private typealias Pending = (record: SourceRecord, ticket: SourceCommits.Ticket)
    private typealias Entry = HeldRecords<Pending>.Entry

    private let task: TaskRun
    private let source: Source
    private let producer: Producer
    private let writer: RecordWriter
    private let commits: SourceCommits
    /// Topics whose records are sent one at a time, so that a rejection identifies its record.
    private let unbatchedTopics: Set<String>
    private let lastNumber = Atomic<UInt64>(0)
    /// The approximate size of the records in flight.
    private let pendingBytes = Atomic(0)
    private let held = Mutex(HeldRecords<Pending>())
    /// Whether a record was ever held. Until then, sends need not look at `held`.
    private let hasHeld = Atomic(false)
    /// Announces that records were held or released.
    private let heldChanged = AsyncCondition()
    /// The first failed send that `errors.tolerance` does not skip. It ends this run of the task.
    private let failure = Mutex<ProduceFailure?>(nil)
    /// Delivers an asynchronous send failure to the task, so that it fails even while its source is
    /// idle.
    let failures = AsyncStream<ProduceFailure>.makeStream(bufferingPolicy: .bufferingOldest(1))

    init(
        _ task: TaskRun, _ source: Source, _ producer: Producer, _ writer: RecordWriter,
        _ commits: SourceCommits, unbatchedTopics: Set<String>
    ) {
        self.task = task
        self.source = source
        self.producer = producer
        self.writer = writer
        self.commits = commits
        self.unbatchedTopics = unbatchedTopics
    }

    /// Sends a record. It waits while the records in flight exceed their limit.
    func send(_ record: SourceRecord, _ pipeline: inout RecordPipeline) async throws {
        let number = lastNumber.add(1, ordering: .relaxed).newValue
        let size = record.record.approximateSize
        try await send((number, size, (record, commits.submit(record))), &pipeline)
    }

    /// Waits for all records in flight. Throws if one of them failed and was not skipped.
    func flush() async throws {
        try await producer.flush()
        if let failure = failure.withLock({ $0 }) { throw failure }
    }

    private func send(_ entry: Entry, _ pipeline: inout RecordPipeline) async throws {
        let record = entry.record.record
        var converted: KafkaRecord?
        do {
            converted = try await task.convert(with: &pipeline) { pipeline throws(RecordFailure) in
                try pipeline.toKafka(record.record)
            }
        } catch let error as RecordFailure where task.errors.toleratesErrors {
            task.skip(error, record.location)
        }
        guard let converted else { return drop(entry.record) }
        let topic = converted.topic
        if holdIfDenied(entry, topic) { return }
        let pending = pendingBytes.add(entry.size, ordering: .relaxed).newValue
        do throws(ProduceFailure) {
            try await writer.send(converted) { [self] result in
                pendingBytes.subtract(entry.size, ordering: .relaxed)
                switch result {
                case .success(let metadata): deliver(entry, topic, at: metadata)
                case .failure(let error): handle(ProduceFailure(topic, error), entry)
                }
            }
        } catch {
            pendingBytes.subtract(entry.size, ordering: .relaxed)
            guard isHeld(error) || isTolerated(error) else { throw error }
            handle(error, entry)
        }
        if pending > RecordWriter.maxPendingBytes || unbatchedTopics.contains(topic) {
            try await flush()
        }
    }

    private func deliver(_ entry: Entry, _ topic: String, at metadata: RecordMetadata) {
        // This record may have overtaken a denied one, and must then follow it again.
        if holdIfDenied(entry, topic) { return }
        source.delivered(entry.record.record, at: metadata)
        task.usesTopic(topic)
        commits.acknowledge(entry.record.ticket)
    }

    /// Lets the offsets advance past a record that is not written to Kafka.
    private func drop(_ pending: Pending) {
        source.leftOut(pending.record)
        commits.acknowledge(pending.ticket)
    }

    /// Returns whether a record waits until an operator has removed the cause of its failure. One
    /// that is too large does so only if the source can continue with its other topics.
    private func isHeld(_ failure: ProduceFailure) -> Bool {
        if failure.isDenial { return true }
        return failure.cause == .record && !isTolerated(failure) && source is any TopicPausingSource
    }

    private func isTolerated(_ failure: ProduceFailure) -> Bool {
        guard task.errors.toleratesErrors else { return false }
        switch failure.cause {
        case .record: return true
        case .batch: return unbatchedTopics.contains(failure.topic)
        case .environment: return false
        }
    }

    /// Handles a failed send: holds the record if the failure may be corrected, skips it if that is
    /// tolerated, or else fails the task without storing its offset. May run on an event loop.
    private func handle(_ error: ProduceFailure, _ entry: Entry) {
        if isHeld(error) {
            hasHeld.store(true, ordering: .sequentiallyConsistent)
            held.withLock { $0.add([entry], of: error.topic) }
            setPaused(true, [entry])
            task.context.reportError(error.description, of: Self.subject(error.topic))
            heldChanged.announce()
        } else if isTolerated(error) {
            task.skip(error.recordFailure, entry.record.record.location)
            drop(entry.record)
        } else {
            failure.withLock { $0 = $0 ?? error }
            failures.continuation.yield(error)
        }
    }

    // MARK: Denials

    /// Waits for all records in flight, and returns whether none is held.
    func finishSends() async throws -> Bool {
        try await flush()
        return held.withLock { $0.isEmpty }
    }

    /// Waits until records are held.
    func waitForDenial() async { await wait { !$0.isEmpty } }

    /// Waits until no record is held.
    func waitForRelease() async { await wait(until: \.isEmpty) }

    /// Waits while the held records exceed their limit, which leaves room for all that were in
    /// flight at a denial.
    func waitForRoom() async { await wait { $0.bytes <= 2 * RecordWriter.maxPendingBytes } }

    private func wait(until holds: (HeldRecords<Pending>) -> Bool) async {
        while !Task.isCancelled, !held.withLock({ holds($0) }) {
            await heldChanged.wait(.seconds(3600)) { held.withLock { holds($0) } }
        }
    }

    /// Sends the held records of each topic that accepts the first of them. Returns whether none
    /// is left.
    func retryDenials(_ pipeline: inout RecordPipeline) async throws -> Bool {
        // Records in flight may still be denied, and precede later held ones.
        try await flush()
        for topic in held.withLock({ $0.topics }) {
            let entries = held.withLock { $0.take(topic) }
            guard let first = entries.first else { continue }
            try await send(first, &pipeline)
            try await flush()
            guard !held.withLock({ $0.contains(topic) }) else {
                held.withLock { $0.add(Array(entries.dropFirst()), of: topic) }
                continue
            }
            task.context.reportRecovery(of: Self.subject(topic))
            setPaused(false, entries)
            for entry in entries.dropFirst() { try await send(entry, &pipeline) }
        }
        heldChanged.announce()
        return held.withLock { $0.isEmpty }
    }

    private static func subject(_ topic: String) -> String { "output topic \(topic)" }

    /// Holds a record if its topic has held ones. Returns whether it has.
    private func holdIfDenied(_ entry: Entry, _ topic: String) -> Bool {
        guard hasHeld.load(ordering: .sequentiallyConsistent) else { return false }
        return held.withLock { held in
            guard held.contains(topic) else { return false }
            held.add([entry], of: topic)
            return true
        }
    }

    private func setPaused(_ isPaused: Bool, _ entries: [Entry]) {
        guard let source = source as? any TopicPausingSource else { return }
        for topic in Set(entries.map(\.record.record.record.topic)) {
            source.setPaused(isPaused, topic: topic)
        }
    }
}
