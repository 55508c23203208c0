import KafkaCoordinators
import KafkaProtocol
import KafkaWire
import LogStorage
import PartitionCells

extension API {
    static let txnOffsetCommit = API(
        TxnOffsetCommitRequest.self,
        needs: .named((.write, .transactionalID), (.read, .group), (.read, .topic))
    ) { TxnOffsetCommitHandler(loop: $0).txnOffsetCommit($1, $2) }
}

/// TxnOffsetCommit (key 28): stores group offsets that take effect when a transaction commits.
///
/// As with Produce, the group's offsets partition is first added to the transaction (version 5 and
/// later, KIP-890), or the coordinator verifies that the client has added it.
private struct TxnOffsetCommitHandler {
    unowned let loop: any CoordinatorServices

    func txnOffsetCommit(_ request: TxnOffsetCommitRequest, _ context: RequestContext) {
        let version = context.apiVersion
        func reject(_ error: KafkaError) {
            loop.respond(request.refusal(error, version: version), to: context)
        }
        guard loop.allows(.write, .transactionalID, request.transactionalID, context) else {
            return reject(.transactionalIDAuthorizationFailed)
        }
        guard !request.groupID.isEmpty else { return reject(.invalidGroupID) }
        let cell: ShardCell<GroupMachine>
        switch loop.groupShard(of: request.groupID, for: .read, context) {
        case .success(let shard): cell = shard
        case .failure(let error): return reject(error)
        }
        let names = request.topics.compactMap {
            version >= 6 ? loop.view.image.topics[$0.topicID]?.name : $0.name
        }
        let isReadable = names.contains { loop.allows(.read, .topic, $0, context) }
        // If no topic is authorized, there is no need to contact the transaction coordinator.
        guard isReadable || names.isEmpty else { return reject(.topicAuthorizationFailed) }
        let raisesEpochs = version >= 5
        guard raisesEpochs || loop.view.transactionSettings.verifiesPartitions else {
            return commit(request, to: cell, .none, context)
        }
        let check: TransactionCheck
        do throws(AppendError) {
            check = .needs(try beginVerification(request, cell.partition, context))
        } catch {
            return reject(error.kafkaError)
        }
        guard check != .needs(nil) else { return commit(request, to: cell, check, context) }
        let partition = cell.partition.topicPartition
        let addition = PartitionAddition(
            transactionalID: request.transactionalID,
            producer: ProducerIdentity(
                id: ProducerID(request.producerID), epoch: request.producerEpoch),
            partitions: [partition], version: raisesEpochs ? 2 : 0, waits: raisesEpochs)
        loop.joinViaAnyBroker(addition, verifyOnly: !raisesEpochs, now: context.now) {
            errors, now in
            let error = errors[partition] ?? .unknownServerError
            guard error == .none else {
                return loop.respond(
                    request.refusal(error.known(toCommitter: version), version: version),
                    to: context)
            }
            commit(request, to: cell, check, context.at(now))
        }
    }

    private func beginVerification(
        _ request: TxnOffsetCommitRequest, _ cell: PartitionCell, _ context: RequestContext
    ) throws(AppendError) -> VerificationGuard? {
        let replica = cell.enter()
        defer { cell.leave() }
        return try replica.log.beginVerification(
            ProducerID(request.producerID), epoch: request.producerEpoch, sequence: -1,
            raisesEpochs: context.apiVersion >= 5, now: context.now.wallMs)
    }

    private func commit(
        _ request: TxnOffsetCommitRequest, to cell: ShardCell<GroupMachine>,
        _ check: TransactionCheck, _ context: RequestContext
    ) {
        let version = context.apiVersion
        loop.coordinate(.success(cell), context, check: check) {
            request.refusal($0, version: version)
        } _: { [permits = loop.view.access(of: context)] machine, caller, now in
            machine.commitOffsets(request, version: version, caller, now) {
                permits(.read, .topic, $0, true)
            }
        }
    }
}

extension KafkaError {
    /// Maps a transaction coordinator error to one that clients of this TxnOffsetCommit version
    /// understand.
    fileprivate func known(toCommitter version: Int16) -> KafkaError {
        switch self {
        case .producerFenced: .invalidProducerEpoch
        case .transactionAbortable where version < 4: .invalidTxnState
        case .networkException: .coordinatorLoadInProgress
        default: self
        }
    }
}

extension AppendError {
    fileprivate var kafkaError: KafkaError {
        switch self {
        case .kafka(let code, _), .invalidRecords(let code, _): code
        case .io: .kafkaStorageError
        }
    }
}
