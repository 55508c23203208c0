public import ClientCore
import KafkaProtocol
import KafkaText
public import KafkaWire

extension Admin {
    /// Like `describeTopics`, but includes the eligible leader replicas (KIP-966), which brokers
    /// before 3.8 do not report.
    ///
    /// - Parameter limit: the maximum number of partitions per response. All pages are fetched.
    public func describeTopicDetails(
        _ names: [String], partitionsPerAnswer limit: Int32 = 2000
    ) async throws(ClientError) -> [String: Result<TopicDescription, ClientError>] {
        var topics: [String: Result<TopicDescription, ClientError>] = [:]
        // Each page's request repeats the remaining names, so they are limited to those that fit.
        let size = min(max(1, Int(limit)), Self.maxBatchItems)
        do throws(ClientError) {
            for batch in names.isEmpty ? [[]] : UTF8Set(names).sortedByBytes().batches(of: size) {
                try await addPages(of: batch, limit: limit, to: &topics)
            }
        } catch {
            guard case .unsupportedRequest = error else { throw error }
            return try await describeTopics(names)
        }
        return topics
    }

    private func addPages(
        of sortedNames: [String], limit: Int32,
        to topics: inout [String: Result<TopicDescription, ClientError>]
    ) async throws(ClientError) {
        var cursor: DescribeTopicPartitionsRequest.Cursor?
        repeat {
            let rest = sortedNames.drop { UTF8Key($0) < UTF8Key(cursor?.topicName ?? "") }
            let request = DescribeTopicPartitionsRequest(
                topics: rest.map { .init(name: $0) }, responsePartitionLimit: limit, cursor: cursor)
            let page = try await call(.any, request) { $0 }
            for topic in page.topics { Self.add(topic, to: &topics) }
            cursor = page.nextCursor.map {
                .init(topicName: $0.topicName, partitionIndex: $0.partitionIndex)
            }
        } while cursor != nil
    }

    private static func add(
        _ topic: DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic,
        to topics: inout [String: Result<TopicDescription, ClientError>]
    ) {
        let name = topic.name ?? ""
        guard topic.errorCode == 0 else {
            topics[name] = .failure(.broker(KafkaError(code: topic.errorCode), message: nil))
            return
        }
        var description = TopicDescription(
            name: name, id: topic.topicID, isInternal: topic.isInternal, partitions: [])
        if case .success(let begun)? = topics[name] { description = begun }
        func ids(_ numbers: [Int32]?) -> [BrokerID] { (numbers ?? []).map { BrokerID($0) } }
        description.partitions += topic.partitions.map {
            .init(
                partition: $0.partitionIndex, leader: $0.leaderID < 0 ? nil : BrokerID($0.leaderID),
                leaderEpoch: LeaderEpoch($0.leaderEpoch), replicas: ids($0.replicaNodes),
                inSyncReplicas: ids($0.isrNodes), offlineReplicas: ids($0.offlineReplicas),
                eligibleLeaders: ids($0.eligibleLeaderReplicas),
                lastKnownEligibleLeaders: ids($0.lastKnownElr))
        }
        topics[name] = .success(description)
    }

    /// Describes the topic with this id. Requires brokers 3.1 or later.
    ///
    /// - Throws: `broker` with `unknownTopicID`.
    public func describeTopic(id: KafkaUUID) async throws(ClientError) -> TopicDescription {
        try await call(
            .any, atLeast: 12,
            { _ in
                MetadataRequest(
                    topics: [.init(topicID: id, name: nil)], allowAutoTopicCreation: false)
            }
        ) { response, _ throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            guard let topic = response.topics.first else {
                throw .malformedResponse("the Metadata response contains no topic")
            }
            try ClientError.check(code: topic.errorCode)
            return Self.description(topic)
        }
    }
}
