public import ClientCore
import KafkaProtocol
import KafkaText
public import KafkaWire

/// A transactional id as returned by `listTransactions`.
public struct TransactionListing: Sendable, Hashable {
    @ComparedByBytes public var transactionalID: String
    public var coordinator: BrokerID
    public var producerID: ProducerID
    /// Kafka's name for the state, such as `Ongoing` or `CompleteCommit`.
    public var state: String
}

/// A transactional id and its transaction.
public struct TransactionDescription: Sendable, Hashable {
    public var coordinator: BrokerID
    public var state: String
    public var producerID: ProducerID
    public var producerEpoch: Int16
    /// `transaction.timeout.ms`
    public var timeout: Duration
    /// When the open transaction started, in milliseconds since the epoch; `nil` if none is open.
    public var startTime: Int64?
    public var partitions: [TopicPartition]
}

extension Admin {
    /// Lists the transactional ids of all coordinators (KIP-664).
    ///
    /// - Parameters:
    ///   - states: the states to include; empty for all.
    ///   - producers: the producer ids to include; empty for all.
    ///   - olderThan: includes only transactions that have been open for longer than this.
    public func listTransactions(
        states: [String] = [], producers: [ProducerID] = [], olderThan: Duration? = nil,
        matching pattern: String? = nil
    ) async throws(ClientError) -> [TransactionListing] {
        let brokers = try await describeCluster().nodes.map(\.id)
        let found = await each(brokers) { broker throws(ClientError) in
            try await self.call(
                .broker(broker),
                { version in
                    var request = ListTransactionsRequest(
                        stateFilters: states, producerIDFilters: producers.map(\.rawValue))
                    if version >= 1 {
                        request.durationFilter = olderThan.map { Int64($0.wholeMilliseconds) } ?? -1
                    }
                    if version >= 2 {
                        request.transactionalIDPattern = pattern?.isEmpty == true ? nil : pattern
                    }
                    return request
                }
            ) { reply, _ throws(ClientError) in
                try ClientError.check(code: reply.errorCode)
                return reply.transactionStates.map {
                    TransactionListing(
                        transactionalID: $0.transactionalID, coordinator: broker,
                        producerID: ProducerID($0.producerID), state: $0.transactionState)
                }
            }
        }
        var all: [TransactionListing] = []
        for broker in brokers { all += try found.one(broker) }
        return all.sorted { UTF8Key($0.transactionalID) < UTF8Key($1.transactionalID) }
    }

    /// Describes the state of transactional ids at their coordinators (KIP-664).
    ///
    /// Canonically equivalent ids share one entry. To separate them, use
    /// ``describeTransactions(exactIDs:)``.
    public func describeTransactions(
        _ ids: [String]
    ) async throws(ClientError) -> [String: Result<TransactionDescription, ClientError>] {
        Dictionary(merging: await describeTransactions(exactIDs: ids))
    }

    /// Like ``describeTransactions(_:)``, with one result for each id whose UTF-8 bytes differ.
    public func describeTransactions(
        exactIDs ids: [String]
    ) async -> UTF8Dictionary<Result<TransactionDescription, ClientError>> {
        await each(id: ids) { id throws(ClientError) in
            let request = DescribeTransactionsRequest(transactionalIDs: [id])
            return try await self.exchange(.transaction(id), { _ in request }) {
                reply throws(ClientError) in
                guard let state = reply.response.transactionStates.first else {
                    throw .malformedResponse(
                        "the DescribeTransactions response contains no transaction")
                }
                try ClientError.check(code: state.errorCode)
                return TransactionDescription(
                    coordinator: reply.broker ?? .none, state: state.transactionState,
                    producerID: ProducerID(state.producerID), producerEpoch: state.producerEpoch,
                    timeout: .milliseconds(Int64(state.transactionTimeoutMs)),
                    startTime: state.transactionStartTimeMs < 0
                        ? nil : state.transactionStartTimeMs,
                    partitions: state.topics.flatMap { topic in
                        topic.partitions.map { TopicPartition(topic: topic.topic, partition: $0) }
                    }.sorted())
            }
        }
    }

    /// Fences the producers with these transactional ids, and aborts their open transactions.
    ///
    /// Canonically equivalent ids share one entry. To separate them, use
    /// ``fenceProducers(exactIDs:)``.
    public func fenceProducers(
        _ ids: [String]
    ) async throws(ClientError) -> [String: Result<Void, ClientError>] {
        Dictionary(merging: await fenceProducers(exactIDs: ids))
    }

    /// Like ``fenceProducers(_:)``, with one result for each id whose UTF-8 bytes differ.
    public func fenceProducers(
        exactIDs ids: [String]
    ) async -> UTF8Dictionary<Result<Void, ClientError>> {
        await each(id: ids) { id throws(ClientError) in
            try await self.call(
                .transaction(id), atMost: 5,
                { _ in InitProducerIDRequest(transactionalID: id, transactionTimeoutMs: 1) }
            ) { reply, _ throws(ClientError) in
                try ClientError.check(code: reply.errorCode)
            }
        }
    }

    /// Returns the coordinator of a group or a transactional id.
    ///
    /// - Throws: `invalidState` for a target that has no coordinator.
    public func coordinator(of target: AdminTarget) async throws(ClientError) -> BrokerID {
        let key: String
        let type: Int8
        switch target {
        case .group(let id):
            key = id
            type = 0
        case .transaction(let id):
            key = id
            type = 1
        case .any, .controller, .broker:
            throw .invalidState("only groups and transactional IDs have a coordinator")
        }
        return try await call(
            .any,
            { version in
                version >= 4
                    ? FindCoordinatorRequest(keyType: type, coordinatorKeys: [key])
                    : FindCoordinatorRequest(key: key, keyType: type)
            }
        ) { reply, _ throws(ClientError) in
            try ClientError.check(code: reply.errorCode, reply.errorMessage)
            guard let one = reply.coordinators.first else { return BrokerID(reply.nodeID) }
            try ClientError.check(code: one.errorCode, one.errorMessage)
            return BrokerID(one.nodeID)
        }
    }
}
