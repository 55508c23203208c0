import ClusterController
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
        let isDisabled = loop.view.authorizer == nil
        loop.respond(
            isDisabled
                ? request.errorResponse(.securityDisabled) : loop.view.image.describeACLs(request),
            to: context)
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
        return active.decide { $0.createACLs(self, using: &$1) }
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
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        guard active.decider.settings.authorization != nil else {
            return errorResponse(.securityDisabled)
        }
        return active.decide { controller, _ in controller.deleteACLs(self) }
    }
    var emptyResponse: DeleteAclsResponse {
        DeleteAclsResponse(filterResults: filters.map { _ in .init() })
    }
}

extension DeleteAclsResponse: RejectableResponse {
    mutating func fail(_ error: KafkaError) { filterResults.fail(error) }
}
extension DeleteAclsResponse.DeleteAclsFilterResult: ResponseItem {}
