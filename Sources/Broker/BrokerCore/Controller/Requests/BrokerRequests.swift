import ClusterController
import KafkaProtocol
import KafkaWire

extension API {
    static let brokerRegistration = API(
        decided: BrokerRegistrationRequest.self, needsOfCluster: .clusterAction)
    static let brokerHeartbeat = API(
        BrokerHeartbeatRequest.self, needsOfCluster: .clusterAction, isDecidedByController: true
    ) { loop, request, context in
        loop.connections[context.connection]?.broker = (request.brokerID, request.brokerEpoch)
        loop.toController(request, context)
    }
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
        let now = active.clock().monotonicMs
        return active.decide { controller, _ in
            let known = controller.image.brokers[brokerID]
            return controller.registerBroker(
                self, context: context, newEpoch: active.endOffset.rawValue,
                hasValidSession: known.map {
                    // A broker in controlled shutdown may be replaced before it finishes.
                    !$0.inControlledShutdown
                        && active.sessions.isValid(brokerID, epoch: $0.epoch, now: now)
                } ?? false)
        }
    }
}
extension BrokerRegistrationResponse: TopLevelErrorResponse {}

extension BrokerHeartbeatRequest: ControllerRequest {
    func response(by active: ActiveController, _ context: DecisionContext) -> Response {
        if active.image.brokers[brokerID]?.epoch == brokerEpoch {
            active.heard(from: brokerID, epoch: brokerEpoch, metadataOffset: currentMetadataOffset)
            active.sessions.recordFailed(offlineLogDirs, of: brokerID)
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

extension ActiveController {
    /// Renews the session of a broker that has made contact.
    func heard(from broker: Int32, epoch: Int64, metadataOffset: Int64) {
        timers.recordHeartbeat(broker)
        sessions.touch(
            broker, epoch: epoch, metadataOffset: metadataOffset, now: clock().monotonicMs)
    }
}
