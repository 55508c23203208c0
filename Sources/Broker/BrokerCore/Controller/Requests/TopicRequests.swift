import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire

extension API {
    /// CREATE permission on the cluster allows creating any topic. A read-only topic also needs
    /// ALTER on the cluster.
    static let createTopics = API(
        decided: CreateTopicsRequest.self,
        needs: .named(
            (.create, .cluster), (.create, .topic), (.describeConfigs, .topic), (.alter, .cluster)))
    static let deleteTopics = API(
        decided: DeleteTopicsRequest.self,
        needs: .named((.delete, .cluster), (.delete, .topic), (.describe, .topic)))
    static let createPartitions = API(
        decided: CreatePartitionsRequest.self, needs: .named((.alter, .topic)))
}

/// CreateTopics (19), DeleteTopics (20), CreatePartitions (37) at the active controller.
extension CreateTopicsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        let response = active.decide { $0.createTopics(self, context: context, using: &$1) }
        guard !validateOnly else { return response }
        let created = Set(response.topics.filter { $0.errorCode == 0 }.map(\.name))
        for topic in topics where created.contains(topic.name) {
            guard let reason = active.decider.defaultTieringObstacle(for: topic) else { continue }
            active.report(.store(.topicNotTiered(topic.name, reason: reason)))
        }
        return response
    }
    var emptyResponse: CreateTopicsResponse {
        CreateTopicsResponse(topics: topics.map { .init(name: $0.name) })
    }
}

extension CreateTopicsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) { topics.fail(error) }
}
extension CreateTopicsResponse.CreatableTopicResult: ResponseItem {}

extension DeleteTopicsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        guard active.decider.brokerConfigs.flag(.deleteTopicEnable) else {
            // Versions before 3 do not support TOPIC_DELETION_DISABLED.
            return errorResponse(
                context.requestVersion < 3 ? .invalidRequest : .topicDeletionDisabled)
        }
        return active.decide { controller, _ in
            let decision = controller.deleteTopics(self, context: context)
            return active.hasStore ? controller.deferringDeletions(in: decision) : decision
        }
    }
    var emptyResponse: DeleteTopicsResponse {
        DeleteTopicsResponse(
            responses: topicNames.map { .init(name: $0) }
                + topics.map { .init(name: $0.name, topicID: $0.topicID) })
    }
}

extension DeleteTopicsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) { responses.fail(error) }
}
extension DeleteTopicsResponse.DeletableTopicResult: ResponseItem {}

extension CreatePartitionsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { $0.createPartitions(self, context: context, using: &$1) }
    }
    var emptyResponse: CreatePartitionsResponse {
        CreatePartitionsResponse(results: topics.map { .init(name: $0.name) })
    }
}

extension CreatePartitionsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) { results.fail(error) }
}
extension CreatePartitionsResponse.CreatePartitionsTopicResult: ResponseItem {}
