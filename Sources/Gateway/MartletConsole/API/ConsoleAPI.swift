import BlockingAdmin
import Hummingbird
import KafkaText
import Logging
import MartletClient
import NodeStatus
import RESTCore

/// The console's backend API, under `/console/api`.
struct ConsoleAPI: Sendable {
    let clients: ClusterClients
    let snapshots: ClusterSnapshotCache
    let marks: TopicMarksCache
    let rebalance: RebalanceRun
    let sampler: TrafficSampler
    let doctor: DoctorRun
    /// The client for the Connect worker's REST API; nil if no worker is configured.
    let connect: ConnectClient?
    /// The schema registry; nil if none is configured.
    let schemas: SchemaSource?
    /// Whether the console is read-only, and so hides the secrets that the cluster would show.
    let isReadOnly: Bool

    var admin: Admin { clients.admin }

    init(
        _ clients: ClusterClients, connect: ConnectClient?, schemas: SchemaSource?,
        isReadOnly: Bool,
        isAuthenticated: @escaping @Sendable () async -> Bool, log: Logger
    ) {
        self.clients = clients
        self.connect = connect
        self.schemas = schemas
        self.isReadOnly = isReadOnly
        snapshots = ClusterSnapshotCache(clients)
        marks = TopicMarksCache(clients.bulkAdmin)
        rebalance = RebalanceRun(clients.admin, isAuthenticated: isAuthenticated)
        sampler = TrafficSampler(clients, snapshots, isAuthenticated: isAuthenticated, log: log)
        doctor = DoctorRun(clients, worker: connect)
    }

    func addRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "cluster") { _ in try await cluster() }
        addOverviewRoutes(to: api)
        addSchemaRoutes(to: api)
        addTopicRoutes(to: api)
        addConfigRoutes(to: api)
        addRecordRoutes(to: api)
        addGroupRoutes(to: api)
        addQueueRoutes(to: api)
        addBrokerRoutes(to: api)
        addRebalanceRoutes(to: api)
        addAccessRoutes(to: api)
        addConnectorRoutes(to: api)
    }

    /// Returns a response with configs or error messages as this console shows it.
    func shown(_ response: JSONValue) -> JSONValue {
        isReadOnly ? URLPasswords.hidden(in: response) : response
    }

    /// Returns the cluster summary for the page header and the commands that the page displays.
    private func cluster() async throws -> JSONValue {
        let snapshot = try await snapshots.current()
        let sizes = snapshot.bytes.values
        let point = snapshot.recoveryPoint.map { point -> JSONValue in
            [
                "age": point.hasPoint ? .integer(point.ageMs) : .null,
                "interval": .integer(point.intervalMs), "isOverdue": .boolean(point.isOverdue),
            ]
        }
        return .object([
            "clusterID": .string(snapshot.cluster.clusterID),
            "bootstrap": .string(clients.bootstrap),
            "isSecured": .boolean(clients.isSecured),
            "hasUsers": .boolean(clients.settings.sasl != nil),
            "connect": .stringOrNull(connect?.url),
            "brokers": .integer(snapshot.cluster.nodes.count { !$0.isFenced }),
            "brokersAway": .integer(snapshot.cluster.nodes.count(where: \.isFenced)),
            "topics": .integer(snapshot.topics.count { !$0.isInternal }),
            "partitions": .integer(snapshot.partitionCount),
            "bytes": sizes.isEmpty ? .null : .integer(sizes.reduce(0, +)),
            "underReplicated": .integer(snapshot.topics.reduce(0) { $0 + $1.underReplicated }),
            "withoutLeader": .integer(snapshot.topics.reduce(0) { $0 + $1.withoutLeader }),
            "recoveryPoint": point ?? .null,
            "recoveryPointError": .stringOrNull(snapshot.recoveryPointError),
        ])
    }
}

extension Dictionary {
    /// Returns the result for `key` from a request about that key alone.
    ///
    /// - Throws: the cluster's error for that key.
    func result<Found>(_ key: Key) throws(ClientError) -> Found
    where Value == Result<Found, ClientError> {
        guard let result = self[key] else {
            throw .malformedResponse("the response has no result for \(key)")
        }
        return try result.get()
    }
}
