public import ClientCore
import KafkaProtocol
public import KafkaWire

/// A broker's log directory and the replicas in it.
public struct LogDirDescription: Sendable, Hashable {
    public struct Replica: Sendable, Hashable {
        /// The replica's size in bytes.
        public var size: Int64
        /// The number of records by which the replica lags behind the partition or, for a future
        /// replica, behind the one that it will replace.
        public var offsetLag: Int64
        /// Whether this is a future replica, which will replace the current one.
        public var isFuture: Bool
    }
    /// The error that makes the directory unusable, if any.
    public var error: KafkaError?
    public var replicas: [TopicPartition: Replica]
    /// The size of the volume in bytes; `nil` for brokers before 3.3.
    public var totalBytes: Int64?
    public var usableBytes: Int64?
    /// Whether the directory is cordoned, and so accepts no new replicas (KIP-1066).
    public var isCordoned: Bool
}

/// A partition reassignment in progress.
public struct OngoingReassignment: Sendable, Hashable {
    public var replicas: [BrokerID]
    public var adding: [BrokerID]
    public var removing: [BrokerID]
}

/// The type of a leader election.
public enum ElectionKind: Int8, Sendable, CaseIterable {
    /// Elects the preferred (first) replica, if it is in the ISR.
    case preferred = 0
    /// Elects any live replica if no in-sync replica is available. Records may be lost.
    case unclean = 1
}

extension Admin {
    /// Describes the log directories of brokers, by path.
    ///
    /// - Parameter partitions: the replicas to describe; `nil` for all.
    public func describeLogDirs(
        of brokers: [BrokerID], _ partitions: [TopicPartition]? = nil
    ) async throws(ClientError) -> [BrokerID: Result<[String: LogDirDescription], ClientError>] {
        let request = DescribeLogDirsRequest(
            topics: partitions.map { $0.grouped.map { .init(topic: $0, partitions: $1) } })
        return await each(brokers) { broker throws(ClientError) in
            try await self.call(.broker(broker), request) {
                response throws(ClientError) in
                try ClientError.check(code: response.errorCode)
                return Dictionary(
                    response.results.map { ($0.logDir, Self.directory($0)) },
                    uniquingKeysWith: { $1 })
            }
        }
    }

    private static func directory(
        _ result: DescribeLogDirsResponse.DescribeLogDirsResult
    ) -> LogDirDescription {
        LogDirDescription(
            error: result.errorCode == 0 ? nil : KafkaError(code: result.errorCode),
            replicas: byPartition(result.topics, \.name, \.partitions, \.partitionIndex) {
                .init(size: $0.partitionSize, offsetLag: $0.offsetLag, isFuture: $0.isFutureKey)
            },
            totalBytes: result.totalBytes < 0 ? nil : result.totalBytes,
            usableBytes: result.usableBytes < 0 ? nil : result.usableBytes,
            isCordoned: result.isCordoned)
    }

    /// Moves replicas to other log directories of the same broker, given by path.
    public func alterReplicaLogDirs(
        _ moves: [TopicPartition: String], on broker: BrokerID
    ) async throws(ClientError) -> [TopicPartition: Result<Void, ClientError>] {
        let byPath = Dictionary(grouping: moves.keys) { moves[$0] ?? "" }
        let request = AlterReplicaLogDirsRequest(
            dirs: byPath.sorted { $0.key < $1.key }.map { path, ids in
                .init(
                    path: path,
                    topics: ids.grouped.map { .init(name: $0, partitions: $1) })
            })
        return try await call(.broker(broker), request) { response in
            byPartition(response.results, \.topicName, \.partitions, \.partitionIndex) {
                outcome($0.errorCode, nil, ())
            }
        }
    }

    // MARK: Reassignments

    /// Starts partition reassignments. A `nil` target cancels the reassignment in progress
    /// (KIP-455).
    ///
    /// - Parameter allowsFactorChange: whether a partition's replication factor may change
    ///   (KIP-860).
    public func alterPartitionReassignments(
        _ targets: [TopicPartition: [BrokerID]?], allowsFactorChange: Bool = true
    ) async throws(ClientError) -> [TopicPartition: Result<Void, ClientError>] {
        var request = AlterPartitionReassignmentsRequest(timeoutMs: timeoutMs)
        request.allowReplicationFactorChange = allowsFactorChange
        for (topic, numbers) in Array(targets.keys).grouped {
            var moved = AlterPartitionReassignmentsRequest.ReassignableTopic(name: topic)
            for number in numbers {
                let replicas = targets[TopicPartition(topic: topic, partition: number)] ?? nil
                moved.partitions.append(
                    .init(partitionIndex: number, replicas: replicas?.map(\.rawValue)))
            }
            request.topics.append(moved)
        }
        return try await call(.controller, request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
            return byPartition(response.responses, \.name, \.partitions, \.partitionIndex) {
                outcome($0.errorCode, $0.errorMessage, ())
            }
        }
    }

    /// Lists the reassignments in progress for `partitions`, or for all partitions if it is `nil`.
    public func listPartitionReassignments(
        _ partitions: [TopicPartition]? = nil
    ) async throws(ClientError) -> [TopicPartition: OngoingReassignment] {
        let request = ListPartitionReassignmentsRequest(
            timeoutMs: timeoutMs,
            topics: partitions.map { $0.grouped.map { .init(name: $0, partitionIndexes: $1) } })
        return try await call(.controller, request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
            func ids(_ numbers: [Int32]) -> [BrokerID] { numbers.map { BrokerID($0) } }
            return byPartition(response.topics, \.name, \.partitions, \.partitionIndex) {
                OngoingReassignment(
                    replicas: ids($0.replicas), adding: ids($0.addingReplicas),
                    removing: ids($0.removingReplicas))
            }
        }
    }

    /// Elects leaders for `partitions`, or for all partitions if it is `nil`.
    ///
    /// - Returns: a result for each partition that was requested or needed an election;
    ///   `electionNotNeeded` if it already has the right leader.
    public func electLeaders(
        _ kind: ElectionKind, _ partitions: [TopicPartition]? = nil
    ) async throws(ClientError) -> [TopicPartition: Result<Void, ClientError>] {
        let timeout = timeoutMs
        return try await call(
            .controller,
            { version in
                var request = ElectLeadersRequest(
                    topicPartitions: partitions.map {
                        $0.grouped.map { .init(topic: $0, partitions: $1) }
                    }, timeoutMs: timeout)
                if version >= 1 { request.electionType = kind.rawValue }
                return request
            }
        ) { response, _ throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            return byPartition(
                response.replicaElectionResults, \.topic, \.partitionResult, \.partitionID
            ) { outcome($0.errorCode, $0.errorMessage, ()) }
        }
    }
}
