import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage

extension PartitionCell {
    /// Removes the producers that have been idle for `producer.id.expiration.ms`. The lock is
    /// released after each step, so that appends do not wait for the whole table.
    ///
    /// - Parameter now: milliseconds since the epoch.
    package func expireProducers(now: Int64) {
        var next: ProducerID? = ProducerID(.min)
        while let start = next {
            next = locked {
                $0.currentEpoch == nil ? nil : $0.log.expireProducers(now: now, from: start)
            }
        }
    }
}

extension DescribeProducersResponse.PartitionResponse {
    /// Returns this response with `producers` as its active producers (KIP-664), or with
    /// MESSAGE_TOO_LARGE if there are more than `limit`.
    package func listing(
        _ producers: ProducerStates, limit: Int = WireLimits.responseArrayElements
    ) -> Self {
        var response = self
        guard producers.count <= limit else {
            response.errorCode = KafkaError.messageTooLarge.rawValue
            response.errorMessage =
                "The partition has \(producers.count) producer ids, and a response can list at most "
                + "\(limit). Lower producer.id.expiration.ms, so that idle ones expire."
            return response
        }
        response.activeProducers = producers.map {
            // After a batch, `lastTimestamp` also depends on this replica's clock.
            let endsWithMarker = $0.coordinatorEpoch >= 0 && $0.currentTxnFirstOffset == nil
            let batch = endsWithMarker ? nil : $0.lastBatch
            return .init(
                producerID: $0.producerID.rawValue, producerEpoch: Int32($0.producerEpoch),
                lastSequence: $0.lastSequence, lastTimestamp: batch?.timestamp ?? $0.lastTimestamp,
                coordinatorEpoch: $0.coordinatorEpoch,
                currentTxnStartOffset: $0.currentTxnFirstOffset?.rawValue ?? -1)
        }
        return response
    }
}
