public import KafkaProtocol
import KafkaText
public import KafkaWire

/// The transactional ids of one partition of `__transaction_state` (KIP-98, KIP-360, KIP-890).
///
/// Invariants: markers are written only after the outcome (`prepareCommit`, `prepareAbort`) is
/// committed to the log, because commands are held until then. A transaction is complete only once
/// every partition has its marker; until then, requests for its id get `CONCURRENT_TRANSACTIONS`. A
/// producer's epoch never decreases, and no client ever gets `Int16.max`.
///
/// Kafka keeps a pending state beside the current one until the write is committed. Here, the write
/// is replayed immediately and the responses are held instead (ADR 4).
public final class TransactionMachine: CoordinatorMachine {
    public var outbox = CoordinatorOutbox<TransactionRecord, TransactionCommand>()
    /// The current settings, which the owner keeps up to date.
    public var settings = TransactionSettings()
    /// The leader epoch of the partition, in which markers are written.
    let coordinatorEpoch: LeaderEpoch

    /// The state of every transactional id, as replayed from the log.
    var transactions = SlotTable<UTF8Key, Transaction>()
    /// The ids whose transaction is open.
    private(set) var open: UTF8Set = []
    /// Detects transactional ids that Martlet 0.1.0 treated as one because they are
    /// Unicode-equivalent; `nil` once the log is loaded.
    private var mergedIDs: MergedTransactionalIDs? = MergedTransactionalIDs()

    // The remaining state is not persisted.

    /// Ended transactions, and the partitions that have no marker yet.
    var completions: UTF8Dictionary<Completion> = [:]
    /// The number of commits whose markers this coordinator has sent.
    var commitCount = 0
    /// When to retry failed markers, in monotonic milliseconds.
    var markerRetryMs: Int64?
    /// The requests to add partitions that wait for the previous transaction to complete, in order
    /// of arrival.
    var parked: [ParkedAddition] = []
    /// Operations that wait for a producer id, in order of arrival.
    var awaitingProducerID: [Deferred] = []
    /// Producer ids that were allocated for operations that no longer needed them.
    var spareProducerIDs: [ProducerID] = []
    private var abortCheckMs: Int64?
    private var expiryCheckMs: Int64?
    /// The check for expired ids that is in progress, or the next one.
    private var expirySweep = Sweep()

    public init(coordinatorEpoch: LeaderEpoch) { self.coordinatorEpoch = coordinatorEpoch }

    // MARK: Replay

    public func replay(_ record: TransactionRecord, at offset: Offset, by writer: RecordWriter) {
        let id = record.key.transactionalID
        let transaction = record.value.map { Transaction($0) }
        if let superseded = mergedIDs?.replay(id, transaction, in: transactions) {
            transactions[superseded] = nil
            open.remove(superseded)
        }
        transactions[id] = transaction
        if transaction?.state == .ongoing { open.insert(id) } else { open.remove(id) }
    }

    /// Does nothing, because this log has no transactional writes.
    public func replay(_ marker: CoordinatorMarker) {}

    /// Writes the next state of a transactional id.
    func step(_ id: String, to next: Transaction, _ now: ClockReading) {
        write([TransactionRecord(id, next, level: settings.version)])
        transactions[id]?.lastEpoch = next.lastEpoch
        // Restore the fields that replay drops when the record has version 0, which cannot store
        // them.
        transactions[id]?.version = next.version
        transactions[id]?.previousID = next.previousID
        transactions[id]?.nextID = next.nextID
        watchTimeouts(now)
    }

    // MARK: Lifetime

    public func loaded(_ now: ClockReading) {
        let superseded = mergedIDs?.superseded ?? []
        mergedIDs = nil
        // Write tombstones for the transactional ids that a Unicode-equivalent spelling has
        // superseded. Otherwise compaction would keep their outdated records forever.
        writeTombstones(of: superseded.sortedByBytes())
        let prepared = transactions.filter { $0.value.state.isPrepared }.map(\.key).sorted()
        for id in prepared { beginCompletion(of: id.string, now) }
        watchTimeouts(now)
    }

    public func unload(_ error: KafkaError) {
        for deferred in awaitingProducerID { deferred.fail(error, &outbox) }
        for addition in parked { outbox.reply(addition.respondent.reply(.failure(error))) }
        awaitingProducerID.removeAll()
        parked.removeAll()
    }

    // MARK: Timers

    public var nextDeadline: Int64? {
        [abortCheckMs, expiryCheckMs, markerRetryMs, parked.first?.deadlineMs]
            .compactMap { $0 }.min()
    }

    public func timersDue(_ now: ClockReading, expiryMs: Int64) {
        if let due = markerRetryMs, due <= now.monotonicMs { retryMarkers() }
        expireParked(now)
        var budget = WorkBudget()
        if let due = abortCheckMs, due <= now.monotonicMs, abortTimedOut(now, &budget) {
            abortCheckMs = nil
        }
        if let due = expiryCheckMs, due <= now.monotonicMs, forgetExpired(by: expiryMs, &budget) {
            expiryCheckMs = nil
        }
        watchTimeouts(now)
    }

    private func watchTimeouts(_ now: ClockReading) {
        if abortCheckMs == nil, !open.isEmpty {
            abortCheckMs = now.monotonicMs + settings.abortCheckMs
        }
        if expiryCheckMs == nil, !transactions.isEmpty {
            expiryCheckMs = now.monotonicMs + settings.expiryCheckMs
        }
    }

    /// Aborts transactions that have timed out, and returns whether none is left.
    private func abortTimedOut(_ now: ClockReading, _ budget: inout WorkBudget) -> Bool {
        guard !PlantedBug.noTimeout.isPlanted else { return true }
        for id in open.filter({ transactions[$0]?.isTimedOut(now.wallMs) == true }).sortedByBytes()
        {
            guard !budget.isSpent else { return false }
            guard let transaction = transactions[id] else { continue }
            sometimes(.transactionTimedOut)
            fence(id, transaction, for: nil, now)
            // One that waits for a producer id stays open, and must not keep the check from ending.
            if !open.contains(id) { budget.spend(WorkBudget.operation) }
        }
        return true
    }

    /// Writes tombstones for ids that were idle for `transactional.id.expiration.ms`. Returns
    /// whether all ids have been checked.
    private func forgetExpired(by expiryMs: Int64, _ budget: inout WorkBudget) -> Bool {
        var expired: [String] = []
        while let (id, transaction) = transactions.next(&expirySweep, &budget) {
            guard transaction.state != .ongoing, !transaction.state.isPrepared,
                transaction.lastUpdateMs <= expiryMs - settings.idExpirationMs
            else { continue }
            expired.append(id.string)
        }
        writeTombstones(of: expired.sortedByBytes())
        guard expirySweep.isFinished else { return false }
        expirySweep = Sweep()
        return true
    }

    private func writeTombstones(of ids: [String]) {
        var rest = ids[...]
        while !rest.isEmpty {
            write(
                rest.prefix(TransactionSettings.tombstonesPerBatch).map {
                    TransactionRecord($0, nil, level: settings.version)
                })
            rest = rest.dropFirst(TransactionSettings.tombstonesPerBatch)
        }
    }
}
