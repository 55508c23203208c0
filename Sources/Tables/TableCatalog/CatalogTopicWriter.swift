import Foundation
import Iceberg
import IcebergOperations
import KafkaProtocol
import KafkaRecords
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// The stored state of the built-in catalog. All calls block.
protocol CatalogLog: Sendable {
    /// Returns the records that a change writes, or throws if the state does not allow it.
    typealias Change = @Sendable (CatalogState) throws(CatalogError) -> [CatalogRecord]

    func clusterID() throws(CatalogError) -> String
    /// Returns a state that includes every acknowledged change. It creates nothing.
    func read() throws(CatalogError) -> CatalogState
    /// Evaluates a change against the latest state and writes its records, as one atomic step.
    func write(_ change: @escaping Change) throws(CatalogError)
    func close() async
}

/// Writes the catalog's topic, taking turns with the other processes of the cluster.
///
/// All of them use one transactional ID. To write, a process (1) initializes that ID, which ends
/// the transactions of earlier writers and fences them; (2) reads the topic to its end; (3) decides
/// its waiting changes, and commits their records if no other record was written since step 2.
///
/// The schema registry's writers fence each other at once, which would starve processes that commit
/// several times a second. So a process first waits until the ID has no open transaction, or until
/// that has made no progress for a second. It sends the requests itself, because a `Producer`
/// would need new connections for each turn.
final class CatalogTopicWriter: CatalogLog {
    static let transactionalID = "martlet-tables"
    /// The time after which an operation fails.
    private static let timeout = Duration.seconds(30)
    /// The maximum number of changes in a transaction. Their records fit `max.message.bytes`.
    private static let maxChanges = 20

    typealias Outcome = Result<Void, CatalogError>

    private final class Job: Sendable {
        let change: Change
        let deadline = ContinuousClock.now + CatalogTopicWriter.timeout
        let outcome = Mutex<Outcome?>(nil)

        init(_ change: @escaping Change) { self.change = change }
    }

    /// An open transaction.
    private struct Turn {
        let coordinator: AdminTarget
        let producerID: Int64
        let epoch: Int16
    }

    private let topic: CatalogTopic
    private let log: Logger
    private let waiting = Mutex<[Job]>([])
    /// Held by the thread that writes, also on behalf of the others.
    private let writing = NSLock()

    init(_ topic: CatalogTopic, _ log: Logger) {
        self.topic = topic
        self.log = log
    }

    func close() async { await topic.close() }

    func clusterID() throws(CatalogError) -> String {
        try retrying { _ throws(ClientError) in try topic.clusterID() }
    }

    func read() throws(CatalogError) -> CatalogState {
        let state = try retrying { _ throws(ClientError) in try topic.read() }.state
        try state.check()
        return state
    }

    func write(_ change: @escaping Change) throws(CatalogError) {
        let own = Job(change)
        waiting.withLock { $0.append(own) }
        writing.lock()
        defer { writing.unlock() }
        while true {
            if let outcome = own.outcome.withLock({ $0 }) { return try outcome.get() }
            let jobs = waiting.withLock { waiting in
                defer { waiting.removeFirst(min(waiting.count, Self.maxChanges)) }
                return Array(waiting.prefix(Self.maxChanges))
            }
            var outcomes: [Outcome]
            do throws(CatalogError) {
                let deadline = jobs[0].deadline
                outcomes = try retrying(until: deadline) { fencings throws(ClientError) in
                    try transact(jobs, maxStall: .seconds(1 << min(fencings, 3)), until: deadline)
                }
            } catch { outcomes = jobs.map { _ in .failure(error) } }
            for (job, outcome) in zip(jobs, outcomes) { job.outcome.withLock { $0 = outcome } }
        }
    }

    /// Repeats an operation that has no effect if it throws.
    ///
    /// - Parameter body: receives the number of attempts that another process has fenced.
    private func retrying<Value>(
        until deadline: ContinuousClock.Instant = .now + timeout,
        _ body: (_ fencings: Int) throws(ClientError) -> Value
    ) throws(CatalogError) -> Value {
        var attempts = 0
        var fencings = 0
        while true {
            do { return try body(fencings) } catch {
                let isFenced = Self.fencingErrors.contains { $0 == error.kafkaError }
                let isTransient =
                    isFenced || error.isRetriable || error.kafkaError == .concurrentTransactions
                guard isTransient, .now < deadline else { throw Self.failure(error, isTransient) }
                log.debug("Retrying an operation on \(CatalogTopic.name): \(error)")
                attempts += 1
                fencings = fencings + (isFenced ? 1 : 0)
                Self.pause(upTo: Backoff(first: 20, longest: 320).delay(after: attempts))
            }
        }
    }

