import KafkaProtocol
import KafkaWire

/// Reports the errors that keep a consumer from reading. A poll throws an error only once for each
/// attempt, and never a retriable one, so an empty poll does not show that a topic is idle.
extension ConsumerCore {
    /// The errors of the last attempts to reach the brokers, to join the group, and to read each
    /// partition that is not paused. Each lasts until an attempt succeeds. Empty for an idle topic
    /// and during a rebalance.
    package var readErrors: [ClientError] {
        guard !isClosed, sessionsEnd == nil, !order.isEmpty || group?.subscription != nil else {
            return []
        }
        if let error = terminalError ?? network.rejection { return [error] }
        if let problem = network.lastProblem {
            return [.disconnected("no broker is reachable; \(problem)")]
        }
        var errors = [groupError].compactMap { $0 }
        if case .topics(let names)? = group?.subscription {
            errors += names.compactMap(readError(ofTopic:))
        }
        return errors + order.compactMap(readError(of:))
    }

    private var groupError: ClientError? {
        guard let group, group.departure == nil else { return nil }
        if group.subscription != nil, let denial = group.denial { return denial }
        let needsCoordinator =
            (group.subscription != nil && !group.member.isStable)
            || order.contains(where: isAwaitingCommitted)
        guard needsCoordinator, group.member.coordinator.broker == nil else { return nil }
        return .broker(
            .coordinatorNotAvailable, message: "group \(group.settings.id) has no coordinator")
    }

    private func readError(ofTopic name: String) -> ClientError? {
        network.metadata.topics[name]?.error.map { .metadataError($0, topic: name) }
    }

    private func readError(of id: TopicPartition) -> ClientError? {
        guard let partition = partitions[id], !partition.isPaused else { return nil }
        if let error = readError(ofTopic: id.topic) { return error }
        guard network.metadata.topics[id.topic] != nil else { return partition.lastError }
        guard let leader = network.metadata.partition(id)?.leader else {
            return .broker(.unknownTopicOrPartition, message: "\(id) does not exist")
        }
        if let error = partition.lastError { return error }
        if leader == .none { return .broker(.leaderNotAvailable, message: "\(id) has no leader") }
        let key = NodeKey.broker(leader)
        guard partition.preferredReplica == nil, let problem = network.nodes[key]?.lastProblem
        else { return nil }
        return .disconnected("\(key), the leader of \(id), is unreachable: \(problem)")
    }
}

/// Selects which of a consumer's `readErrors` to report to a user, so that a failover is not one.
package struct ReadErrorFilter<Instant: InstantProtocol>: Sendable
where Instant.Duration == Duration {
    /// How long retriable errors must last before one is reported.
    package static var delay: Duration { .seconds(10) }

    /// Since when every call has had an error.
    private var failingSince: Instant?

    package init() {}

    /// Returns the first error that is not retriable, or else the first one once errors have lasted
    /// for `delay`.
    package mutating func error(among errors: [ClientError], now: Instant) -> ClientError? {
        failingSince = errors.isEmpty ? nil : failingSince ?? now
        if let error = errors.first(where: { !$0.isRetriable }) { return error }
        guard let failingSince, failingSince.duration(to: now) >= Self.delay else { return nil }
        return errors.first
    }
}
