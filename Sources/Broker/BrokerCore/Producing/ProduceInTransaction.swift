import Coordinators
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage

/// Transactional produce. Before a transaction's first records are appended to a partition, the
/// transaction coordinator adds the partition (version 12 and later, KIP-890) or verifies that the
/// client has added it (earlier versions).
///
/// The request waits for the coordinator without blocking its loop, and its frame is copied only if
/// it has to wait. Later transactional requests on the connection queue behind it, so that batches
/// stay in order.
extension ProduceHandler {
    func produceInTransaction(
        _ request: ProduceExchange, _ frame: inout MutableRawSpan, _ context: RequestContext
    ) {
        if loop.produceQueues.isBlocked(context.connection) {
            let stored = store(request, frame.bytes, context)
            return loop.produceQueues.append(stored)
        }
        var plan = ProducePlan(raisesEpochs: context.apiVersion >= 12)
        switch plan.read(request, frame.bytes, loop, context) {
        case .reject(let error): reject(request, error, context)
        case .append: produceNow(request, &frame, context, plan.admission)
        case .consultCoordinator(let addition):
            let stored = store(request, frame.bytes, context)
            loop.produceQueues.block(context.connection)
            loop.joinViaAnyBroker(addition, verifyOnly: !plan.raisesEpochs, now: context.now) {
                [self, plan] errors, now in
                resume(stored, plan, errors, now: now)
            }
        }
    }

    /// Handles the coordinator's response: appends the allowed batches, then processes the queued
    /// requests.
    private func resume(
        _ stored: StoredProduce, _ plan: ProducePlan, _ errors: [TopicPartition: KafkaError],
        now: ClockReading
    ) {
        var plan = plan
        plan.take(errors, version: stored.context.apiVersion)
        release(stored)
        stored.withFrame { frame in
            produceNow(stored.request, &frame, stored.context.at(now), plan.admission)
        }
        for next in loop.produceQueues.unblock(stored.context.connection) {
            release(next)
            next.withFrame { produceInTransaction(next.request, &$0, next.context.at(now)) }
        }
    }

    /// Stores a request, counting its frame as memory held by the connection.
    private func store(
        _ request: ProduceExchange, _ frame: RawSpan, _ context: RequestContext
    ) -> StoredProduce {
        if let client = loop.connections[context.connection] {
            loop.emit(client.hold(frame.byteCount))
        }
        return StoredProduce(request, frame, context)
    }

    private func release(_ stored: StoredProduce) {
        guard let client = loop.connections[stored.context.connection] else { return }
        let wasAtLimit = client.isAtLimit(loop.limits)
        loop.emit(client.hold(-stored.byteCount))
        if wasAtLimit && !client.isAtLimit(loop.limits) {
            loop.emit(.resumeReading(client.id, .outstanding))
        }
    }

    /// Rejects all partitions of the request.
    func reject(_ request: ProduceExchange, _ error: KafkaError, _ context: RequestContext) {
        for position in request.partitions.indices { request.fail(position, error) }
        request.throttleMs = context.throttleMs
        finishProduce(request, context)
    }
}

/// The results of a produce request's transaction checks at append time, keyed by the partition's
/// index in the request.
struct ProduceAdmission {
    /// The partitions whose batches are rejected.
    var rejections: [Int: (error: KafkaError, message: String?)] = [:]
    /// The verification guards of partitions that receive their first records of the transaction.
    var guards: [Int: VerificationGuard] = [:]
    /// Whether transactional records require verification.
    var isChecked = true

    func check(_ position: Int) -> TransactionCheck {
        isChecked ? .needs(guards[position]) : .none
    }
}

/// Determines the coordinator request needed before a transactional produce request can be
/// appended.
private struct ProducePlan {
    enum Step {
        case append
        case consultCoordinator(PartitionAddition)
        case reject(KafkaError)
    }
    /// Whether the client uses a new epoch for each transaction and lets the broker add partitions.
    let raisesEpochs: Bool
    private(set) var admission = ProduceAdmission()
    private var asked: [(position: Int, partition: TopicPartition)] = []

    init(raisesEpochs: Bool) { self.raisesEpochs = raisesEpochs }

