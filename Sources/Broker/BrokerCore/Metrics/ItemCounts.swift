import BrokerMetrics
import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaWire
import PartitionCells

extension BrokerView {
    /// Returns the number of items of a kind. It takes the lock of each coordinator shard in turn,
    /// so the caller must hold none.
    func count(of kind: ItemKind) -> Int {
        func sum<Machine: CountedMachine>(_ cells: [Int32: ShardCell<Machine>]) -> Int {
            cells.values.reduce(0) { $0 + ($1.read(\.itemCount) ?? 0) }
        }
        return switch kind {
        case .producerIDs: items?.producerIDs ?? 0
        case .transactionalIDs: sum(coordinators.transactions)
        case .groups: sum(coordinators.groups)
        case .acls: image.security.acls.count
        case .clientIDs: clientQuotas?.bucketCount ?? 0
        }
    }

    /// Returns the metrics of the items that clients create.
    ///
    /// - Parameter memoryBytes: the memory that the node may use.
    public func itemFamilies(memoryBytes: Int, now: ClockReading) -> [MetricFamily] {
        items?.families(memoryBytes: memoryBytes, now: now, count: count(of:)) ?? []
    }

    /// Returns the error message if `id` is new to its shard, and the node's limit is reached.
    func rejection<Machine: CountedMachine>(
        ofCreating id: String, in cell: ShardCell<Machine>, _ context: RequestContext
    ) -> String? {
        items?.rejection(of: Machine.kind, by: context.client) {
            cell.read { $0.hasItem(id) } == false ? count(of: Machine.kind) : nil
        }
    }
}

/// A coordinator whose items clients create.
protocol CountedMachine: HostedMachine {
    static var kind: ItemKind { get }
    var itemCount: Int { get }
    /// Returns whether the group or transactional id exists.
    func hasItem(_ id: String) -> Bool
}

extension GroupMachine: CountedMachine { static var kind: ItemKind { .groups } }
extension TransactionMachine: CountedMachine { static var kind: ItemKind { .transactionalIDs } }

extension CoordinatorServices {
    /// Runs a coordinator operation that creates the item `id` unless it exists, or responds with
    /// POLICY_VIOLATION at the limit. `id` is `nil` if this request cannot create it.
    func coordinate<Machine: CountedMachine>(
        _ found: Result<ShardCell<Machine>, KafkaError>, creating id: String?,
        _ context: RequestContext, failed: (KafkaError) -> any KafkaMessage,
        _ operation: (Machine, Caller, ClockReading) -> Void
    ) {
        guard let id, case .success(let cell) = found else {
            return coordinate(found, context, failed: failed, operation)
        }
        if let message = view.rejection(ofCreating: id, in: cell, context) {
            let response = failed(.policyViolation)
            var explained = response as? any ResponseItem & KafkaMessage
            explained?.errorMessage = message
            let sent: any KafkaMessage = explained ?? response
            return respond(sent, to: context)
        }
        coordinate(found, context, failed: failed) { machine, caller, now in
            let before = machine.itemCount
            operation(machine, caller, now)
            guard machine.itemCount > before else { return }
            view.items?.created(1, Machine.kind, by: context.client, now: now)
        }
    }
}

extension ConsumerGroupHeartbeatResponse: ResponseItem {}
extension ShareGroupHeartbeatResponse: ResponseItem {}
extension StreamsGroupHeartbeatResponse: ResponseItem {}

extension ActiveController {
    /// Returns a decision to create ACLs, or its rejection if they would exceed the limit.
    func limited(
        _ decision: Decision<CreateAclsResponse>, _ context: DecisionContext
    ) -> Decision<CreateAclsResponse> {
        let added = decision.records.count
        guard added > 0 else { return decision }
        let client = ClientName(principal: context.principal, clientID: context.clientID)
        let count = { self.image.security.acls.count }
        guard let message = items.rejection(of: .acls, adding: added, by: client, count: count)
        else {
            items.created(added, .acls, by: client, now: clock())
            return decision
        }
        var response = decision.response
        response.results.fail(.policyViolation, message: message)
        return Decision(response)
    }
}