    private static let fencingErrors: [KafkaError] = [
        .producerFenced, .invalidProducerEpoch, .invalidTxnState, .invalidProducerIDMapping,
        .transactionAbortable,
    ]

    /// Sleeps for a random number of milliseconds, so that processes do not act in lockstep.
    private static func pause(upTo limit: Int64) {
        Thread.sleep(forTimeInterval: .random(in: 1...Double(limit)) / 1000)
    }

    private static func failure(_ error: ClientError, _ isTransient: Bool) -> CatalogError {
        let message = "cannot use the catalog's topic \(CatalogTopic.name): \(error)"
        switch error {
        case .security, .broker(.saslAuthenticationFailed, _),
            .broker(.topicAuthorizationFailed, _),
            .broker(.transactionalIDAuthorizationFailed, _):
            return CatalogError(
                .unavailable,
                "\(message). The user of martlet.table.client.* needs CREATE, READ and WRITE on that "
                    + "topic, and WRITE on the transactional ID \(transactionalID)")
        default:
            return CatalogError(.unavailable, message + (isTransient ? ". Try again later" : ""))
        }
    }

    // MARK: Transactions

    /// Decides and writes changes in one transaction. Throws only if none of them was written.
    private func transact(
        _ jobs: [Job], maxStall: Duration, until deadline: ContinuousClock.Instant
    )
        throws(ClientError) -> [Outcome]
    {
        guard try topic.prepare().leader != nil else {
            throw .broker(.leaderNotAvailable, message: nil)
        }
        let turn = try begin(at: try awaitTurn(maxStall: maxStall, until: deadline))
        let outcomes: [Outcome]
        let marker: Int64
        do throws(ClientError) {
            let replay = try topic.follow()
            let records: [CatalogRecord]
            (records, outcomes) = Self.decide(jobs.map(\.change), replay.state)
            guard !records.isEmpty else {
                abort(turn)
                return outcomes
            }
            try append(records, behind: replay, in: turn)
            marker = replay.position + Int64(records.count)
        } catch {
            abort(turn)
            throw error
        }
        switch commit(turn, markerAt: marker) {
        case true?: return outcomes
        case false?: throw .broker(.producerFenced, message: nil)
        case nil:
            let message = "the write to \(CatalogTopic.name) timed out, and may still succeed"
            return jobs.map { _ in .failure(CatalogError(.unknownOutcome, message)) }
        }
    }

    /// Evaluates each change against the state that those before it have left.
    static func decide(_ changes: [Change], _ state: CatalogState) -> (
        [CatalogRecord], [Outcome]
    ) {
        var state = state
        var all = [CatalogRecord]()
        let outcomes = changes.map { change in
            Outcome { () throws(CatalogError) in
                try state.check()
                let records = try change(state)
                guard records.allSatisfy({ $0.size <= CatalogRecord.maxBytes })
                else {
                    throw CatalogError(
                        .rejected,
                        "a catalog entry may have at most \(CatalogRecord.maxBytes) bytes; use "
                            + "shorter names or fewer properties")
                }
                for record in records { state.replay(key: record.key, value: record.value) }
                all += records
            }
        }
        return (all, outcomes)
    }

    /// Waits until no other process is writing, and returns the transaction coordinator.
    private func awaitTurn(maxStall: Duration, until deadline: ContinuousClock.Instant)
        throws(ClientError) -> AdminTarget
    {
        var target = AdminTarget.transaction(Self.transactionalID)
        var last: (progress: String, since: ContinuousClock.Instant) = ("", .now)
        while ContinuousClock.now < deadline {
            let request = DescribeTransactionsRequest(transactionalIDs: [Self.transactionalID])
            let reply = try topic.send(request, to: target, versions: 0...0)
            target = reply.broker.map { .broker($0) } ?? target
            let found = reply.response.transactionStates.first
            guard let found, found.errorCode != KafkaError.transactionalIDNotFound.rawValue else {
                return target
            }
            try check(found.errorCode)
            let progress = "\(found.producerID) \(found.producerEpoch) \(found.transactionState)"
            if progress != last.progress { last = (progress, .now) }
            if found.transactionState.hasPrefix("Complete") || last.since + maxStall < .now {
                return target
            }
            Self.pause(upTo: 20)
        }
        throw .timedOut("waiting for other writers")
    }

