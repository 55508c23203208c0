import KafkaCoordinators
import KafkaProtocol
import KafkaWire

extension API {
    static let endTxn = API(EndTxnRequest.self, needs: .named((.write, .transactionalID))) {
        EndTxnHandler(loop: $0).endTxn($1, $2)
    }
}

/// EndTxn (key 26): commits or aborts a transaction. The response is sent once the outcome is
/// durable; the markers are written afterwards.
private struct EndTxnHandler {
    private static let holdPollMs: Int64 = 2

    unowned let loop: any CoordinatorServices

    func endTxn(_ request: EndTxnRequest, _ context: RequestContext) {
        let id = request.transactionalID
        guard !id.isEmpty else { return loop.respond(failure(.invalidRequest), to: context) }
        end(request, on: loop.transactionShard(of: id, for: .write, context), context, context.now)
    }

    private func end(
        _ request: EndTxnRequest, on shard: Result<ShardCell<TransactionMachine>, KafkaError>,
        _ context: RequestContext, _ now: ClockReading
    ) {
        // A commit waits while the ends of a recovery point are captured (ADR 61).
        if request.committed, loop.view.tieringMetrics != nil, case .success(let cell) = shard,
            cell.partition.locked({ _ in cell.partition.holds.commitsUntilMs }) > now.monotonicMs
        {
            return loop.after(Self.holdPollMs, now: now) { end(request, on: shard, context, $1) }
        }
        let id = request.transactionalID
        let version = context.apiVersion
        loop.coordinate(shard, context, failed: failure) { machine, caller, now in
            machine.endTransaction(
                TransactionOutcome(
                    transactionalID: id,
                    producer: ProducerIdentity(
                        id: ProducerID(request.producerID), epoch: request.producerEpoch),
                    commits: request.committed,
                    // From version 5 on the client expects a new epoch (KIP-890).
                    version: version >= 5 ? 2 : 0),
                Respondent(caller) { result in
                    switch result {
                    case .success(let producer):
                        EndTxnResponse(
                            producerID: producer.id.rawValue, producerEpoch: producer.epoch)
                    case .failure(let error): failure(error.fencing(knownTo: version >= 2))
                    }
                }, now)
        }
    }
}

private func failure(_ error: KafkaError) -> any KafkaMessage {
    EndTxnResponse(errorCode: error.rawValue)
}
