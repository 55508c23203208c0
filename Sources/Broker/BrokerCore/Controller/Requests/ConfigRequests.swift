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
    func answer(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in
            controller.alterConfigs(self, allows: context.allows).unless(validateOnly)
        }
    }
    var blankAnswer: AlterConfigsResponse {
        AlterConfigsResponse(
            responses: resources.map {
                .init(resourceType: $0.resourceType, resourceName: $0.resourceName)
            })
    }
}

extension AlterConfigsResponse: RefusableResponse {
    mutating func fail(_ error: KafkaError) { responses.fail(error) }
}
extension AlterConfigsResponse.AlterConfigsResourceResponse: AnswerItem {}

extension IncrementalAlterConfigsRequest: ControllerRequest {
    func answer(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in
            controller.incrementalAlterConfigs(self, allows: context.allows).unless(validateOnly)
        }
    }
    var blankAnswer: IncrementalAlterConfigsResponse {
        IncrementalAlterConfigsResponse(
            responses: resources.map {
                .init(resourceType: $0.resourceType, resourceName: $0.resourceName)
            })
    }
}

extension IncrementalAlterConfigsResponse: RefusableResponse {
    mutating func fail(_ error: KafkaError) { responses.fail(error) }
}
extension IncrementalAlterConfigsResponse.AlterConfigsResourceResponse: AnswerItem {}

extension UpdateFeaturesRequest: ControllerRequest {
    func answer(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.updateFeatures(self, context)
    }
}
extension UpdateFeaturesResponse: WholeResponse {}

extension AlterClientQuotasRequest: ControllerRequest {
    func answer(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in
            controller.alterClientQuotas(self).unless(validateOnly)
        }
    }
    var blankAnswer: AlterClientQuotasResponse {
        AlterClientQuotasResponse(
            entries: entries.map { entry in
                .init(
                    entity: entry.entity.map {
                        .init(entityType: $0.entityType, entityName: $0.entityName)
                    })
            })
    }
}

extension AlterClientQuotasResponse: RefusableResponse {
    mutating func fail(_ error: KafkaError) { entries.fail(error) }
}
extension AlterClientQuotasResponse.EntryData: AnswerItem {}

extension AlterUserScramCredentialsRequest: ControllerRequest {
    func answer(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in controller.alterUserScramCredentials(self) }
    }
    var blankAnswer: AlterUserScramCredentialsResponse {
        let users = UTF8Set(deletions.map(\.name) + upsertions.map(\.name))
        return AlterUserScramCredentialsResponse(
            results: users.sortedByBytes().map { .init(user: $0) })
    }
}

extension AlterUserScramCredentialsResponse: RefusableResponse {
    mutating func fail(_ error: KafkaError) { results.fail(error) }
}
extension AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult: AnswerItem {}

extension Decision {
    /// Drops the decision's records if the request is validate-only.
    fileprivate func unless(_ validateOnly: Bool) -> Decision {
        validateOnly ? Decision(response) : self
    }
}
