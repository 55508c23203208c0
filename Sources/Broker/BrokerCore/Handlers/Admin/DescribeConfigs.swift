import ClusterController
import KafkaProtocol
import KafkaSecurity
import NodeStatus

extension API {
    /// Broker configs are authorized against the cluster resource.
    static let describeConfigs = API(
        DescribeConfigsRequest.self,
        needs: .named(
            (.describeConfigs, .topic), (.describeConfigs, .group), (.describeConfigs, .cluster))
    ) { DescribeConfigsHandler(loop: $0).describeConfigs($1, $2) }
}

/// DescribeConfigs (key 32): the effective values and their sources, from the published image. Log
/// levels are read from this node, and a `StatusKey` is served by its `StatusRequest`.
private struct DescribeConfigsHandler {
    unowned let loop: BrokerLoop

    func describeConfigs(_ request: DescribeConfigsRequest, _ context: RequestContext) {
        let queries = request.resources.map {
            StatusRequest($0, isOnlyResource: request.resources.count == 1, context, on: loop)
        }
        var response =
            if case let query?? = queries.first, query.key.definition.arguments != nil {
                DescribeConfigsResponse(results: [query.success([])])
            } else {
                loop.view.controller.describeConfigs(request)
            }
        for (index, requested) in request.resources.enumerated() {
            let resource = ConfigResource(
                ConfigResourceType(rawValue: requested.resourceType), requested.resourceName)
            let (kind, name) = resource.ruled
            if let query = queries[index] {
                guard let result = query.serve(response.results[index]) else { return }
                response.results[index] = result
            } else if !loop.allows(.describeConfigs, kind, name, context) {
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
