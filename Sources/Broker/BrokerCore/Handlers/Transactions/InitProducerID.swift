import BrokerMetrics
import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import PartitionCells

extension API {
    /// Without a transactional id, the caller needs IDEMPOTENT_WRITE on the cluster or WRITE on any
    /// topic.
    static let initProducerID = API(
        InitProducerIDRequest.self,
        needs: .named(
            (.write, .transactionalID), (.twoPhaseCommit, .transactionalID),
            (.idempotentWrite, .cluster), (.write, .topic))
    ) { InitProducerIDHandler(loop: $0).initProducerID($1, $2) }
}

/// InitProducerId (key 22): returns a new producer id for an idempotent producer, or the producer
/// id and next epoch of a transactional id (KIP-98, KIP-360).
///
/// Two-phase commit (KIP-939, version 6) is not final in Kafka and is not implemented, so that
/// version is not advertised.
private struct InitProducerIDHandler {
    unowned let loop: any CoordinatorServices

    func initProducerID(_ request: InitProducerIDRequest, _ context: RequestContext) {
        let expected = ProducerIdentity(
            id: ProducerID(request.producerID), epoch: request.producerEpoch)
        guard (expected.id == .none) == (expected.epoch == -1) else {
            return loop.respond(failure(.invalidRequest), to: context)
        }
        guard let id = request.transactionalID else {
            guard mayWriteIdempotently(context) else {
                return loop.respond(failure(.clusterAuthorizationFailed), to: context)
            }
            guard expected.id != .none || !hasMaxProducerIDs(context) else {
                return loop.respond(failure(.policyViolation), to: context)
            }
            return loop.onController(
                context,
                .producerID { result in
                    switch result {
                    case .success(let id):
                        .response(InitProducerIDResponse(producerID: id.rawValue, producerEpoch: 0))
                    case .failure(let error): .response(failure(error))
                    }
                })
        }
        guard !id.isEmpty else { return loop.respond(failure(.invalidRequest), to: context) }
        let version = context.apiVersion
        loop.coordinate(
            loop.transactionShard(of: id, for: .write, context), creating: id, context,
            failed: failure
        ) {
            machine, caller, now in
            machine.initProducerID(
                InitTransactionalID(
                    transactionalID: id, timeoutMs: request.transactionTimeoutMs,
                    expected: expected.id == .none ? nil : expected),
                Respondent(caller) { result in
                    switch result {
                    case .success(let producer):
                        InitProducerIDResponse(
                            producerID: producer.id.rawValue, producerEpoch: producer.epoch)
                    case .failure(let error): failure(error.fencing(knownTo: version >= 4))
                    }
                }, now)
        }
    }

    /// Returns whether `martlet.producer.ids.max` is reached. It applies here and not to Produce,
    /// where a running producer that writes to another partition would look like a new one.
    private func hasMaxProducerIDs(_ context: RequestContext) -> Bool {
        guard let items = loop.view.items else { return false }
        return items.rejection(of: .producerIDs, by: context.client) { items.producerIDs } != nil
    }

    /// Returns whether a client may write idempotently. This used to require its own ACL; since
    /// KIP-679, WRITE on any topic is enough.
    private func mayWriteIdempotently(_ context: RequestContext) -> Bool {
        let cluster = ACLResource.clusterName
        return loop.allows(.idempotentWrite, .cluster, cluster, context, auditsDenial: false)
            || loop.view.authorizer?.allowsAny(.write, .topic, by: context.requester) ?? true
    }
}

private func failure(_ error: KafkaError) -> any KafkaMessage {
    InitProducerIDResponse(errorCode: error.rawValue, producerID: -1, producerEpoch: -1)
}

extension KafkaError {
    /// Maps `PRODUCER_FENCED` to `INVALID_PRODUCER_EPOCH` for older clients that do not support it
    /// (KIP-588).
    func fencing(knownTo isKnown: Bool) -> KafkaError {
        self == .producerFenced && !isKnown ? .invalidProducerEpoch : self
    }
}
