import ClusterController
import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    /// The key type determines the permission; share coordinator lookups are internal to the
    /// cluster.
    static let findCoordinator = API(
        FindCoordinatorRequest.self,
        needs: .named(
            (.describe, .group), (.describe, .transactionalID), (.clusterAction, .cluster))
    ) { FindCoordinatorHandler(loop: $0).findCoordinator($1, $2) }
}

/// FindCoordinator (key 10): returns the leader of the partition to which a group, transactional id
/// or share-partition maps. The coordinator topics are created on the first lookup. While there are
/// fewer brokers than configured replicas, the response is COORDINATOR_NOT_AVAILABLE, as in Kafka,
/// and clients retry.
private struct FindCoordinatorHandler {
    unowned let loop: any RequestServices

    func findCoordinator(_ request: FindCoordinatorRequest, _ context: RequestContext) {
        guard let topic = InternalTopic(keyType: request.keyType),
            topic != .shareGroups || context.apiVersion >= 6
        else {
            return loop.respond(
                errorResponse(
                    request, context, .invalidRequest,
                    "coordinator key type \(request.keyType) is not supported"), to: context)
        }
        let requested = keys(of: request, context)
        guard loop.view.image.topics[topic.name] == nil else {
            return loop.respond(to: context, work: requested.count) { view, permits in
                CoordinatorSearch(topic, requested, context, permits).response(
                    view.cluster(for: context))
            }
        }
        let search = CoordinatorSearch(topic, requested, context) {
            loop.allows($0, $1, $2, context, auditsDenial: $3)
        }
        if requested.allSatisfy(search.refused.contains) {
            return loop.respond(search.response(loop.view.cluster(for: context)), to: context)
        }
        let creation = CreateTopicsRequest(topics: [loop.view.controller.creation(of: topic)])
        let work = ControllerWork.createTopics(creation) { created, controller in
            let error = created.topics.first.map { KafkaError(code: $0.errorCode) }
            guard error == .topicAlreadyExists || error == KafkaError.none else {
                let cause =
                    created.topics.first?.errorMessage ?? error?.name
                    ?? "no result from the controller"
                let reason = "cannot create the internal topic \(topic.name): \(cause)"
                return .response(errorResponse(request, context, .coordinatorNotAvailable, reason))
            }
            let cluster = ClusterView(
                image: controller.image, listener: context.listener,
                clusterID: controller.settings.clusterID)
            return .response(search.response(cluster))
        }
        loop.onController(context, work)
    }
}

extension InternalTopic {
    /// Maps a request's key type to the coordinator topic: 0 for groups, 1 for transactions, 2
    /// for share-partitions.
    init?(keyType: Int8) {
        switch keyType {
        case 0: self = .groups
        case 1: self = .transactions
        case 2: self = .shareGroups
        default: return nil
        }
    }
}

/// A lookup of the coordinators of groups, transactional ids or share-partitions.
private struct CoordinatorSearch: Sendable {
    let topic: InternalTopic
    let keys: [String]
    /// The keys that are denied or malformed, and the error returned for them.
    let refused: UTF8Set
    let refusal: KafkaError
    let context: RequestContext

    init(
        _ topic: InternalTopic, _ keys: [String], _ context: RequestContext,
        _ permits: RequestServices.Permits
    ) {
        self.topic = topic
        self.keys = keys
        self.context = context
        if topic != .shareGroups {
            let resource: ACLResource = topic == .groups ? .group : .transactionalID
            refused = UTF8Set(keys.filter { !permits(.describe, resource, $0, true) })
            refusal = resource.refusal
        } else if permits(.clusterAction, .cluster, ACLResource.clusterName, true) {
            refused = UTF8Set(keys.filter { SharePartitionKey($0) == nil })
            refusal = .invalidRequest
        } else {
            refused = UTF8Set(keys)
            refusal = .clusterAuthorizationFailed
        }
    }

    func response(_ cluster: ClusterView) -> FindCoordinatorResponse {
        let found = keys.map { key in
            refused.contains(key)
                ? none(key, refusal, refusal.message) : coordinator(of: key, in: cluster, topic)
        }
        return BrokerCore.response(found, context)
    }
}

private func keys(of request: FindCoordinatorRequest, _ context: RequestContext) -> [String] {
    context.apiVersion < 4 ? [request.key] : request.coordinatorKeys
}

private func coordinator(
    of key: String, in cluster: ClusterView, _ topic: InternalTopic
) -> FindCoordinatorResponse.Coordinator {
    let partitions = cluster.image.topics[topic.name]?.partitions ?? []
    if partitions.isEmpty { return none(key, .coordinatorNotAvailable, nil) }
    let name = topic == .shareGroups ? SharePartitionKey(key)?.description ?? key : key
    let number = CoordinatorPartition.of(name, partitions: Int32(clamping: partitions.count))
    let leader = partitions[Int(number)].leader
    guard let endpoint = cluster.endpoint(of: leader) else {
        return none(key, .coordinatorNotAvailable, nil)
    }
    return .init(
        key: key, nodeID: leader, host: endpoint.host, port: Int32(endpoint.port), errorCode: 0)
}

private func none(
    _ key: String, _ error: KafkaError, _ message: String?
) -> FindCoordinatorResponse.Coordinator {
    .init(
        key: key, nodeID: -1, host: "", port: -1, errorCode: error.rawValue, errorMessage: message)
}

private func errorResponse(
    _ request: FindCoordinatorRequest, _ context: RequestContext, _ error: KafkaError,
    _ message: String
) -> FindCoordinatorResponse {
    response(keys(of: request, context).map { none($0, error, message) }, context)
}

/// Builds the response: a single top-level coordinator up to version 3, a list in later versions.
private func response(
    _ coordinators: [FindCoordinatorResponse.Coordinator], _ context: RequestContext
) -> FindCoordinatorResponse {
    guard context.apiVersion < 4 else {
        return FindCoordinatorResponse(coordinators: coordinators)
    }
    let only = coordinators[0]
    return FindCoordinatorResponse(
        errorCode: only.errorCode, errorMessage: only.errorMessage, nodeID: only.nodeID,
        host: only.host, port: only.port)
}
