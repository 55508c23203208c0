import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire
import PartitionCells

extension BrokerView {
    /// Returns whether the requester may perform an operation on a resource; always `true` without
    /// an authorizer.
    ///
    /// - Parameter auditsDenial: whether a denial rejects the request. Pass `false` if the response
    ///   merely omits resources that the caller may not see.
    func allows(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String,
        _ context: RequestContext, auditsDenial: Bool = true
    ) -> Bool {
        guard let authorizer else { return true }
        let isAllowed = authorizer.allows(operation, resource, name, by: context.requester)
        if isAllowed ? auditsGrants : auditsDenial {
            audit?(
                AuditEvent(
                    requester: context.requester, listener: context.listener,
                    clientID: context.clientID, api: context.apiKey, operation: operation,
                    resource: resource, name: name, isAllowed: isAllowed, now: context.now.wallMs))
        }
        return isAllowed
    }

    /// Returns whether the requester may perform an operation on the cluster.
    func allows(
        _ operation: ACLOperation, _ context: RequestContext, auditsDenial: Bool = true
    ) -> Bool {
        allows(operation, .cluster, ACLResource.clusterName, context, auditsDenial: auditsDenial)
    }
}

extension BrokerView {
    /// Returns the requester's authorization check for the many resources of one request. Only one
    /// thread may use it at a time.
    func access(of context: RequestContext) -> AccessCheck {
        guard authorizer != nil else { return { _, _, _, _ in true } }
        let access = RequestAccess(view: self, context: context)
        return { access.allows($0, $1, $2, auditsDenial: $3) }
    }
}

/// The authorization of one request, which remembers the prefixes that it was granted.
private final class RequestAccess: @unchecked Sendable {
    // Sendable: one thread uses it at a time.
    private let view: BrokerView
    private let context: RequestContext
    private var prefixes = PrefixGrants()

    init(view: BrokerView, context: RequestContext) {
        self.view = view
        self.context = context
    }

    func allows(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String, auditsDenial: Bool
    ) -> Bool {
        let grant = Grant(operation: operation, resource: resource, name: UTF8Key(name))
        if prefixes.covers(grant) { return true }
        let isAllowed = view.allows(operation, resource, name, context, auditsDenial: auditsDenial)
        if isAllowed { prefixes.learn(from: grant, of: context.requester, in: view) }
        return isAllowed
    }
}

/// Handlers access the resources that a request names only through these lookups. Each takes the
/// intended operation and returns no resource to an unauthorized caller.
extension BrokerLoop {
    /// Returns whether the requester may perform an operation on a resource. A grant is cached for
    /// the connection until the ACLs change.
    func allows(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String,
        _ context: RequestContext, auditsDenial: Bool = true
    ) -> Bool {
        guard let authorizer = view.authorizer else { return true }
        let client = context.envelope == nil ? connections[context.connection] : nil
        let grant = Grant(operation: operation, resource: resource, name: UTF8Key(name))
        if client?.grants.contains(grant, of: authorizer) == true { return true }
        let isAllowed = view.allows(operation, resource, name, context, auditsDenial: auditsDenial)
        guard isAllowed else { return false }
        client?.grants.insert(grant)
        client?.grants.prefixes.learn(from: grant, of: context.requester, in: view)
        return true
    }

    /// Returns the error for a request that lacks a required cluster permission, or `nil` if it is
    /// not rejected.
    func clusterAuthorizationError(_ context: RequestContext) -> KafkaError? {
        guard view.authorizer != nil,
            case .cluster(let operations) = API.with(key: context.apiKey.rawValue)?.access
        else { return nil }
        for operation in operations {
            let isAllowed = allows(
                operation, .cluster, ACLResource.clusterName, context,
                auditsDenial: operation == operations.last)
            if isAllowed { return nil }
        }
        return .clusterAuthorizationFailed
    }

    /// Looks up a topic that a request names and authorizes `operation` on it.
    func topic(
        named name: String, for operation: ACLOperation, _ context: RequestContext
    ) -> FoundTopic {
        guard allows(operation, .topic, name, context) else { return .forbidden }
        return FoundTopic(cells: view.topic(named: name))
    }

    /// Looks up and authorizes a topic of Produce or Fetch: by id from version 13, by name in
    /// earlier versions.
    func topic(
        id: KafkaUUID, name: String, for operation: ACLOperation, _ context: RequestContext
    ) -> FoundTopic {
        if view.authorizer != nil {
            let name = context.apiVersion >= 13 ? view.image.topics[id]?.name : name
            // An id does not reveal a topic name, so an unknown id need not be hidden.
            if let name, !allows(operation, .topic, name, context) { return .forbidden }
        }
        let isNamed = context.apiVersion < 13
        if let lastTopic, isNamed ? lastTopic.name.hasSameBytes(as: name) : lastTopic.id == id {
            return FoundTopic(partitions: lastTopic.partitions)
        }
        let cells = view.topic(id: id, name: name, version: context.apiVersion)
        if let cells { lastTopic = (cells.name, cells.id, cells.partitions) }
        return FoundTopic(cells: cells)
    }
}

/// The result of a topic lookup: the topic's local partitions, or the error that denies access to
/// them.
struct FoundTopic: Sendable {
    typealias Known = (name: String, id: KafkaUUID, partitions: [PartitionCell?])

    let partitions: [PartitionCell?]
    /// The authorization error; `nil` if access is allowed, even if the topic does not exist or has
    /// no replica on this node. `BrokerView.lookupError` returns the errors for those cases.
    var denial: KafkaError?

    static let forbidden = FoundTopic(partitions: [], denial: .topicAuthorizationFailed)

    /// The local replica of a partition; `nil` if this node has none or the caller is not
    /// authorized.
    subscript(partition: Int32) -> PartitionCell? {
        partitions.indices.contains(Int(partition)) ? partitions[Int(partition)] : nil
    }
}

extension FoundTopic {
    init(cells: TopicCells?) { self.init(partitions: cells?.partitions ?? []) }
}

/// One authorization decision, for the audit log.
public struct AuditEvent: Sendable {
    public let requester: Requester
    /// The listener that received the request.
    public let listener: String
    public let clientID: String?
    public let api: APIKey
    public let operation: ACLOperation
    public let resource: ACLResource
    public let name: String
    public let isAllowed: Bool
    /// Milliseconds since 1970.
    public let now: Int64
}