    private func begin(at coordinator: AdminTarget) throws(ClientError) -> Turn {
        let id = Self.transactionalID
        let request = InitProducerIDRequest(transactionalID: id, transactionTimeoutMs: 60_000)
        let producer = try topic.send(request, to: coordinator, versions: 0...4).response
        try check(producer.errorCode)
        let addition = AddPartitionsToTxnRequest(
            v3AndBelowTransactionalID: id, v3AndBelowProducerID: producer.producerID,
            v3AndBelowProducerEpoch: producer.producerEpoch,
            v3AndBelowTopics: [.init(name: CatalogTopic.name, partitions: [0])])
        let added = try topic.send(addition, to: coordinator, versions: 0...3).response
        try check(
            added.resultsByTopicV3AndBelow.first?.resultsByPartition.first?.partitionErrorCode)
        return Turn(
            coordinator: coordinator, producerID: producer.producerID, epoch: producer.producerEpoch
        )
    }

    private func append(
        _ records: [CatalogRecord], behind replay: CatalogTopic.Replay, in turn: Turn
    )
        throws(ClientError)
    {
        var builder = RecordBatchBuilder(
            .init(
                producerID: ProducerID(turn.producerID), producerEpoch: turn.epoch, baseSequence: 0,
                isTransactional: true))
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        for record in records {
            builder.append(timestamp: now, key: record.key, value: record.value)
        }
        let batch: [UInt8]
        do { batch = try builder.finish() } catch { throw .corruptRecords("\(error)") }
        let request = ProduceRequest(
            transactionalID: Self.transactionalID, acks: -1, timeoutMs: 9000,
            topicData: [
                .init(name: CatalogTopic.name, partitionData: [.init(records: .bytes(batch))])
            ])
        let reply = try topic.send(request, to: .broker(replay.leader ?? .none), versions: 3...11)
        let result = reply.response.responses.first?.partitionResponses.first
        try check(result?.errorCode)
        guard result?.baseOffset == replay.position else {
            throw .timedOut("reading the latest records")
        }
    }

    private func end(_ turn: Turn, commits: Bool, at coordinator: AdminTarget) throws(ClientError) {
        let request = EndTxnRequest(
            transactionalID: Self.transactionalID, producerID: turn.producerID,
            producerEpoch: turn.epoch, committed: commits)
        try check(try topic.send(request, to: coordinator, versions: 0...3).response.errorCode)
    }

    /// Ends a transaction early. If that fails, the next writer aborts it.
    private func abort(_ turn: Turn) {
        do { try end(turn, commits: false, at: turn.coordinator) } catch {
            log.debug("Cannot abort a transaction on \(CatalogTopic.name): \(error)")
        }
    }

    /// Commits, and returns whether the transaction's marker is a commit; nil if that is unknown.
    ///
    /// Only the marker is evidence: an error may be the response to a repeated request whose first
    /// attempt succeeded. Once it is readable, every process sees the change.
    private func commit(_ turn: Turn, markerAt offset: Int64) -> Bool? {
        let deadline = ContinuousClock.now + Self.timeout
        var isEnded = false
        var hasFailed = false
        repeat {
            do throws(ClientError) {
                do throws(ClientError) {
                    let coordinator =
                        hasFailed ? .transaction(Self.transactionalID) : turn.coordinator
                    if !isEnded { try end(turn, commits: true, at: coordinator) }
                    isEnded = true
                } catch {
                    hasFailed = true
                    Self.pause(upTo: 20)
                }
                let replay = hasFailed ? try topic.read() : try topic.follow(until: offset + 1)
                if replay.position > offset {
                    return replay.markers.last { $0.offset == offset }?.isCommit
                }
            } catch {
                log.debug("Cannot read a change back from \(CatalogTopic.name): \(error)")
                hasFailed = true
            }
            if hasFailed { Self.pause(upTo: 100) }
        } while ContinuousClock.now < deadline
        return nil
    }
}
