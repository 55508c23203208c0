import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    static let createDelegationToken = API(
        CreateDelegationTokenRequest.self, needs: .named((.createTokens, .user)),
        isDecidedByController: true
    ) { DelegationTokenHandler(loop: $0).decideToken($1, $2) }
    /// Allowed for a caller who holds the token and is its owner or a renewer.
    static let renewDelegationToken = API(
        RenewDelegationTokenRequest.self, needs: .open, isDecidedByController: true
    ) { DelegationTokenHandler(loop: $0).decideToken($1, $2) }
    static let expireDelegationToken = API(
        ExpireDelegationTokenRequest.self, needs: .open, isDecidedByController: true
    ) { DelegationTokenHandler(loop: $0).decideToken($1, $2) }
    static let describeDelegationToken = API(
        DescribeDelegationTokenRequest.self,
        needs: .named((.describe, .delegationToken), (.describeTokens, .user))
    ) { DelegationTokenHandler(loop: $0).describeTokens($1, $2) }
}

/// CreateDelegationToken (key 38), RenewDelegationToken (39), ExpireDelegationToken (40) and
/// DescribeDelegationToken (41): tokens with which applications authenticate on behalf of a user
/// (KIP-48).
private struct DelegationTokenHandler {
    unowned let loop: any RequestServices

    /// Token requests are denied to anonymous clients and to clients that authenticated with a
    /// token.
    private func mayUseTokens(_ context: RequestContext) -> Bool {
        context.requester.principal != .anonymous && !context.requester.usesToken
    }

    func decideToken(_ request: some ControllerRequest, _ context: RequestContext) {
        guard mayUseTokens(context) else {
            return loop.respond(
                request.errorResponse(.delegationTokenRequestNotAllowed), to: context)
        }
        loop.toController(request, context)
    }

    func describeTokens(_ request: DescribeDelegationTokenRequest, _ context: RequestContext) {
        guard mayUseTokens(context) else {
            let error = KafkaError.delegationTokenRequestNotAllowed.rawValue
            return loop.respond(DescribeDelegationTokenResponse(errorCode: error), to: context)
        }
        let own = context.requester.principal.description
        let count = loop.view.controller.tokenCount(of: request, limit: WorkBudget.slice)
        loop.respond(to: context, work: count * WorkBudget.operation) { view, permits in
            view.controller.describeDelegationTokens(request, version: context.apiVersion) {
                token in
                ([token.owner, token.requester] + token.renewers).containsBytes(of: own)
                    || permits(.describe, .delegationToken, token.tokenID, false)
                    || permits(.describeTokens, .user, token.owner, false)
            }
        }
    }
}

extension CreateDelegationTokenRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { $0.createDelegationToken(self, context: context, using: &$1) }
    }
}
extension CreateDelegationTokenResponse: TopLevelErrorResponse {}

extension RenewDelegationTokenRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in
            controller.renewDelegationToken(self, context: context)
        }
    }
}
extension RenewDelegationTokenResponse: TopLevelErrorResponse {}

extension ExpireDelegationTokenRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in
            controller.expireDelegationToken(self, context: context)
        }
    }
}
extension ExpireDelegationTokenResponse: TopLevelErrorResponse {}
