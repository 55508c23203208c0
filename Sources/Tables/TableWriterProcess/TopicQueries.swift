import BlockingAdmin
import KafkaProtocol
import Logging
import MartletClient

/// A topic's leaders and end offsets at one time.
package struct TopicView: Sendable {
    package let topic: TopicDescription
    /// The last stable offsets by partition; `nil` where the leader has not responded.
    package let ends: [Int64?]
    /// The first error of a partition whose end is unknown.
    package let failure: ClientError?
    /// The monotonic time in ms before the first request was sent.
    package let askedMs: Int64
}

/// Blocking requests about topics, on connections of their own.
package final class TopicQueries: Sendable {
    /// The time limit of a call with its retries. It is short, because other tables may wait.
    private static let timeout = Duration.seconds(10)

    let admin: Admin

    /// Connects only when a request is sent.
    package init(_ network: NetworkSettings, log: Logger) throws(ClientError) {
        var settings = AdminSettings(network: network)
        settings.apiTimeout = Self.timeout
        settings.endsUnreachable = true
        admin = try Admin(settings, logger: log)
    }

    /// Runs `body` with the admin client, and waits for its result.
    func call<Value: Sendable>(_ body: @escaping @Sendable (Admin) async throws -> Value) throws
        -> Value
    {
        try blocking { [admin] in try await body(admin) }
    }

    /// Returns the views of topics by name.
    func views(of names: [String]) throws -> [String: Result<TopicView, ClientError>] {
        let askedMs = Clocks.monotonic
        let topics = try call { try await $0.describeTopics(names) }
        let ends = try offsets(.latest, of: topics.compactMapValues { try? $0.get() })
        return topics.mapValues { result in
            result.map { topic in
                var failure: ClientError?
                let found = topic.partitions.map { partition -> Int64? in
                    do throws(ClientError) { return try ends.offset(topic.name, partition) } catch {
                        failure = failure ?? error
                        return nil
                    }
                }
                return TopicView(topic: topic, ends: found, failure: failure, askedMs: askedMs)
            }
        }
    }

    /// Returns the view of a topic. Throws unless every partition's end is known.
    package func view(of name: String) throws -> TopicView {
        let missing = ClientError.malformedResponse("the metadata omits topic \(name)")
        let view = try (views(of: [name])[name] ?? .failure(missing)).get()
        if let failure = view.failure { throw failure }
        return view
    }

    /// Returns the log start offsets of a topic, by partition.
    package func starts(of topic: TopicDescription) throws -> [Int64] {
        let starts = try offsets(.earliest, of: [topic.name: topic])
        return try topic.partitions.map { try starts.offset(topic.name, $0) }
    }

    /// Omits the partitions without a leader, for which the client would wait.
    private func offsets(
        _ spec: OffsetSpec, of topics: [String: TopicDescription]
    ) throws -> [TopicPartition: Result<FoundOffset, ClientError>] {
        let specs = topics.byPartition.filter { $0.value.leader != nil }.mapValues { _ in spec }
        return try call { try await $0.listOffsets(specs, isolation: .readCommitted) }
    }

    /// Returns whether a topic is unknown to every broker. A single one may have outdated metadata.
    package func isMissing(_ name: String) throws -> Bool {
        try call { admin in
            var request = MetadataRequest(topics: [.init(name: name)])
            request.allowAutoTopicCreation = false
            for node in try await admin.describeCluster().nodes {
                let topics = try await admin.send(request, to: .broker(node.id)).response.topics
                let errors = topics.map { KafkaError(code: $0.errorCode) }
                guard errors == [.unknownTopicOrPartition] else { return false }
            }
            return true
        }
    }

    /// Returns the end offset of the largest leader epoch up to `epoch`; `nil` if there is none.
    func endOffset(ofEpoch epoch: Int32, partition: Int32, in topic: TopicDescription) throws
        -> Int64?
    {
        let (leader, current) = try topic.leader(of: Int(partition))
        if epoch > current {
            // The log of a deposed leader would appear to have lost its successor's records.
            let id = TopicPartition(topic: topic.name, partition: partition)
            let newest = try call { try await $0.confirmedLeaders(of: [id]) }
            guard newest[id]?.epoch.rawValue == current else {
                throw ClientError.broker(.leaderNotAvailable, message: "\(id) has a new leader")
            }
        }
        var request = OffsetForLeaderEpochRequest(replicaID: SpecialReplicaID.consumer)
        let asked = OffsetForLeaderEpochRequest.OffsetForLeaderPartition(
            partition: partition, currentLeaderEpoch: current, leaderEpoch: epoch)
        request.topics = [.init(topic: topic.name, partitions: [asked])]
        let reply = try call { [request] in try await $0.send(request, to: .broker(leader)) }
        guard let found = reply.response.topics.first?.partitions.first else {
            throw ClientError.malformedResponse("OffsetForLeaderEpoch omits \(topic.name)")
        }
        guard found.errorCode == 0 else {
            throw ClientError.broker(KafkaError(code: found.errorCode), message: nil)
        }
        return found.endOffset < 0 ? nil : found.endOffset
    }
}

extension TopicDescription {
    /// Returns a partition's leader and its epoch. Throws if it has none.
    func leader(of index: Int) throws(ClientError) -> (id: BrokerID, epoch: Int32) {
        guard index < partitions.count, let leader = partitions[index].leader else {
            throw .broker(.leaderNotAvailable, message: "\(name)-\(index) has no leader")
        }
        return (leader, partitions[index].leaderEpoch.rawValue)
    }
}

extension [TopicPartition: Result<FoundOffset, ClientError>] {
    fileprivate func offset(
        _ topic: String, _ partition: TopicDescription.Partition
    ) throws(ClientError) -> Int64 {
        let id = TopicPartition(topic: topic, partition: partition.partition)
        guard let offset = try self[id]?.get().offset else {
            throw .broker(.leaderNotAvailable, message: "\(id) has no leader")
        }
        return offset.rawValue
    }
}
