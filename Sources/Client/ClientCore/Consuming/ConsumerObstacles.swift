import KafkaProtocol
package import KafkaWire

/// Explains why a consumer receives no records.
extension ConsumerCore {
    /// The first reason for which an assigned or subscribed partition cannot be read.
    public var obstacle: String? {
        guard !isClosed, sessionsEnd == nil, !order.isEmpty || group?.subscription != nil else {
            return nil
        }
        if let problem = network.lastProblem { return "no broker is reachable; \(problem)" }
        if let problem = group?.obstacle { return problem }
        if case .topics(let names)? = group?.subscription,
            let problem = names.lazy.compactMap(obstacle(ofTopic:)).first
        {
            return problem
        }
        return order.lazy.compactMap(obstacle(of:)).first
    }

    /// Returns the partitions that an error of a poll has stopped, and that are not retried yet.
    package func partitions(stoppedBy error: ClientError) -> [TopicPartition] {
        order.filter { id in
            guard case .failed(let cause, _)? = partitions[id]?.state else { return false }
            // A batch that the reader cannot decode leaves no cause.
            if cause == nil, case .corruptRecords = error { return true }
            return cause == error
        }
    }

    private func obstacle(ofTopic name: String) -> String? {
        network.metadata.topics[name]?.error.map { "the metadata of topic \(name) has \($0.name)" }
    }

    private func obstacle(of id: TopicPartition) -> String? {
        guard let partition = partitions[id], !partition.isPaused else { return nil }
        if partition.handlerTicket != nil { return "the rebalance handler has not returned" }
        if let problem = obstacle(ofTopic: id.topic) { return problem }
        switch partition.state {
        case .failed(let error?, _): return "\(id) has stopped: \(error)"
        case .failed: return "\(id) has stopped until a seek"
        case .awaitingCommitted: return "the committed offset of \(id) is not available"
        case .unknown, .requesting, .fetching, .validating: break
        }
        guard network.metadata.topics[id.topic] != nil else { return nil }
        guard let leader = network.metadata.partition(id)?.leader else {
            return "\(id) does not exist"
        }
        if leader == .none { return "\(id) has no leader" }
        return network.unreachable(.broker(leader), after: 0).map {
            "broker \(leader), the leader of \(id), is unreachable: \($0)"
        }
    }
}

extension ConsumerGroup {
    fileprivate var obstacle: String? {
        if let failure { return "the consumer has left group \(settings.id): \(failure)" }
        if revocation != nil { return "the rebalance handler has not returned" }
        guard subscription != nil, departure == nil, !member.isStable else { return nil }
        return "the consumer is waiting to join group \(settings.id)"
    }
}
