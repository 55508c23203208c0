public import ClientCore
import KafkaProtocol
public import KafkaWire

/// Selects the offset of a partition that `listOffsets` returns.
public enum OffsetSpec: Sendable, Hashable {
    case earliest
    case latest
    /// The offset of the record with the largest timestamp (KIP-734).
    case maxTimestamp
    /// The first offset on the leader's local disk (KIP-405).
    case earliestLocal
    /// The last offset in remote storage (KIP-1005).
    case latestTiered
    /// The first offset that has not been uploaded to remote storage yet (KIP-1023).
    case earliestPendingUpload
    /// The offset of the first record whose timestamp is at least this one, in ms since the epoch.
    case timestamp(Int64)

    /// The lowest ListOffsets version that supports this spec.
    fileprivate var minimumVersion: Int16 {
        switch self {
        case .earliest, .latest, .timestamp: 0
        case .maxTimestamp: 7
        case .earliestLocal: 8
        case .latestTiered: 9
        case .earliestPendingUpload: 11
        }
    }

    var wireValue: Int64 {
        switch self {
        case .latest: SpecialTimestamp.latest.rawValue
        case .earliest: SpecialTimestamp.earliest.rawValue
        case .maxTimestamp: SpecialTimestamp.maxTimestamp.rawValue
        case .earliestLocal: SpecialTimestamp.earliestLocal.rawValue
        case .latestTiered: SpecialTimestamp.latestTiered.rawValue
        case .earliestPendingUpload: SpecialTimestamp.earliestPendingUpload.rawValue
        case .timestamp(let milliseconds): milliseconds
        }
    }
}

/// The state of a producer in a partition.
public struct ActiveProducer: Sendable, Hashable {
    public var producerID: ProducerID
    public var epoch: Int16
    public var lastSequence: Int32
    /// Milliseconds since the epoch.
    public var lastTimestamp: Int64
    /// The transaction coordinator's epoch in the producer's last marker; -1 if no transaction has
    /// completed.
    public var coordinatorEpoch: Int32
    /// The first offset of the open transaction; `nil` if there is none.
    public var transactionStart: Offset?
}

extension Admin {
    /// Looks up offsets at the partitions' leaders.
    public func listOffsets(
        _ specs: [TopicPartition: OffsetSpec], isolation: IsolationLevel = .readUncommitted
    ) async throws(ClientError) -> [TopicPartition: Result<FoundOffset, ClientError>] {
        try await atLeaders(of: Array(specs.keys)) { broker, partitions throws(ClientError) in
            try await self.offsets(of: partitions, specs, isolation, at: broker)
        }
    }

    /// Looks up offsets at one broker. A partition without a spec gets the latest offset.
    func offsets(
        of partitions: [TopicPartition], _ specs: [TopicPartition: OffsetSpec],
        _ isolation: IsolationLevel, at broker: BrokerID
    ) async throws(ClientError) -> [TopicPartition: Result<FoundOffset, ClientError>] {
        var topics: [ListOffsetsRequest.ListOffsetsTopic] = []
        for (topic, numbers) in partitions.grouped {
            var asked = ListOffsetsRequest.ListOffsetsTopic(name: topic)
            for number in numbers {
                let spec = specs[TopicPartition(topic: topic, partition: number)] ?? .latest
                asked.partitions.append(
                    .init(partitionIndex: number, timestamp: spec.wireValue))
            }
            topics.append(asked)
        }
        var request = ListOffsetsRequest(replicaID: SpecialReplicaID.consumer)
        request.topics = topics
        let plain = request
        let timeout = timeoutMs
        let build: @Sendable (Int16) -> ListOffsetsRequest = { version in
            var request = plain
            if version >= 2 { request.isolationLevel = isolation.rawValue }
            if version >= 10 { request.timeoutMs = timeout }
            return request
        }
        let least = partitions.map { specs[$0]?.minimumVersion ?? 0 }.max() ?? 0
        return try await call(.broker(broker), atLeast: least, build) {
            response, _ throws(ClientError) in
            byPartition(response.topics, \.name, \.partitions, \.partitionIndex) { part in
                let found = FoundOffset(
                    offset: part.offset < 0 ? nil : Offset(part.offset),
                    timestamp: part.timestamp, leaderEpoch: LeaderEpoch(part.leaderEpoch))
                return outcome(part.errorCode, nil, found)
            }
        }
    }

