import BlockingAdmin
import KafkaConfig
import KafkaProtocol
import KafkaText
import MartletClient

/// Queries each broker's identity and configuration.
struct BrokerQueries {
    let session: TolerantSession
    let clusterID: String

    /// Probes the brokers at their advertised addresses. Returns them sorted by ID.
    func brokers(_ nodes: [ClusterDescription.Node]) -> [ClusterSnapshot.Broker] {
        let clusterID = clusterID
        let probes = session.each(nodes.sorted { $0.id < $1.id }) { node, admin in
            await Self.probe(node, in: clusterID, admin)
        }
        for (broker, error) in probes {
            if let error { session.recordGap(.settings, "broker \(broker.id)", error) }
        }
        var brokers = probes.map(\.broker)
        let failed = brokers.indices.filter {
            if case .connectionFailed = brokers[$0].reachability { true } else { false }
        }
        let closed = ControllerQueries.unreachable(failed.map { brokers[$0].address })
        for index in failed {
            brokers[index].isUnresponsive = !closed.contains(brokers[index].address)
        }
        return brokers
    }

    /// Returns the broker, and the error of a query that failed although the broker is reachable.
    private static func probe(
        _ node: ClusterDescription.Node, in clusterID: String, _ admin: Admin
    ) async -> (broker: ClusterSnapshot.Broker, error: ClientError?) {
        var broker = ClusterSnapshot.Broker(id: node.id.rawValue, address: node.address.description)
        guard !node.isFenced else {
            broker.reachability = .isOffline
            return (broker, nil)
        }
        let resource = ConfigResource.broker(node.id)
        do throws(ClientError) {
            let configs = try await admin.describeConfigs([resource], includingSynonyms: true)
            broker.take(try configs[resource]?.get() ?? [])
        } catch {
            guard let reachability = reachability(error, node) else { return (broker, error) }
            broker.reachability = reachability
            return (broker, nil)
        }
        do throws(ClientError) {
            if let other = try await otherCluster(of: node.id, than: clusterID, admin) {
                broker.reachability = .wrongNode("a broker of another cluster, \(other)")
            }
        } catch { return (broker, error) }
        return (broker, nil)
    }

    /// Classifies a broker's reachability from the error of a request to its address. Returns `nil`
    /// if the broker is reachable.
    private static func reachability(
        _ error: ClientError, _ node: ClusterDescription.Node
    ) -> ClusterSnapshot.Broker.Reachability? {
        switch error {
        // A broker rejects requests for another broker's configs.
        case .broker(.invalidRequest, _): return .wrongNode("another broker of the cluster")
        case .disconnected(let reason):
            return HostNames.isKnown(node.address.host) ? .connectionFailed(reason) : .unknownHost
        case .timedOut:
            return HostNames.isKnown(node.address.host)
                ? .connectionFailed("the request timed out") : .unknownHost
        case .security(.untrustedCertificate), .security(.wrongHostName), .security(.tls):
            return .tlsFailed(error.description)
        default: return nil
        }
    }

    /// Returns the cluster ID of the node at a broker's address, if it differs from `clusterID`.
    private static func otherCluster(
        of id: BrokerID, than clusterID: String, _ admin: Admin
    ) async throws(ClientError) -> String? {
        // ApiVersions v5 verifies the IDs (KIP-1242), whereas DescribeCluster lists all brokers.
        var request = ApiVersionsRequest()
        request.clientSoftwareName = "martlet"
        request.clientSoftwareVersion = "doctor"
        request.clusterID = clusterID
        request.nodeID = id.rawValue
        do throws(ClientError) {
            let reply = try await admin.send(request, to: .broker(id), versions: 5...Int16.max)
            if reply.response.errorCode == 0 { return nil }
        } catch {
            guard case .unsupportedRequest = error else { throw error }
        }
        let response = try await admin.send(DescribeClusterRequest(), to: .broker(id)).response
        return response.errorCode == 0 && response.clusterID != clusterID ? response.clusterID : nil
    }
}

extension ClusterSnapshot.Broker {
    /// Records the broker's configs.
    fileprivate mutating func take(_ entries: [ConfigEntry]) {
        for entry in entries { settings[entry.name] = entry.value }
        // Look for unknown keys only on Martlet nodes. An Apache Kafka broker,
        // which lacks `martlet.durability`, supports a different set of keys.
        guard settings["martlet.durability"] != nil else { return }
        let given = entries.filter { entry in
            entry.synonyms.contains { $0.name == entry.name && $0.source == .staticBroker }
        }
        let kinds = ConfigKeyKinds(
            Dictionary(given.map { ($0.name, $0.value ?? "") }, uniquingKeysWith: { $1 }))
        unknownSettings = kinds.unknown
    }
}

extension NodeMetrics {
    /// Fetches a broker's metrics over HTTP, from `address` or else from its configured listener.
    static func fetch(
        _ broker: ClusterSnapshot.Broker, at address: BrokerAddress?
    ) async throws(QueryError) -> NodeMetrics {
        let address = if let address { address } else { try listener(of: broker) }
        let begin = Clocks.wall
        let text = try await MetricsQuery.text(address, "/metrics?detail=summary")
        let metrics = NodeMetrics(text, queried: begin...max(begin, Clocks.wall))
        guard metrics.isOf(broker) else {
            let who = metrics.brokerID.map { "broker \($0) at \(metrics.address ?? "?")" }
            throw .init(
                reason: "the HTTP listener at \(address) belongs to \(who ?? "another service")")
        }
        return metrics
    }

    /// Returns the address of a broker's HTTP listener, according to its configs.
    static func listener(
        of broker: ClusterSnapshot.Broker
    ) throws(QueryError) -> BrokerAddress {
        guard !broker.settings.isEmpty else {
            throw .init(
                reason: "the broker's configs, which name its HTTP listener, cannot be read; grant "
                    + "DESCRIBE_CONFIGS on the cluster, or specify the listener with --metrics "
                    + "\(broker.id)=HOST:PORT")
        }
        guard let setting = broker.settings["martlet.admin.listener"] else {
            throw .init(reason: "the broker is not a Martlet node")
        }
        guard let listener = try? BrokerAddress.list(setting).first,
            let own = try? BrokerAddress.list(broker.address).first
        else {
            throw .init(reason: "the broker has no HTTP listener (martlet.admin.listener is empty)")
        }
        if ["0.0.0.0", "::"].contains(listener.host) {
            return BrokerAddress(host: own.host, port: listener.port)
        }
        let isLoopback = HostPort(host: listener.host, port: Int(listener.port)).isLoopback
        guard !isLoopback || HostNames.isLocal(own.host) else {
            throw .init(
                reason: "the broker's HTTP listener \(listener) accepts only local connections; "
                    + "run this command on its machine, or specify a tunnel with --metrics "
                    + "\(broker.id)=HOST:PORT")
        }
        return listener
    }

    /// Returns whether these metrics belong to the broker, and not to another node on the same
    /// machine.
    private func isOf(_ broker: ClusterSnapshot.Broker) -> Bool {
        // Without the configs, the broker's other listeners are unknown.
        guard !broker.settings.isEmpty else { return brokerID == broker.id }
        let known = [
            broker.address, broker.settings["listeners"], broker.settings["advertised.listeners"],
        ]
        let ports = known.compactMap(\.self).flatMap { $0.split(separator: ",") }
            .map { $0.split(separator: ":").last }
        return brokerID == broker.id && ports.contains(address?.split(separator: ":").last)
    }
}
