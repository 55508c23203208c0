import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaWire

/// This node's log levels (`broker-loggers`). They are held in memory, and changes apply
/// immediately.
struct BrokerLoggers {
    let view: BrokerView

    /// Returns this node's log levels, filtered by `keys`.
    func describeLevels(
        _ requested: DescribeConfigsResponse.DescribeConfigsResult, _ keys: [String]?
    ) -> DescribeConfigsResponse.DescribeConfigsResult {
        var result = requested
        if let fault = nodeMismatch(requested.resourceName) {
            result.errorCode = KafkaError.invalidRequest.rawValue
            result.errorMessage = fault
            return result
        }
        result.errorCode = KafkaError.none.rawValue
        result.errorMessage = ""
        let levels = view.logLevels.value
        result.configs = EventComponent.allCases.filter { keys?.contains($0.rawValue) ?? true }
            .map {
                .init(
                    name: $0.rawValue, value: levels[$0].rawValue,
                    configSource: ConfigSource.dynamicBrokerLogger.rawValue)
            }
        return result
    }

    /// Changes log levels if `request` contains nothing else. Returns `nil` if the request is for
    /// the controller. As in Kafka, a controller listener requires CLUSTER_ACTION, and a broker
    /// listener ALTER_CONFIGS.
    func alterLevels(
        _ request: IncrementalAlterConfigsRequest, _ context: RequestContext
    ) -> IncrementalAlterConfigsResponse? {
        let type = ConfigResourceType.brokerLogger.rawValue
        guard !request.resources.isEmpty, request.resources.allSatisfy({ $0.resourceType == type })
        else { return nil }
        let isController = context.serves.contains(.controller)
        let mayAlter = view.allows(isController ? .clusterAction : .alterConfigs, context)
        var response = IncrementalAlterConfigsResponse()
        for resource in request.resources {
            let fault =
                mayAlter
                ? setLevels(resource, onlyChecks: request.validateOnly)
                : (.clusterAuthorizationFailed, KafkaError.clusterAuthorizationFailed.message)
            response.responses.append(
                .init(
                    errorCode: fault?.error.rawValue ?? 0, errorMessage: fault?.message,
                    resourceType: type, resourceName: resource.resourceName))
        }
        return response
    }

    private func setLevels(
        _ resource: IncrementalAlterConfigsRequest.AlterConfigsResource, onlyChecks: Bool
    ) -> (error: KafkaError, message: String)? {
        if let fault = nodeMismatch(resource.resourceName) { return (.invalidRequest, fault) }
        var levels = view.logLevels.value
        for config in resource.configs {
            guard let component = EventComponent(rawValue: config.name) else {
                let known = EventComponent.allCases.map(\.rawValue).joined(separator: ", ")
                return (
                    .invalidConfig,
                    "Logger \(config.name) does not exist; valid loggers are: \(known)"
                )
            }
            switch config.configOperation {
            case 0:
                guard let level = EventLevel(rawValue: (config.value ?? "").uppercased()) else {
                    let known = EventLevel.allCases.map(\.rawValue).joined(separator: ", ")
                    return (
                        .invalidConfig,
                        "Invalid log level \(config.value ?? "null") for logger \(config.name); "
                            + "valid levels are: \(known)"
                    )
                }
                levels.set(component, to: level)
            case 1 where component == .root:
                return (.invalidRequest, "The root logger needs a level. Set it to INFO instead")
            case 1: levels.set(component, to: nil)
            default:
                return (.invalidRequest, "Log levels support only the SET and DELETE operations")
            }
        }
        if !onlyChecks { view.logLevels.value = levels }
        return nil
    }

    /// Returns an error message if `name` is not this node's id, otherwise `nil`.
    private func nodeMismatch(_ name: String) -> String? {
        name == "\(view.settings.nodeID.rawValue)"
            ? nil
            : "Log levels are per node: the request for node \(name) was sent to node "
                + "\(view.settings.nodeID.rawValue)"
    }
}
