import ConnectCore
import Hummingbird
import MartletClient

/// The API of the page, under `/console/api`.
struct ConsoleAPI: Sendable {
    let clients: ClusterClients
    let looks: ClusterLooks
    let rebalance: RebalanceRun
    /// Nil where the console knows no Connect worker.
    let connect: ConnectClient?
    /// Nil where the console knows no registry.
    let schemas: SchemaSource?

    var admin: Admin { clients.admin }

    init(
        _ clients: ClusterClients, connect: ConnectClient?, schemas: SchemaSource?,
        isAuthenticated: @escaping @Sendable () async -> Bool
    ) {
        self.clients = clients
        self.connect = connect
        self.schemas = schemas
        looks = ClusterLooks(clients.admin, isSecured: clients.isSecured)
        rebalance = RebalanceRun(clients.admin, isAuthenticated: isAuthenticated)
    }

    func addRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "cluster") { _ in try await cluster() }
        addTopicRoutes(to: api)
        addConfigRoutes(to: api)
        addRecordRoutes(to: api)
        addGroupRoutes(to: api)
        addBrokerRoutes(to: api)
        addRebalanceRoutes(to: api)
        addAccessRoutes(to: api)
        addConnectorRoutes(to: api)
    }

    /// What the head of the page shows, and what its commands need.
    private func cluster() async throws -> ConnectValue {
        let look = try await looks.current()
        let settings = clients.settings
        return .map([
            "clusterID": .string(look.cluster.clusterID),
            "bootstrap": .string(settings.bootstrap.map(\.description).joined(separator: ",")),
            "isSecured": .boolean(clients.isSecured),
            "connect": .text(connect?.url),
            "brokers": .number(look.cluster.nodes.count { !$0.isFenced }),
            "brokersAway": .number(look.cluster.nodes.count(where: \.isFenced)),
            "topics": .number(look.topics.count { !$0.isInternal }),
            "partitions": .number(look.topics.reduce(0) { $0 + $1.partitions.count }),
            "underReplicated": .number(look.topics.reduce(0) { $0 + $1.underReplicated }),
            "withoutLeader": .number(look.topics.reduce(0) { $0 + $1.withoutLeader }),
        ])
    }
}

extension Dictionary {
    /// The result for one key of a call about it alone.
    ///
    /// - Throws: what kept the cluster from it.
    func result<Found>(_ key: Key) throws(ClientError) -> Found
    where Value == Result<Found, ClientError> {
        guard let result = self[key] else {
            throw .malformedResponse("the answer says nothing of \(key)")
        }
        return try result.get()
    }
}
