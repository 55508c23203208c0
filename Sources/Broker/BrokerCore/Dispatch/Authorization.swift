import ClusterController
import Coordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension BrokerView {
    /// Whether who sent a request may do something with a thing. `true` where nobody set an
    /// authorizer.
    ///
    /// - Parameter isAsked: whether the request is refused for a no; it is not where the answer
    ///   just leaves out what the caller may not see.
    func allows(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String,
        _ context: RequestContext, isAsked: Bool = true
    ) -> Bool {
        guard let authorizer else { return true }
        let isAllowed = authorizer.allows(operation, resource, name, by: context.requester)
        if isAllowed || isAsked {
            audit?(
                AuditEvent(
                    requester: context.requester, listener: context.listener,
                    clientID: context.clientID, api: context.apiKey, operation: operation,
                    resource: resource, name: name, isAllowed: isAllowed, now: context.now.wallMs))
        }
        return isAllowed
    }

    /// The same of the cluster as a whole.
    func allows(
        _ operation: ACLOperation, _ context: RequestContext, isAsked: Bool = true
    ) -> Bool {
        allows(operation, .cluster, ACLResource.clusterName, context, isAsked: isAsked)
    }
}

extension BrokerView {
    /// What who sent a request may do, for the controller.
    func access(of context: RequestContext) -> AccessCheck {
        { self.allows($0, $1, $2, context, isAsked: $3) }
    }
}

/// Handlers reach what a request names by these look-ups only: each says what it is for, and gives
/// nothing to a caller who may not do that.
extension BrokerLoop {
    /// Whether who sent a request may do something with a thing. A yes is remembered for the
    /// connection until the rules change.
    func allows(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String,
        _ context: RequestContext, isAsked: Bool = true
    ) -> Bool {
        guard let authorizer = view.authorizer else { return true }
        let client = context.envelope == nil ? connections[context.connection] : nil
        let grant = Grant(operation: operation, resource: resource, name: UTF8Key(name))
        if client?.grants.contains(grant, of: authorizer) == true { return true }
        let isAllowed = view.allows(operation, resource, name, context, isAsked: isAsked)
        if isAllowed { client?.grants.insert(grant) }
        return isAllowed
    }

    /// Why a request is refused as a whole that needs to be allowed something of the cluster; `nil`
    /// when it is not.
    func clusterRefusal(_ context: RequestContext) -> KafkaError? {
        guard view.authorizer != nil,
            case .cluster(let operations) = API.with(key: context.apiKey.rawValue)?.access
        else { return nil }
        for operation in operations {
            let isAllowed = allows(
                operation, .cluster, ACLResource.clusterName, context,
                isAsked: operation == operations.last)
            if isAllowed { return nil }
        }
        return .clusterAuthorizationFailed
    }

    /// A topic that a request names, to do `operation` with it.
    func topic(
        named name: String, for operation: ACLOperation, _ context: RequestContext
    ) -> FoundTopic {
        guard allows(operation, .topic, name, context) else { return .forbidden }
        return FoundTopic(cells: view.topic(named: name))
    }

    /// A topic that Produce or Fetch names: by id from version 13 on, by name before.
    func topic(
        id: KafkaUUID, name: String, for operation: ACLOperation, _ context: RequestContext
    ) -> FoundTopic {
        if view.authorizer != nil {
            let name = context.apiVersion >= 13 ? view.image.topics[id]?.name : name
            // An id says nothing of what it names, so one that is not known is no secret.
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

    /// The shard that coordinates a group, to do `operation` with the group.
    func groupShard(
        of group: String, for operation: ACLOperation, _ context: RequestContext
    ) -> Result<ShardCell<GroupMachine>, KafkaError> {
        guard allows(operation, .group, group, context) else {
            return .failure(.groupAuthorizationFailed)
        }
        return view.groupShard(of: group).map { .success($0) } ?? .failure(.notCoordinator)
    }

    /// The shard that coordinates a transactional id, to do `operation` with the id.
    func transactionShard(
        of id: String, for operation: ACLOperation, _ context: RequestContext
    ) -> Result<ShardCell<TransactionMachine>, KafkaError> {
        guard allows(operation, .transactionalID, id, context) else {
            return .failure(.transactionalIDAuthorizationFailed)
        }
        return view.transactionShard(of: id).map { .success($0) } ?? .failure(.notCoordinator)
    }
}

/// What a look-up of a topic gives: its partitions here, or why the caller gets none.
struct FoundTopic: Sendable {
    typealias Known = (name: String, id: KafkaUUID, partitions: [PartitionCell?])

    let partitions: [PartitionCell?]
    /// `nil` also where the topic is elsewhere or nowhere, which the view tells.
    var refusal: KafkaError?

    static let forbidden = FoundTopic(partitions: [], refusal: .topicAuthorizationFailed)

    /// The partition's cell; `nil` when it is elsewhere, or the caller may not reach it.
    subscript(partition: Int32) -> PartitionCell? {
        partitions.indices.contains(Int(partition)) ? partitions[Int(partition)] : nil
    }
}

extension FoundTopic {
    init(cells: TopicCells?) { self.init(partitions: cells?.partitions ?? []) }
}

/// Something that a caller was allowed.
struct Grant: Hashable {
    let operation: ACLOperation
    let resource: ACLResource
    let name: UTF8Key
}

/// What a connection's client was allowed by the rules in force.
struct Grants {
    private var authorizer: Authorizer?
    private var known: Set<Grant> = []
    /// Clients mostly do the same again.
    private var last: Grant?
    /// Beyond so many all are forgotten.
    static let limit = 4096

    /// Whether it was allowed by this authorizer; those of an earlier one are forgotten.
    mutating func contains(_ grant: Grant, of authorizer: Authorizer) -> Bool {
        if self.authorizer === authorizer {
            if grant == last { return true }
            guard known.contains(grant) else { return false }
            last = grant
            return true
        }
        self.authorizer = authorizer
        known = []
        last = nil
        return false
    }

    mutating func insert(_ grant: Grant) {
        if known.count >= Self.limit { known = [] }
        known.insert(grant)
    }
}

/// One decision over what somebody wanted to do, for the audit log.
public struct AuditEvent: Sendable {
    public let requester: Requester
    /// The listener through which the request came.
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
