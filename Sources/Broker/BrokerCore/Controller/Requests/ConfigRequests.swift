import ClusterController
import KafkaProtocol
import KafkaText
import KafkaWire

extension API {
    static let updateFeatures = API(decided: UpdateFeaturesRequest.self, needsOfCluster: .alter)
    static let alterClientQuotas = API(
        decided: AlterClientQuotasRequest.self, needsOfCluster: .alterConfigs)
    static let alterUserScramCredentials = API(
        decided: AlterUserScramCredentialsRequest.self, needsOfCluster: .alter)
}

/// AlterConfigs (33), IncrementalAlterConfigs (44), UpdateFeatures (57), AlterClientQuotas (49) and
/// AlterUserScramCredentials (51) at the active controller.
extension AlterConfigsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in
            controller.alterConfigs(self, allows: context.allows)
        }
    }
    var emptyResponse: AlterConfigsResponse {
        AlterConfigsResponse(
            responses: resources.map {
                .init(resourceType: $0.resourceType, resourceName: $0.resourceName)
            })
    }
}

extension AlterConfigsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) { responses.fail(error) }
}
extension AlterConfigsResponse.AlterConfigsResourceResponse: ResponseItem {}

extension IncrementalAlterConfigsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, random in
            if isBalancerStep { return controller.takeBalancerStep(self, allows: context.allows) }
            return altersLinks
                ? controller.alterLinks(self, context: context, using: &random)
                : controller.incrementalAlterConfigs(self, allows: context.allows)
        }
    }
    var emptyResponse: IncrementalAlterConfigsResponse {
        IncrementalAlterConfigsResponse(
            responses: resources.map {
                .init(resourceType: $0.resourceType, resourceName: $0.resourceName)
            })
    }
}

extension IncrementalAlterConfigsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) { responses.fail(error) }
}
extension IncrementalAlterConfigsResponse.AlterConfigsResourceResponse: ResponseItem {}

extension UpdateFeaturesRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.updateFeatures(self, context)
    }
}
extension UpdateFeaturesResponse: ExplainedErrorResponse {}

extension AlterClientQuotasRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in
            controller.alterClientQuotas(self).unless(validateOnly)
        }
    }
    var emptyResponse: AlterClientQuotasResponse {
        AlterClientQuotasResponse(
            entries: entries.map { entry in
                .init(
                    entity: entry.entity.map {
                        .init(entityType: $0.entityType, entityName: $0.entityName)
                    })
            })
    }
}

extension AlterClientQuotasResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) { entries.fail(error) }
}
extension AlterClientQuotasResponse.EntryData: ResponseItem {}

extension AlterUserScramCredentialsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in controller.alterUserScramCredentials(self) }
    }
    var emptyResponse: AlterUserScramCredentialsResponse {
        let users = UTF8Set(deletions.map(\.name) + upsertions.map(\.name))
        return AlterUserScramCredentialsResponse(
            results: users.sortedByBytes().map { .init(user: $0) })
    }
}

extension AlterUserScramCredentialsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) { results.fail(error) }
}
extension AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult: ResponseItem {}

extension Decision {
    /// Drops the decision's records if the request is validate-only.
    fileprivate func unless(_ validateOnly: Bool) -> Decision {
        validateOnly ? Decision(response) : self
    }
}