    mutating func read(
        _ request: ProduceExchange, _ frame: RawSpan, _ loop: BrokerLoop, _ context: RequestContext
    ) -> Step {
        admission.isChecked = loop.view.transactionSettings.verifiesPartitions
        var producer: ProducerIdentity?
        for topic in request.topics {
            let cells = loop.topic(id: topic.id, name: topic.name, for: .write, context)
            for position in topic.partitions {
                let data = request.partitions[position]
                // A malformed header is rejected later, by the append.
                guard ProduceExchange.isTransactional(data.records, of: frame),
                    let header = try? RecordBatchHeader(frame, at: data.records.lowerBound)
                else { continue }
                let found = ProducerIdentity(id: header.producerID, epoch: header.producerEpoch)
                guard producer == nil || producer == found else {
                    return .reject(.invalidProducerIDMapping)
                }
                producer = found
                guard raisesEpochs || admission.isChecked, let cell = cells[data.index] else {
                    continue
                }
                begin(header, cell, at: position, context.now)
            }
        }
        guard let producer, !asked.isEmpty else { return .append }
        return .consultCoordinator(
            PartitionAddition(
                transactionalID: request.transactionalID ?? "", producer: producer,
                partitions: asked.map(\.partition),
                version: raisesEpochs ? 2 : 0, waits: raisesEpochs))
    }

    private mutating func begin(
        _ header: RecordBatchHeader, _ cell: PartitionCell, at position: Int, _ now: ClockReading
    ) {
        let replica = cell.enter()
        defer { cell.leave() }
        // If this broker is not the leader, the append reports the error.
        guard replica.leaderEpoch != nil else { return }
        do throws(AppendError) {
            let guardian = try replica.log.beginVerification(
                header.producerID, epoch: header.producerEpoch, sequence: header.baseSequence,
                raisesEpochs: raisesEpochs, now: now.wallMs)
            guard let guardian else { return }
            admission.guards[position] = guardian
            asked.append((position, cell.topicPartition))
        } catch {
            if case .kafka(let code, let message) = error {
                admission.rejections[position] = (code, message)
            }
        }
    }

    /// Applies the coordinator's results.
    mutating func take(_ errors: [TopicPartition: KafkaError], version: Int16) {
        for (position, partition) in asked {
            let error = errors[partition] ?? .unknownServerError
            guard error != .none else { continue }
            admission.rejections[position] = produceError(for: error, version)
        }
    }

    /// Maps a coordinator error to one that a producer understands in a Produce response.
    private func produceError(
        for error: KafkaError, _ version: Int16
    ) -> (error: KafkaError, message: String?) {
        switch error {
        case .producerFenced: return (.invalidProducerEpoch, nil)
        case .invalidTxnState: return (error, "the transaction does not include this partition")
        case .transactionAbortable where version < 11:
            return (.invalidTxnState, "the transaction does not include this partition")
        // Report an unavailable coordinator as NOT_ENOUGH_REPLICAS, which every client retries
        // without refreshing its metadata.
        case .networkException, .coordinatorLoadInProgress, .coordinatorNotAvailable,
            .notCoordinator:
            return (.notEnoughReplicas, "the transaction coordinator returned \(error.name)")
        case .concurrentTransactions where !raisesEpochs:
            return (.notEnoughReplicas, "the transaction coordinator returned \(error.name)")
        default: return (error, nil)
        }
    }
}

/// For each connection, the transactional requests that are queued behind one that waits for its
/// coordinator.
struct TransactionalProduceQueues {
    private var queues: [ConnectionID: [StoredProduce]] = [:]

    /// Returns whether a request of the connection is waiting for its coordinator.
    func isBlocked(_ connection: ConnectionID) -> Bool { queues[connection] != nil }

    /// Records that a request of the connection has started to wait for its coordinator.
    mutating func block(_ connection: ConnectionID) { queues[connection] = [] }

    /// Queues a request of a blocked connection.
    mutating func append(_ request: StoredProduce) {
        queues[request.context.connection]?.append(request)
    }

    /// Records that the connection no longer waits for a transaction coordinator. Returns the
    /// Produce requests that were queued meanwhile, oldest first.
    @discardableResult mutating func unblock(_ connection: ConnectionID) -> [StoredProduce] {
        queues.removeValue(forKey: connection) ?? []
    }
}

/// A produce request with a copy of its frame.
final class StoredProduce {
    let request: ProduceExchange
    let context: RequestContext
    private var frame: [UInt8]
    let byteCount: Int

    init(_ request: ProduceExchange, _ frame: RawSpan, _ context: RequestContext) {
        self.request = request
        self.context = context
        byteCount = frame.byteCount
        // The span is read within the call.
        self.frame = unsafe frame.withUnsafeBytes { unsafe Array($0) }
    }

    func withFrame(_ body: (inout MutableRawSpan) -> Void) {
        var frame = self.frame
        self.frame = []
        var span = frame.mutableSpan
        // Bytes have no padding.
        var bytes = unsafe span.mutableBytes
        body(&bytes)
    }
}
