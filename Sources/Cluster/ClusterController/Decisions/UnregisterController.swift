import KafkaProtocol
import KafkaWire

extension Controller {
    /// Handles UnregisterController (KIP-1312).
    ///
    /// - Returns: The decision. Its error is UNSUPPORTED_VERSION if `metadata.version` is too old,
    ///   INVALID_REQUEST for this controller, or CONTROLLER_ID_NOT_REGISTERED for an unknown one.
    public func unregisterController(
        _ request: UnregisterControllerRequest
    ) -> Decision<UnregisterControllerResponse> {
        var decision = Decision(UnregisterControllerResponse())
        guard image.metadataVersion.supportsControllerUnregistration else {
            decision.response.errorCode = KafkaError.unsupportedVersion.rawValue
            decision.response.errorMessage =
                "The current MetadataVersion is too old to support controller unregistration."
            return decision
        }
        guard request.controllerID != settings.nodeID else {
            decision.response.errorCode = KafkaError.invalidRequest.rawValue
            decision.response.errorMessage =
                "Controller cannot unregister itself while it is active."
            return decision
        }
        guard image.controllers[request.controllerID] != nil else {
            decision.response.errorCode = KafkaError.controllerIDNotRegistered.rawValue
            decision.response.errorMessage =
                "Controller ID \(request.controllerID) is not currently registered."
            return decision
        }
        decision.response.errorMessage = nil
        decision.records = [
            .unregisterControllerRecord(
                UnregisterControllerRecord(controllerID: request.controllerID))
        ]
        return decision
    }
}
