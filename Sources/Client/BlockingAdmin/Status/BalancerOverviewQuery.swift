import KafkaConfig
import MartletClient
import NodeStatus

extension Admin {
    /// Returns the balancer's configs without its status, or `nil` if the broker with the lowest ID
    /// has no balancer. It requires DESCRIBE_CONFIGS on the cluster.
    package func balancerConfigs() async throws(ClientError) -> BalancerOverview? {
        try await balancerConfigs(at: try await activeBrokers()[0])
    }

    /// Returns the brokers that are marked for removal; none if the user lacks DESCRIBE_CONFIGS,
    /// which a reassignment does not require.
    package func markedBrokers() async throws(ClientError) -> Set<Int32> {
        do { return Set(try await balancerConfigs()?.marked ?? []) } catch {
            guard error.kafkaError == .clusterAuthorizationFailed else { throw error }
            return []
        }
    }

    /// Returns `balancerConfigs` with the status.
    ///
    /// - Throws: if no broker reports a status, and one that might could not be queried.
    package func balancer() async throws(ClientError) -> BalancerOverview? {
        let brokers = try await activeBrokers()
        guard var overview = try await balancerConfigs(at: brokers[0]) else { return nil }
        overview.status = try await balancerStatus(
            of: overview.isOff ? [brokers[0]] : brokers)
        return overview
    }

    /// Returns the status that one of `brokers`, which are in ascending order, reports. The first
    /// one runs the balancer unless it is shutting down, so the others are rarely queried.
    ///
    /// - Throws: if none reports it, and one could not be queried.
    package func balancerStatus(
        of brokers: [BrokerID]
    ) async throws(ClientError) -> BalancerStatus? {
        guard let first = brokers.first else { return nil }
        if let found = try await status(.balancer, at: first) { return found }
        let (statuses, errors) = await status(
            .balancer, of: Array(brokers.dropFirst()), limit: BulkLimits.brokers)
        if let found = statuses.min(by: { $0.key < $1.key }) { return found.value }
        if let failed = errors.min(by: { $0.key < $1.key }) { throw failed.value }
        return nil
    }

    /// Sets or deletes `martlet.balance.paused`, which requires ALTER_CONFIGS on the cluster. A
    /// cluster without a balancer accepts the key too, so check `balancerConfigs` first.
    package func setBalancerPaused(_ isPaused: Bool) async throws(ClientError) {
        let change: ConfigChange = isPaused ? .set("true") : .delete
        let resource = ConfigResource(.broker, "")
        let results = try await alterConfigs([
            resource: [ConfigKey.martletBalancePaused.name: change]
        ])
        guard let result = results[resource] else {
            throw .malformedResponse("the response has no result for the cluster-wide configs")
        }
        try result.get()
    }

    /// Returns the unfenced brokers in ascending order, of which there is at least one.
    private func activeBrokers() async throws(ClientError) -> [BrokerID] {
        let brokers = try await describeCluster().nodes.map(\.id).sorted()
        guard !brokers.isEmpty else {
            throw .broker(.brokerNotAvailable, message: "The cluster has no active broker.")
        }
        return brokers
    }

    private func balancerConfigs(
        at broker: BrokerID
    ) async throws(ClientError) -> BalancerOverview? {
        let resource = ConfigResource.broker(broker)
        let results = try await describeConfigs([resource], names: BalancerOverview.keys)
        guard let result = results[resource] else {
            throw .malformedResponse("the response has no result for broker \(broker)")
        }
        var configs: [String: String] = [:]
        for entry in try result.get() { configs[entry.name] = entry.value }
        return BalancerOverview(configs: configs)
    }
}
