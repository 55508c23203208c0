import KafkaProtocol
import KafkaSecurity

/// A client's authorized operations on a resource, as the bit field of KIP-430: bit n represents
/// the ACL operation with code n.
extension BrokerView {
    /// Returns the operations that the requester may perform on a resource. It audits nothing.
    ///
    /// - Parameter permits: the request's check, which may have cached the decisions.
    func operations(
        on resource: ACLResource, _ name: String, _ context: RequestContext,
        _ permits: RequestServices.Permits
    ) -> Int32 {
        resource.operations.reduce(0) { bits, operation in
            let isAllowed =
                auditsGrants
                ? authorizer?.allows(operation, resource, name, by: context.requester) ?? true
                : permits(operation, resource, name, false)
            return isAllowed ? bits | 1 << operation.rawValue : bits
        }
    }

    /// Returns the requester's authorized cluster operations; none without DESCRIBE permission on
    /// the cluster.
    func clusterOperations(_ context: RequestContext) -> Int32 {
        guard allows(.describe, context) else { return 0 }
        return operations(on: .cluster, ACLResource.clusterName, context, access(of: context))
    }
}

extension MetadataResponse {
    /// Fills in the authorized operations if the request includes the flags for them.
    mutating func authorize(
        _ request: MetadataRequest, _ view: BrokerView, _ context: RequestContext
    ) {
        if request.includeClusterAuthorizedOperations {
            clusterAuthorizedOperations = view.clusterOperations(context)
        }
        guard request.includeTopicAuthorizedOperations else { return }
        let permits = view.access(of: context)
        for index in topics.indices {
            guard let name = topics[index].name,
                topics[index].errorCode != KafkaError.topicAuthorizationFailed.rawValue
            else { continue }
            topics[index].topicAuthorizedOperations = view.operations(
                on: .topic, name, context, permits)
        }
    }
}
