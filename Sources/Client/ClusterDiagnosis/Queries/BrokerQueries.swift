import KafkaConfig
import KafkaProtocol
import KafkaText
import MartletClient
import BlockingAdmin

/// Queries each broker's identity and configuration.
struct BrokerQueries {
    let session: TolerantSession
    let clusterID: String

    /// Probes the brokers at their advertised addresses.
    func brokers(_ nodes: [ClusterDescription.Node]) -> [ClusterSnapshot.Broker] {
        let queried = nodes.filter { !$0.isFenced && HostNames.isKnown($0.address.host) }
        let resources = queried.map { ConfigResource.broker($0.id) }
        let configs = session.call(.settings) {
            try await $0.describeConfigs(resources, includingSynonyms: true)
        }
        return nodes.map { node in
            var broker = ClusterSnapshot.Broker(
                id: node.id.rawValue, address: node.address.description)
            if node.isFenced {
                broker.reachability = .isOffline
            } else if !queried.contains(node) {
                broker.reachability = .unknownHost
            } else {
                switch configs?[.broker(node.id)] {
                case .success(let entries)?:
                    broker.reachability = verifyCluster(for: node.id)
                    broker.take(entries)
                case .failure(let error)?: broker.reachability = reachability(error, node.id)
                case nil: break
                }
            }
            return broker
        }
    }

    /// Classifies a broker's reachability from the error of a request to its address.
    private func reachability(_ error: ClientError, _ id: BrokerID)
        -> ClusterSnapshot.Broker.Reachability
    {
        switch error {
        // A broker rejects requests for another broker's configs.
        case .broker(.invalidRequest, _): return .wrongNode("another broker of the cluster")
        case .disconnected(let reason): return .connectionFailed(reason)
        case .timedOut: return .connectionFailed("the request timed out")
        case .security(.untrustedCertificate), .security(.wrongHostName), .security(.tls):
            return .tlsFailed(error.description)
        default:
            session.recordGap(.settings, "broker \(id)", error.cause)
            return .reachable
        }
    }

    /// Checks whether the broker at this ID's address belongs to this cluster.
    private func verifyCluster(for id: BrokerID) -> ClusterSnapshot.Broker.Reachability {
        let response = session.call(.settings, "broker \(id)") {
            try await $0.send(DescribeClusterRequest(), to: .broker(id)).response
        }
        guard let response, response.errorCode == 0, response.clusterID != clusterID else {
            return .reachable
        }
        return .wrongNode("a broker of another cluster, \(response.clusterID)")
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
    ) throws(QueryError) -> NodeMetrics {
        let address = if let address { address } else { try listener(of: broker) }
        let begin = Clocks.wall
        let text = try MetricsQuery.text(address)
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
