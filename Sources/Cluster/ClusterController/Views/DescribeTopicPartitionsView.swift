import KafkaProtocol
import KafkaText
import KafkaWire

extension ClusterView {
    /// Handles DescribeTopicPartitions. Topics are listed in name order from the cursor, up to a
    /// partition limit, with a cursor for the next page if more remain (KIP-966).
    ///
    /// - Parameters:
    ///   - limit: The broker's `max.request.partition.size.limit`.
    ///   - mayDescribe: The authorization check. Denied topics are omitted, or get
    ///     TOPIC_AUTHORIZATION_FAILED if requested by name.
    /// - Returns: The response, with INVALID_REQUEST for every topic if the cursor is malformed.
    public func describeTopicPartitions(
        _ request: DescribeTopicPartitionsRequest, limit: Int32 = 2000,
        mayDescribe: (_ topic: String) -> Bool = { _ in true }
    ) -> DescribeTopicPartitionsResponse {
        var response = DescribeTopicPartitionsResponse()
        let names: [String]
        do throws(DecisionFailure) {
            names = try requestedNames(request)
        } catch {
            response.topics = request.topics.map {
                .init(errorCode: error.error.rawValue, name: $0.name)
            }
            return response
        }
        let requestsAllTopics = request.topics.isEmpty
        var remaining = max(min(limit, request.responsePartitionLimit), 1)
        for name in names where mayDescribe(name) {
            if remaining == 0 {
                response.nextCursor = .init(topicName: name, partitionIndex: 0)
                break
            }
            let isCursor = request.cursor?.topicName.hasSameBytes(as: name) == true
            let start = isCursor ? request.cursor?.partitionIndex ?? 0 : 0
            guard let topic = image.topics[name] else {
                if !requestsAllTopics { response.topics.append(Self.missing(name)) }
                continue
            }
            let end = Int32(min(topic.partitions.count, Int(start) + Int(remaining)))
            response.topics.append(describe(topic, from: start, to: end))
            if Int(end) < topic.partitions.count {
                response.nextCursor = .init(topicName: name, partitionIndex: end)
                break
            }
            remaining -= max(end - start, 0)
        }
        if !requestsAllTopics {
            response.topics += names.filter { !mayDescribe($0) }.map {
                .init(errorCode: KafkaError.topicAuthorizationFailed.rawValue, name: $0)
            }
        }
        return response
    }

    private func requestedNames(
        _ request: DescribeTopicPartitionsRequest
    ) throws(DecisionFailure) -> [String] {
        let first = request.cursor?.topicName ?? ""
        let named = UTF8Set(request.topics.map(\.name))
        let names = named.isEmpty ? image.topics.names : named.sortedByBytes()
        let requested = names.filter { UTF8Key($0) >= UTF8Key(first) }
        if let cursor = request.cursor {
            if !named.isEmpty, !named.contains(cursor.topicName) {
                throw .init(
                    .invalidRequest,
                    "DescribeTopicPartitionsRequest topic list should contain the cursor topic: "
                        + cursor.topicName)
            }
            if cursor.partitionIndex < 0 {
                throw .init(
                    .invalidRequest,
                    "DescribeTopicPartitionsRequest cursor partition must be valid")
            }
        }
        return requested
    }

    private static func missing(
        _ name: String
    ) -> DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic {
        let error: KafkaError =
            TopicName.flaw(of: name) == nil ? .unknownTopicOrPartition : .invalidTopicException
        return .init(
            errorCode: error.rawValue, name: name, isInternal: TopicName.isInternal(name))
    }

    private func describe(
        _ topic: TopicImage, from start: Int32, to end: Int32
    ) -> DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic {
        let partitions = topic.partitions.filter { $0.id >= start && $0.id < end }
        return .init(
            name: topic.name, topicID: topic.id, isInternal: TopicName.isInternal(topic.name),
            partitions: partitions.map { partition in
                .init(
                    partitionIndex: partition.id,
                    leaderID: hasListener(partition.leader)
                        ? partition.leader : PartitionImage.noLeader,
                    leaderEpoch: partition.leaderEpoch, replicaNodes: partition.replicas,
                    isrNodes: partition.isr,
                    eligibleLeaderReplicas: partition.eligibleLeaderReplicas,
                    lastKnownElr: partition.lastKnownELR,
                    offlineReplicas: offlineReplicas(of: partition))
            })
    }
}
