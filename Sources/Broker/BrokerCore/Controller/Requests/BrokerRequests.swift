import ClusterController
import KafkaProtocol
import KafkaWire

extension API {
    static let brokerRegistration = API(
        decided: BrokerRegistrationRequest.self, needsOfCluster: .clusterAction)
    static let brokerHeartbeat = API(
        BrokerHeartbeatRequest.self, needsOfCluster: .clusterAction, isDecidedByController: true
    ) { $0.receiveHeartbeat($1, $2) }
    static let unregisterBroker = API(
        decided: UnregisterBrokerRequest.self, needsOfCluster: .alter)
    static let unregisterController = API(
        decided: UnregisterControllerRequest.self, needsOfCluster: .alter)
    static let allocateProducerIDs = API(
        decided: AllocateProducerIDsRequest.self, needsOfCluster: .clusterAction)
    static let controllerRegistration = API(
        decided: ControllerRegistrationRequest.self, needsOfCluster: .clusterAction)
}

/// Requests from brokers and controllers to the active controller: BrokerRegistration (62),
/// BrokerHeartbeat (63), UnregisterBroker (64), AllocateProducerIds (67), ControllerRegistration
/// (70).
extension BrokerRegistrationRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.collectHeartbeats()
        // A broker in controlled shutdown may be replaced before it finishes.
        let holder = active.image.brokers[brokerID].flatMap {
            !$0.inControlledShutdown && active.sessions.contains($0.id, epoch: $0.epoch) ? $0 : nil
        }
        let result = active.decide { controller, _ in
            controller.registerBroker(
                self, context: context, newEpoch: active.endOffset.rawValue,
                hasValidSession: holder != nil)
        }
        if let holder, result.errorCode == KafkaError.duplicateBrokerRegistration.rawValue {
            active.suspect(holder, replacedBy: self)
        }
        return result
    }
}
extension BrokerRegistrationResponse: TopLevelErrorResponse {}

extension BrokerHeartbeatRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.collectHeartbeats()
        if active.image.brokers[brokerID]?.epoch == brokerEpoch {
            active.recordHeartbeat(
                from: brokerID, epoch: brokerEpoch, metadataOffset: currentMetadataOffset,
                now: active.clock().monotonicMs)
            active.sessions.recordFailed(offlineLogDirs, of: brokerID)
            active.sessions.trackShutdown(of: brokerID, in: active.image)
        }
        let result = active.decide { controller, _ in
            controller.heartbeat(self, sessions: active.sessions)
        }
        if let broker = active.image.brokers[brokerID], broker.epoch == brokerEpoch {
            if broker.inControlledShutdown {
                active.sessions.recordShutdown(of: brokerID, at: active.endOffset.rawValue - 1)
            }
        }
        return result
    }
}
extension BrokerHeartbeatResponse: TopLevelErrorResponse {}

extension UnregisterBrokerRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        let result = active.decide { controller, _ in controller.unregisterBroker(self) }
        if active.image.brokers[brokerID] == nil { active.sessions.end(brokerID) }
        return result
    }
}
extension UnregisterBrokerResponse: ExplainedErrorResponse {}

extension UnregisterControllerRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in controller.unregisterController(self) }
    }
}
extension UnregisterControllerResponse: ExplainedErrorResponse {}

extension AllocateProducerIDsRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in controller.allocateProducerIDs(self) }
    }
}
extension AllocateProducerIDsResponse: TopLevelErrorResponse {}

extension ControllerRegistrationRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        active.decide { controller, _ in controller.registerController(self) }
    }
}
extension ControllerRegistrationResponse: ExplainedErrorResponse {}
