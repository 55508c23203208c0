import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaWire

extension API {
    static let describeAcls = API(DescribeAclsRequest.self, needsOfCluster: .describe) {
        ACLHandler(loop: $0).describeAcls($1, $2)
    }
    static let createAcls = API(decided: CreateAclsRequest.self, needsOfCluster: .alter)
    static let deleteAcls = API(decided: DeleteAclsRequest.self, needsOfCluster: .alter)
}

/// DescribeAcls (key 29), CreateAcls (30), DeleteAcls (31). Without an authorizer all three return
/// SECURITY_DISABLED, from which MirrorMaker and other tools infer that there are no ACLs to sync.
private struct ACLHandler {
    unowned let loop: any RequestServices

    func describeAcls(_ request: DescribeAclsRequest, _ context: RequestContext) {
        guard loop.view.authorizer != nil else {
            return loop.respond(request.errorResponse(.securityDisabled), to: context)
        }
        let isLarge = loop.view.image.examinesMoreACLs(than: WorkBudget.slice, for: request)
        loop.respond(to: context, work: isLarge ? .max : 1) { view, _ in
            view.image.describeACLs(request)
        }
    }
}

extension DescribeAclsRequest: RejectableRequest {}
extension DescribeAclsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) {
        errorCode = error.rawValue
        errorMessage = error.message
    }
}

extension CreateAclsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        guard active.decider.settings.authorization != nil else {
            return errorResponse(.securityDisabled)
        }
        return active.decide { active.limited($0.createACLs(self, using: &$1), context) }
    }
    var emptyResponse: CreateAclsResponse {
        CreateAclsResponse(results: creations.map { _ in .init() })
    }
}

extension CreateAclsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) { results.fail(error) }
}
extension CreateAclsResponse.AclCreationResult: ResponseItem {}

extension DeleteAclsRequest: ControllerRequest {
    /// Without an authorizer there are no steps.
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        errorResponse(.securityDisabled)
    }
    func steps(for controller: Controller, _ context: DecisionContext) -> RequestSteps? {
        guard controller.settings.authorization != nil else { return nil }
        var deletion = ACLDeletion(self, in: controller.image)
        return { active in
            deletion.step(in: active.image).map { decision in active.decide { _, _ in decision } }
        }
    }
    var emptyResponse: DeleteAclsResponse {
        DeleteAclsResponse(filterResults: filters.map { _ in .init() })
    }
}

extension DeleteAclsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) { filterResults.fail(error) }
}
extension DeleteAclsResponse.DeleteAclsFilterResult: ResponseItem {}
