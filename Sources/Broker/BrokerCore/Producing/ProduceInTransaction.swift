import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import PartitionCells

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
///
/// Before a transaction's first records are appended to a partition, the transaction coordinator
/// adds the partition (version 12 and later, KIP-890) or verifies that the client has added it.
struct ProducePlan {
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
    mutating func apply(_ errors: [TopicPartition: KafkaError], version: Int16) {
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
