package import ClientCore
import KafkaProtocol
package import KafkaWire
import Logging

extension Admin {
    /// How long an unreachable replica delays a lookup.
    private static let replicaTimeout = Duration.seconds(2)

    /// Returns the high watermarks at the `confirmedLeaders`, for a caller that must see every
    /// committed record.
    ///
    /// - Parameter reader: a consumer that is directed to these leaders.
    /// - Throws: `CancellationError` or `ClientError`, which is `timedOut` if retriable errors last
    ///   for `default.api.timeout.ms`.
    package func confirmedEndOffsets(
        _ partitions: [TopicPartition], for reader: Consumer? = nil
    ) async throws -> [TopicPartition: Offset] {
        let deadline = ContinuousClock.now + settings.apiTimeout
        while true {
            do {
                let leaders = try await confirmedLeaders(of: partitions)
                let ends = try await endOffsets(at: leaders)
                try await reader?.adopt(leaders)
                return ends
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
        at leaders: PartitionLeaders
    ) async throws(ClientError) -> [TopicPartition: Offset] {
        let led = Dictionary(grouping: leaders, by: \.value.id).mapValues { $0.map(\.key) }
        let responses = await each(Array(led.keys)) { broker throws(ClientError) in
            try await self.offsets(of: led[broker] ?? [], [:], .readUncommitted, at: broker)
        }
        var ends: [TopicPartition: Offset] = [:]
        for (id, leader) in leaders { ends[id] = try responses.one(leader.id).one(id).offset }
        return ends
    }

    /// Returns the leaders with the highest epochs that the partitions' replicas know.
    ///
    /// An isolated leader does not know that it was replaced, but its successor was one of its
    /// in-sync replicas. The result can still be old if none responds within `replicaTimeout`.
    ///
    /// - Throws: `CancellationError` or `ClientError`.
    package func confirmedLeaders(of partitions: [TopicPartition]) async throws -> PartitionLeaders
    {
        guard !partitions.isEmpty else { return [:] }
        let names = Set(partitions.map(\.topic)).sorted()
        let first = try await metadata(names)
        for topic in first.topics { try ClientError.check(code: topic.errorCode, topic.name) }
        var states = first.partitions
        // A partition with one replica has no other possible leader.
        let replicas = partitions.compactMap { states[$0]?.replicaNodes }.filter { $0.count > 1 }
        let live = Set(replicas.joined()).intersection(first.brokers.map(\.nodeID))
        let ids = Set(first.topics.map(\.topicID))
        for var response in await metadata(names, fromEach: live) {
            // The epochs of a recreated topic start again.
            response.topics.removeAll { !ids.contains($0.topicID) }
            states.merge(response.partitions) { $1.leaderEpoch > $0.leaderEpoch ? $1 : $0 }
        }
        // A cancellation ends the wait for the replicas early.
        try Task.checkCancellation()
        var leaders: PartitionLeaders = [:]
        for id in partitions {
            guard let state = states[id], state.leaderID >= 0 else {
                throw ClientError.broker(.leaderNotAvailable, message: "\(id)")
            }
            leaders[id] = (BrokerID(state.leaderID), LeaderEpoch(state.leaderEpoch))
        }
        return leaders
    }

    /// Returns the responses of the brokers that respond within `replicaTimeout`, and logs the
    /// others.
    private func metadata(_ topics: [String], fromEach brokers: Set<Int32>) async
        -> [MetadataResponse]
    {
        // A call cannot be cancelled, so a task group would wait for the slowest broker.
        let (responses, sink) = AsyncStream<(Int32, Result<MetadataResponse, ClientError>)>
            .makeStream()
        for broker in brokers {
            Task {
                do throws(ClientError) {
                    let response = try await metadata(topics, from: .broker(BrokerID(broker)))
                    sink.yield((broker, .success(response)))
                } catch { sink.yield((broker, .failure(error))) }
            }
        }
        let timer = Task {
            try await Task.sleep(for: Self.replicaTimeout)
            sink.finish()
        }
        defer { timer.cancel() }
        var results: [Int32: Result<MetadataResponse, ClientError>] = [:]
        for await (broker, result) in responses.prefix(brokers.count) { results[broker] = result }
        var received: [MetadataResponse] = []
        for broker in brokers.sorted() where !Task.isCancelled {
            switch results[broker] ?? .failure(.timedOut("no response in \(Self.replicaTimeout)")) {
            case .success(let response): received.append(response)
            case .failure(let error):
                log.warning(
                    "cannot confirm the leaders with a replica; continuing with the others",
                    metadata: ["broker": "\(broker)", "reason": "\(error)"])
            }
        }
        return received
    }
}

extension Consumer {
    fileprivate func adopt(_ leaders: PartitionLeaders) async throws(ClientError) {
        // Only a topic that is in the consumer's metadata can take a leader.
        for topic in Set(leaders.keys.map(\.topic)) { _ = try await partitions(of: topic) }
        loop.enter { core, _ in (core.adopt(leaders), true) }
    }
}

extension MetadataResponse {
    fileprivate var partitions: [TopicPartition: MetadataResponsePartition] {
        byPartition(topics, { $0.name ?? "" }, \.partitions, \.partitionIndex) { $0 }
    }
}
