import KafkaProtocol
import KafkaWire

extension Controller {
    /// Handles UnregisterBroker, which also removes the broker from every ISR and ELR.
    ///
    /// - Returns: The decision. Its error is BROKER_ID_NOT_REGISTERED for an unknown broker.
    public func unregisterBroker(
        _ request: UnregisterBrokerRequest
    ) -> Decision<UnregisterBrokerResponse> {
        var decision = Decision(UnregisterBrokerResponse(), isAtomic: false)
        guard let broker = image.brokers[request.brokerID] else {
            decision.response.errorCode = KafkaError.brokerIDNotRegistered.rawValue
            decision.response.errorMessage =
                "Broker ID \(request.brokerID) is not currently registered"
            return decision
        }
        decision.response.errorMessage = nil
        decision.records = partitionChanges(after: .lostUnflushedData(broker.id))
        decision.records.append(
            .unregisterBrokerRecord(
                UnregisterBrokerRecord(brokerID: broker.id, brokerEpoch: broker.epoch)))
        return decision
    }
}
