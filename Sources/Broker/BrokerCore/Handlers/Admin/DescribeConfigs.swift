import ClusterController
import KafkaProtocol
import KafkaSecurity

extension API {
    /// Broker configs are authorized against the cluster resource.
    static let describeConfigs = API(
        DescribeConfigsRequest.self,
        needs: .named(
            (.describeConfigs, .topic), (.describeConfigs, .group), (.describeConfigs, .cluster))
    ) { DescribeConfigsHandler(loop: $0).describeConfigs($1, $2) }
}

/// DescribeConfigs (key 32): the effective values and their sources, from the published image. Log
/// levels are read from this node.
private struct DescribeConfigsHandler {
    unowned let loop: any RequestServices

    func describeConfigs(_ request: DescribeConfigsRequest, _ context: RequestContext) {
        var response = loop.view.controller.describeConfigs(request)
        for (index, requested) in request.resources.enumerated() {
            let resource = ConfigResource(
                ConfigResourceType(rawValue: requested.resourceType), requested.resourceName)
            let (kind, name) = resource.ruled
            if !loop.allows(.describeConfigs, kind, name, context) {
                response.results[index] = .init(
                    errorCode: kind.refusal.rawValue, errorMessage: kind.refusal.message,
                    resourceType: requested.resourceType, resourceName: requested.resourceName)
            } else if resource.type == .brokerLogger {
                response.results[index] = BrokerLoggers(view: loop.view).describeLevels(
                    response.results[index], requested.configurationKeys)
            }
        }
        loop.respond(response, to: context)
    }
}
