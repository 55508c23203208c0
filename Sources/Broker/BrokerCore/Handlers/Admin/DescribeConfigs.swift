import ClusterController
import KafkaCoordinators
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
        var statuses: [Int: StatusRequest.Completion] = [:]
        var work = request.resources.count * WorkBudget.operation
        for case (let index, let query?) in queries.enumerated() {
            guard let completion = query.serve() else { return }
            statuses[index] = completion
            work += query.work
        }
        // A key with arguments is the request's only resource, and has no configs to describe.
        let bare = queries.first??.key.definition.arguments == nil ? nil : queries[0]?.success([])
        loop.respond(to: context, work: work) { [statuses] view, permits in
            var response =
                bare.map { .init(results: [$0]) } ?? view.controller.describeConfigs(request)
            for (index, requested) in request.resources.enumerated() {
                let resource = ConfigResource(
                    ConfigResourceType(rawValue: requested.resourceType), requested.resourceName)
                let (kind, name) = resource.ruled
                if let complete = statuses[index] {
                    response.results[index] = complete(response.results[index]) {
                        permits(.describe, .topic, $0, false)
                    }
                } else if !permits(.describeConfigs, kind, name, true) {
                    response.results[index] = .init(
                        errorCode: kind.refusal.rawValue, errorMessage: kind.refusal.message,
                        resourceType: requested.resourceType, resourceName: requested.resourceName)
                } else if resource.type == .brokerLogger {
                    response.results[index] = BrokerLoggers(view: view).describeLevels(
                        response.results[index], requested.configurationKeys)
                }
            }
            return response
        }
    }
}
