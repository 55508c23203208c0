import ClientCore
import KafkaProtocol
package import KafkaWire

extension Admin {
    /// How long an unreachable replica delays a lookup.
    private static let replicaTimeout = Duration.seconds(2)

    /// Returns the high watermarks, for a reader that must see every committed record.
    ///
    /// An isolated leader does not know that it was replaced, and reports an old end. Its successor
    /// is one of its replicas, so the replica with the highest leader epoch selects the broker to
    /// query. The result can still be old if no informed replica responds within `replicaTimeout`.
    ///
    /// - Throws: `CancellationError` or `ClientError`, which is `timedOut` if retriable errors last
    ///   for `default.api.timeout.ms`.
    package func confirmedEndOffsets(
        _ partitions: [TopicPartition]
    ) async throws -> [TopicPartition: Offset] {
        let deadline = ContinuousClock.now + settings.apiTimeout
        while true {
            do {
                let leaders = try await newestLeaders(of: partitions)
                // A cancellation ends the wait for the replicas early.
                try Task.checkCancellation()
                return try await endOffsets(at: leaders)
            } catch let error as ClientError {
                guard error.isRetriable || error.kafkaError == .brokerNotAvailable else {
                    throw error
                }
                if .now >= deadline { throw ClientError.timedOut("listing end offsets: \(error)") }
            }
            try await Task.sleep(for: settings.network.retryBackoff)
        }
    }

    private func endOffsets(
        at leaders: [BrokerID: [TopicPartition]]
    ) async throws(ClientError) -> [TopicPartition: Offset] {
        let responses = await each(Array(leaders.keys)) { broker throws(ClientError) in
            try await self.offsets(of: leaders[broker] ?? [], [:], .readUncommitted, at: broker)
        }
        var ends: [TopicPartition: Offset] = [:]
        for (broker, partitions) in leaders {
            for id in partitions { ends[id] = try responses.one(broker).one(id).offset }
        }
        return ends
    }

    private func newestLeaders(
        of partitions: [TopicPartition]
    ) async throws(ClientError) -> [BrokerID: [TopicPartition]] {
        guard !partitions.isEmpty else { return [:] }
        let names = Set(partitions.map(\.topic)).sorted()
        let first = try await metadata(names)
        for topic in first.topics { try ClientError.check(code: topic.errorCode, topic.name) }
        var states = first.partitions
        // A partition with one replica has no other possible leader.
        let replicas = partitions.compactMap { states[$0]?.replicaNodes }.filter { $0.count > 1 }
        let live = Set(replicas.joined()).intersection(first.brokers.map(\.nodeID))
        for response in await metadata(names, fromEach: live) {
            states.merge(response.partitions) { $1.leaderEpoch > $0.leaderEpoch ? $1 : $0 }
        }
        var leaders: [BrokerID: [TopicPartition]] = [:]
        for id in partitions {
            guard let leader = states[id]?.leaderID, leader >= 0 else {
                throw .broker(.leaderNotAvailable, message: "\(id)")
            }
            leaders[BrokerID(leader), default: []].append(id)
        }
        return leaders
    }

    /// Returns the responses of the brokers that respond within `replicaTimeout`.
    private func metadata(_ topics: [String], fromEach brokers: Set<Int32>) async
        -> [MetadataResponse]
    {
        // A call cannot be cancelled, so a task group would wait for the slowest broker.
        let (responses, sink) = AsyncStream<MetadataResponse?>.makeStream()
        for broker in brokers {
            Task { sink.yield(try? await metadata(topics, from: .broker(BrokerID(broker)))) }
        }
        let timer = Task {
            try await Task.sleep(for: Self.replicaTimeout)
            sink.finish()
        }
        defer { timer.cancel() }
        var received: [MetadataResponse] = []
        for await case let response? in responses.prefix(brokers.count) {
            received.append(response)
        }
        return received
    }
}

extension MetadataResponse {
    fileprivate var partitions: [TopicPartition: MetadataResponsePartition] {
        byPartition(topics, { $0.name ?? "" }, \.partitions, \.partitionIndex) { $0 }
    }
}