    /// Deletes the records before the given offsets.
    ///
    /// - Parameter offsets: a `nil` offset deletes all records of the partition.
    /// - Returns: the new log start offset of each partition.
    public func deleteRecords(
        before offsets: [TopicPartition: Offset?]
    ) async throws(ClientError) -> [TopicPartition: Result<Offset, ClientError>] {
        try await atLeaders(of: Array(offsets.keys)) { broker, partitions throws(ClientError) in
            try await self.deleteRecords(of: partitions, before: offsets, at: broker)
        }
    }

    private func deleteRecords(
        of partitions: [TopicPartition], before offsets: [TopicPartition: Offset?],
        at broker: BrokerID
    ) async throws(ClientError) -> [TopicPartition: Result<Offset, ClientError>] {
        var topics: [DeleteRecordsRequest.DeleteRecordsTopic] = []
        for (topic, numbers) in partitions.grouped {
            var asked = DeleteRecordsRequest.DeleteRecordsTopic(name: topic)
            for number in numbers {
                let offset = offsets[TopicPartition(topic: topic, partition: number)] ?? nil
                asked.partitions.append(
                    .init(partitionIndex: number, offset: offset?.rawValue ?? -1))
            }
            topics.append(asked)
        }
        let request = DeleteRecordsRequest(topics: topics, timeoutMs: timeoutMs)
        return try await call(.broker(broker), request) { response throws(ClientError) in
            byPartition(response.topics, \.name, \.partitions, \.partitionIndex) { part in
                outcome(part.errorCode, nil, Offset(part.lowWatermark))
            }
        }
    }

    /// Describes the active producers of partitions, as seen by their leaders or by the replicas on
    /// `broker` (KIP-664).
    public func describeProducers(
        _ partitions: [TopicPartition], at broker: BrokerID? = nil
    ) async throws(ClientError) -> [TopicPartition: Result<[ActiveProducer], ClientError>] {
        if let broker { return try await producers(of: partitions, at: broker) }
        return try await atLeaders(of: partitions) { broker, partitions throws(ClientError) in
            try await self.producers(of: partitions, at: broker)
        }
    }

    private func producers(
        of partitions: [TopicPartition], at broker: BrokerID
    ) async throws(ClientError) -> [TopicPartition: Result<[ActiveProducer], ClientError>] {
        let request = DescribeProducersRequest(
            topics: partitions.grouped.map {
                .init(name: $0.topic, partitionIndexes: $0.partitions)
            })
        return try await call(.broker(broker), request) { response throws(ClientError) in
            byPartition(response.topics, \.name, \.partitions, \.partitionIndex) { part in
                outcome(
                    part.errorCode, part.errorMessage, part.activeProducers.map(ActiveProducer.init)
                )
            }
        }
    }

    /// Aborts a producer's open transaction in one partition, on its leader. Use it to clear a
    /// hanging transaction (KIP-664).
    public func abortTransaction(
        in partition: TopicPartition, producer: ProducerID, epoch: Int16, coordinatorEpoch: Int32
    ) async throws(ClientError) {
        let marker = WriteTxnMarkersRequest.WritableTxnMarker(
            producerID: producer.rawValue, producerEpoch: epoch, transactionResult: false,
            topics: [.init(name: partition.topic, partitionIndexes: [partition.partition])],
            coordinatorEpoch: coordinatorEpoch)
        let request = WriteTxnMarkersRequest(markers: [marker])
        let results = try await atLeaders(of: [partition]) { broker, _ throws(ClientError) in
            try await self.call(.broker(broker), request) { response throws(ClientError) in
                let topics = response.markers.flatMap(\.topics)
                return byPartition(topics, \.name, \.partitions, \.partitionIndex) { part in
                    outcome(part.errorCode, nil, ())
                }
            }
        }
        try results.one(partition)
    }

