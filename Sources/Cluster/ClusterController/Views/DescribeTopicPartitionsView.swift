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
        let first = request.cursor?.topicName ?? ""
        let named = UTF8Set(request.topics.map(\.name))
        if let cursor = request.cursor,
            cursor.partitionIndex < 0 || (!named.isEmpty && !named.contains(first))
        {
            let error = KafkaError.invalidRequest.rawValue
            return .init(topics: request.topics.map { .init(errorCode: error, name: $0.name) })
        }
        let limit = max(min(limit, request.responsePartitionLimit), 1)
        guard !named.isEmpty else {
            return page(of: image.topics.names(from: first), request, limit, mayDescribe)
        }
        let names = named.sortedByBytes().filter { UTF8Key($0) >= UTF8Key(first) }
        var response = page(of: names, request, limit, mayDescribe)
        response.topics += names.filter { !mayDescribe($0) }.map {
            .init(errorCode: KafkaError.topicAuthorizationFailed.rawValue, name: $0)
        }
        return response
    }

    /// Describes the authorized topics among `names`, until it has reached `limit` partitions.
    private func page(
        of names: some Sequence<String>, _ request: DescribeTopicPartitionsRequest, _ limit: Int32,
        _ mayDescribe: (String) -> Bool
    ) -> DescribeTopicPartitionsResponse {
        var response = DescribeTopicPartitionsResponse()
        var remaining = limit
        for name in names where mayDescribe(name) {
            if remaining == 0 {
                response.nextCursor = .init(topicName: name, partitionIndex: 0)
                break
            }
            let isCursor = request.cursor?.topicName.hasSameBytes(as: name) == true
            let start = isCursor ? request.cursor?.partitionIndex ?? 0 : 0
            guard let topic = image.topics[name] else {
                response.topics.append(Self.missing(name))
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
        return response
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
        let all = topic.partitions
        let partitions = all[all.position(of: min(start, end))..<all.position(of: end)]
        return .init(
            name: topic.name, topicID: topic.id, isInternal: TopicName.isInternal(topic.name),
            partitions: partitions.map(describe))
    }

    private func describe(
        _ partition: PartitionImage
    ) -> DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponsePartition {
        let lists = partition.lists
        let replicas = partition.replicas
        let offline = replicas.indices.filter {
            status(of: replicas[$0])?.servesReplica(in: lists.directory(at: $0)) != true
        }
        let hasLeader = status(of: partition.leader)?.hasListener == true
        return .init(
            partitionIndex: partition.id,
            leaderID: hasLeader ? partition.leader : PartitionImage.noLeader,
            leaderEpoch: partition.leaderEpoch, replicaNodes: replicas,
            isrNodes: lists.isr.elementsEqual(replicas) ? replicas : partition.isr,
            eligibleLeaderReplicas: partition.eligibleLeaderReplicas,
            lastKnownElr: partition.lastKnownELR, offlineReplicas: offline.map { replicas[$0] })
    }
}
