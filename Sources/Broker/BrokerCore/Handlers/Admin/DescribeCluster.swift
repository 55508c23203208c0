import ClusterController
import KafkaCoordinators
import KafkaProtocol

extension API {
    /// Brokers require no permission. Controllers, which clients rarely reach, require ALTER on the
    /// cluster.
    static let describeCluster = API(
        DescribeClusterRequest.self, needs: .named((.alter, .cluster))
    ) { DescribeClusterHandler(loop: $0).describeCluster($1, $2) }
    static let describeTopicPartitions = API(
        DescribeTopicPartitionsRequest.self, needs: .named((.describe, .topic))
    ) { DescribeClusterHandler(loop: $0).describeTopicPartitions($1, $2) }
    static let listConfigResources = API(
        ListConfigResourcesRequest.self, needsOfCluster: .describeConfigs
    ) { DescribeClusterHandler(loop: $0).listConfigResources($1, $2) }
    static let describeClientQuotas = API(
        DescribeClientQuotasRequest.self, needsOfCluster: .describeConfigs
    ) { DescribeClusterHandler(loop: $0).describeClientQuotas($1, $2) }
    static let describeUserScramCredentials = API(
        DescribeUserScramCredentialsRequest.self, needsOfCluster: .describe
    ) { DescribeClusterHandler(loop: $0).describeUserScramCredentials($1, $2) }
}

extension ListConfigResourcesRequest: RejectableRequest {}
extension ListConfigResourcesResponse: TopLevelErrorResponse {}
extension DescribeClientQuotasRequest: RejectableRequest {}
extension DescribeClientQuotasResponse: ExplainedErrorResponse {}
extension DescribeUserScramCredentialsRequest: RejectableRequest {}
extension DescribeUserScramCredentialsResponse: ExplainedErrorResponse {}

/// Requests that are served directly from the metadata image.
private struct DescribeClusterHandler {
    unowned let loop: any RequestServices

    func describeCluster(_ request: DescribeClusterRequest, _ context: RequestContext) {
        if context.serves.contains(.controller), !loop.view.allows(.alter, context) {
            let error = KafkaError.clusterAuthorizationFailed
            return loop.respond(
                DescribeClusterResponse(errorCode: error.rawValue, errorMessage: error.message),
                to: context)
        }
        let cluster = loop.view.cluster(for: context)
        var response =
            context.serves.contains(.controller)
            ? cluster.describeControllers(
                request, version: context.apiVersion, active: loop.view.activeControllerID)
            : cluster.describeCluster(request, version: context.apiVersion)
        if request.includeClusterAuthorizedOperations, response.errorCode == 0 {
            response.clusterAuthorizedOperations = loop.view.clusterOperations(context)
        }
        loop.respond(response, to: context)
    }

    func describeTopicPartitions(
        _ request: DescribeTopicPartitionsRequest, _ context: RequestContext
    ) {
        let isNamed = !request.topics.isEmpty
        let topics = isNamed ? request.topics.count : loop.view.image.topics.count
        loop.respond(to: context, work: topics * WorkBudget.operation) { view, permits in
            var response = view.cluster(for: context).describeTopicPartitions(
                request, limit: view.settings.maxPartitionsPerResponse
            ) { permits(.describe, .topic, $0, isNamed) }
            for index in response.topics.indices {
                guard let name = response.topics[index].name,
                    response.topics[index].errorCode != KafkaError.topicAuthorizationFailed.rawValue
                else { continue }
                response.topics[index].topicAuthorizedOperations = view.operations(
                    on: .topic, name, context, permits)
            }
            return response
        }
    }

    /// ListConfigResources (key 74).
    func listConfigResources(_ request: ListConfigResourcesRequest, _ context: RequestContext) {
        let image = loop.view.image
        loop.respond(to: context, work: image.topics.count + image.configs.count) { view, _ in
            view.cluster(for: context).listConfigResources(request, version: context.apiVersion)
        }
    }

    /// DescribeClientQuotas (48): the quotas in the metadata.
    func describeClientQuotas(_ request: DescribeClientQuotasRequest, _ context: RequestContext) {
        let count = request.exactEntity == nil ? loop.view.image.quotas.count : 1
        loop.respond(to: context, work: count) { view, _ in view.image.describeClientQuotas(request)
        }
    }

    /// DescribeUserScramCredentials (50): the users that have credentials in the metadata, without
    /// secrets.
    func describeUserScramCredentials(
        _ request: DescribeUserScramCredentialsRequest, _ context: RequestContext
    ) {
        let named = request.users?.count ?? 0
        loop.respond(to: context, work: named > 0 ? named : loop.view.image.security.scram.count) {
            view, _ in view.image.describeUserScramCredentials(request)
        }
    }
}