    /// Sends the partitions to their leaders in batches, and retries those whose leader has moved.
    func atLeaders<Value: Sendable>(
        of partitions: [TopicPartition],
        _ ask:
            @escaping @Sendable (BrokerID, [TopicPartition]) async throws(ClientError) ->
            [TopicPartition: Result<Value, ClientError>]
    ) async throws(ClientError) -> [TopicPartition: Result<Value, ClientError>] {
        let deadline = ClientLoop<AdminCore>.now + settings.apiTimeout
        var results: [TopicPartition: Result<Value, ClientError>] = [:]
        var open = Set(partitions)
        while !open.isEmpty {
            let (leaders, failures) = try await leaders(of: open)
            for (id, error) in failures { results[id] = .failure(error) }
            let found = await Array(leaders).concurrentMap(limit: .max) { broker, led in
                let response = await self.inBatches(led) { batch throws(ClientError) in
                    try await ask(broker, batch)
                }
                return (led, response)
            }
            for (led, response) in found {
                for id in led {
                    results[id] =
                        response[id]
                        ?? .failure(.malformedResponse("the response omits partition \(id)"))
                }
            }
            open = open.filter { id in
                guard case .failure(let error)? = results[id] else { return false }
                return error.kafkaError?.indicatesLeaderChange ?? false
            }
            guard !open.isEmpty, ClientLoop<AdminCore>.now < deadline else { break }
            do { try await Task.sleep(for: settings.network.retryBackoff) } catch { break }
        }
        return results
    }

    /// Groups the partitions by leader, and returns an error for each partition without one.
    private func leaders(
        of partitions: Set<TopicPartition>
    ) async throws(ClientError) -> (
        leaders: [BrokerID: [TopicPartition]], failures: [TopicPartition: ClientError]
    ) {
        let topics = try await describeTopics(Set(partitions.map(\.topic)).sorted())
        var leaders: [BrokerID: [TopicPartition]] = [:]
        var failures: [TopicPartition: ClientError] = [:]
        for id in partitions.sorted() {
            switch topics[id.topic] {
            case .success(let topic)?:
                let known = topic.partition(numbered: id.partition)
                if let leader = known?.leader {
                    leaders[leader, default: []].append(id)
                } else {
                    let error: KafkaError =
                        known == nil ? .unknownTopicOrPartition : .leaderNotAvailable
                    failures[id] = .broker(error, message: "\(id)")
                }
            case .failure(let error)?: failures[id] = error
            case nil: failures[id] = .broker(.unknownTopicOrPartition, message: "\(id)")
            }
        }
        return (leaders, failures)
    }
}

extension TopicDescription {
    /// Returns a partition, which is at the index of its number unless the broker omitted some.
    fileprivate func partition(numbered number: Int32) -> Partition? {
        let index = Int(number)
        if partitions.indices.contains(index), partitions[index].partition == number {
            return partitions[index]
        }
        return partitions.first { $0.partition == number }
    }
}

extension ActiveProducer {
    fileprivate init(_ state: DescribeProducersResponse.ProducerState) {
        self.init(
            producerID: ProducerID(state.producerID),
            epoch: Int16(truncatingIfNeeded: state.producerEpoch),
            lastSequence: state.lastSequence, lastTimestamp: state.lastTimestamp,
            coordinatorEpoch: state.coordinatorEpoch,
            transactionStart: state.currentTxnStartOffset < 0
                ? nil : Offset(state.currentTxnStartOffset))
    }
}

extension KafkaError {
    fileprivate var indicatesLeaderChange: Bool {
        switch self {
        case .notLeaderOrFollower, .leaderNotAvailable, .fencedLeaderEpoch, .unknownLeaderEpoch,
            .offsetNotAvailable, .replicaNotAvailable:
            true
        default: false
        }
    }
}

/// Flattens the per-topic results of a response into a dictionary by partition.
func byPartition<Topic, Part, Value>(
    _ topics: [Topic], _ name: (Topic) -> String, _ parts: (Topic) -> [Part],
    _ index: (Part) -> Int32, _ value: (Part) -> Value
) -> [TopicPartition: Value] {
    var found: [TopicPartition: Value] = [:]
    for topic in topics {
        for part in parts(topic) {
            found[TopicPartition(topic: name(topic), partition: index(part))] = value(part)
        }
    }
    return found
}
