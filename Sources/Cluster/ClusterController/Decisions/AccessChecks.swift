public import KafkaProtocol
public import KafkaSecurity

/// Returns whether the requesting principal may perform an operation on the named resource.
///
/// If `isAsked` is true, a denial rejects the request and is logged. Otherwise it only filters the
/// response.
public typealias AccessCheck =
    @Sendable (
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String, _ isAsked: Bool
    ) -> Bool

extension ACLResource {
    /// The error for a denied operation on this resource type.
    public var refusal: KafkaError {
        switch self {
        case .topic: .topicAuthorizationFailed
        case .group: .groupAuthorizationFailed
        case .cluster: .clusterAuthorizationFailed
        case .transactionalID: .transactionalIDAuthorizationFailed
        case .delegationToken, .user: .delegationTokenAuthorizationFailed
        }
    }
}

extension ConfigResource {
    /// The ACL resource that governs these configs. Broker configs fall under the cluster resource.
    public var ruled: (resource: ACLResource, name: String) {
        switch type {
        case .topic: (.topic, name)
        case .group: (.group, name)
        default: (.cluster, ACLResource.clusterName)
        }
    }

    /// Throws unless the principal may alter the configs.
    func checkAlteration(_ allows: AccessCheck) throws(DecisionFailure) {
        let (resource, name) = ruled
        if !allows(.alterConfigs, resource, name, true) { throw .init(resource.refusal) }
    }
}
