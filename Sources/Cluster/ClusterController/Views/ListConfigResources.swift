import KafkaProtocol

extension ClusterView {
    /// Handles ListConfigResources, which lists the resources that have or can have configs
    /// (KIP-1142).
    ///
    /// Groups and client metrics subscriptions are listed only if they have configs; all topics and
    /// brokers are listed. Version 0 supports only client metrics.
    ///
    /// - Returns: The response. Its error is UNSUPPORTED_VERSION for a type that the version does
    ///   not support.
    public func listConfigResources(
        _ request: ListConfigResourcesRequest, version: Int16
    ) -> ListConfigResourcesResponse {
        var response = ListConfigResourcesResponse()
        let supported = version == 0 ? [.clientMetrics] : ConfigResourceType.all
        var requested = Set(request.resourceTypes.map(ConfigResourceType.init(rawValue:)))
        if requested.isEmpty { requested = Set(supported) }
        guard requested.isSubset(of: supported) else {
            response.errorCode = KafkaError.unsupportedVersion.rawValue
            return response
        }
        for type in supported.reversed() where requested.contains(type) {
            response.configResources += names(of: type).map {
                .init(resourceName: $0, resourceType: type.rawValue)
            }
        }
        return response
    }

    private func names(of type: ConfigResourceType) -> [String] {
        switch type {
        case .topic: image.topics.names
        case .broker, .brokerLogger:
            image.sortedBrokers.filter { $0.endpoint(of: listener) != nil }.map { "\($0.id)" }
        default: image.configs.resources(of: type).map(\.name)
        }
    }
}
