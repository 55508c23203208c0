import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaWire

extension API {
    /// The APIs of the share coordinator (keys 83 to 87), which only brokers call.
    static let shareGroupState = [
        API(state: InitializeShareGroupStateRequest.self),
        API(state: ReadShareGroupStateRequest.self),
        API(state: WriteShareGroupStateRequest.self),
        API(state: DeleteShareGroupStateRequest.self),
        API(state: ReadShareGroupStateSummaryRequest.self),
    ]

    private init<Request: ShareStateRequest>(state request: Request.Type) {
        self.init(request, needs: .cluster([.clusterAction])) {
            ShareGroupStateHandler(loop: $0).perform($1, $2)
        }
    }
}

/// Runs each operation of a request on the coordinator of its share-partition.
private struct ShareGroupStateHandler {
    unowned let loop: any ShareServices

    func perform<Request: ShareStateRequest>(_ request: Request, _ context: RequestContext) {
        var operations = request.operations
        guard loop.allows(.clusterAction, .cluster, ACLResource.clusterName, context) else {
            let denial = ShareStateResult.failure(.init(code: .clusterAuthorizationFailed))
            let outcomes = operations.map { ShareStateOutcome($0.key, denial) }
            return loop.respond(Request.Response(outcomes), to: context)
        }
        // Kafka responds to an empty group id with no results.
        if operations.first?.key.groupID.isEmpty == true { operations = [] }
        let ticket = loop.suspend(context)
        loop.collect(operations, now: context.now) { operation, now, done in
            loop.performLocally(operation, now: now) {
                done(ShareStateOutcome(operation.key, $0), $1)
            }
        } then: { (outcomes: [ShareStateOutcome], now) in
            loop.completed(ticket, message: Request.Response(outcomes), now: now)
        }
    }
}
