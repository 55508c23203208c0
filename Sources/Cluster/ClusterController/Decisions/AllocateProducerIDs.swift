import KafkaProtocol
import KafkaWire

extension Controller {
    /// The number of producer ids in a block.
    public static let producerIDBlockSize: Int32 = 1000

    /// Allocates a block of unused producer ids to a broker (KIP-730).
    ///
    /// - Returns: The decision. Its error is STALE_BROKER_EPOCH for a stale broker, or
    ///   UNKNOWN_SERVER_ERROR once the ids are exhausted.
    public func allocateProducerIDs(
        _ request: AllocateProducerIDsRequest
    ) -> Decision<AllocateProducerIDsResponse> {
        var decision = Decision(AllocateProducerIDsResponse())
        guard let broker = image.brokers[request.brokerID], broker.epoch == request.brokerEpoch
        else {
            decision.response.errorCode = KafkaError.staleBrokerEpoch.rawValue
            return decision
        }
        let first = max(image.nextProducerID, 0)
        let (next, overflows) = first.addingReportingOverflow(Int64(Self.producerIDBlockSize))
        if overflows {
            decision.response.errorCode = KafkaError.unknownServerError.rawValue
            return decision
        }
        decision.records = [
            .producerIDsRecord(
                ProducerIDsRecord(
                    brokerID: request.brokerID, brokerEpoch: request.brokerEpoch,
                    nextProducerID: next))
        ]
        decision.response.producerIDStart = first
        decision.response.producerIDLen = Self.producerIDBlockSize
        return decision
    }
}
