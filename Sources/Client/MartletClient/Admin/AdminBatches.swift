import ClientCore
import KafkaProtocol
import KafkaText
import KafkaWire

extension Admin {
    /// The maximum number of topics, partitions, config resources or coordinator keys in one
    /// request of a call that splits its items.
    package static let maxBatchItems = 1_000
    /// The maximum number of groups in one request to a coordinator.
    static let maxBatchGroups = 100

    /// Calls `ask` for one batch of `items` after the other. An error applies to the items of its
    /// batch and of all later ones, which are not sent, so that a timeout is not repeated.
    func inBatches<Item: Hashable, Value>(
        _ items: [Item],
        _ ask: ([Item]) async throws(ClientError) -> [Item: Result<Value, ClientError>]
    ) async -> [Item: Result<Value, ClientError>] {
        var results: [Item: Result<Value, ClientError>] = [:]
        var failure: ClientError?
        for batch in items.batches(of: Self.maxBatchItems) {
            do throws(ClientError) {
                if let failure { throw failure }
                let found = try await ask(batch)
                for item in batch { results[item] = found[item] }
            } catch {
                failure = error
                for item in batch { results[item] = .failure(error) }
            }
        }
        return results
    }

    /// Queries groups in batches, and returns one result for each id whose UTF-8 bytes differ.
    ///
    /// - Parameters:
    ///   - together: queries groups at the target, which coordinated them all a moment ago. It
    ///     returns the values of those without an error.
    ///   - alone: queries one of the other groups, and thus retries or reports its error.
    func eachGroup<Value: Sendable>(
        _ ids: [String],
        together:
            @escaping @Sendable ([String], AdminTarget) async throws(ClientError) ->
            UTF8Dictionary<Value>,
        alone: @escaping @Sendable (String) async throws(ClientError) -> Value
    ) async -> UTF8Dictionary<Result<Value, ClientError>> {
        let ids = UTF8Set(ids).sortedByBytes()
        guard ids.count > 1 else { return await each(id: ids, alone) }
        let coordinators = await concurrently(ids.batches(of: Self.maxBatchItems)) {
            batch throws(ClientError) in try await self.coordinators(ofGroups: batch)
        }
        var coordinated: [BrokerID: [String]] = [:]
        var results = UTF8Dictionary<Result<Value, ClientError>>()
        for (id, result) in coordinators {
            switch result {
            case .success(let broker): coordinated[broker, default: []].append(id)
            case .failure(let error): results[id] = .failure(error)
            }
        }
        let batches = coordinated.values.flatMap { $0.batches(of: Self.maxBatchGroups) }
        let found = await concurrently(batches) { batch throws(ClientError) in
            try await together(batch, .group(batch[0]))
        }
        for (id, result) in found { results[id] = result }
        let rest = await each(id: ids.filter { results[$0] == nil }, alone)
        for (id, result) in rest { results[id] = result }
        return results
    }

    /// Queries all batches at once. Omits each id for which a request of its own may fare better.
    private func concurrently<Value: Sendable>(
        _ batches: [[String]],
        _ ask: @escaping @Sendable ([String]) async throws(ClientError) -> UTF8Dictionary<Value>
    ) async -> [(String, Result<Value, ClientError>)] {
        await batches.concurrentMap(limit: .max) {
            batch -> [(String, Result<Value, ClientError>)] in
            do throws(ClientError) {
                let found = try await ask(batch)
                return batch.compactMap { id in found[id].map { (id, .success($0)) } }
            } catch {
                return error.mayBeCausedByBatch ? [] : batch.map { ($0, .failure(error)) }
            }
        }.flatMap(\.self)
    }

    /// Returns the coordinators that are known now (KIP-699).
    private func coordinators(
        ofGroups ids: [String]
    ) async throws(ClientError) -> UTF8Dictionary<BrokerID> {
        let request = FindCoordinatorRequest(keyType: 0, coordinatorKeys: ids)
        return try await call(.any, atLeast: 4, { _ in request }) { reply, _ in
            UTF8Dictionary(
                reply.coordinators.filter { $0.errorCode == 0 }.map {
                    ($0.key, BrokerID($0.nodeID))
                })
        }
    }
}

extension ClientError {
    /// Whether one item, or a broker that does not support batches, may have caused the error.
    fileprivate var mayBeCausedByBatch: Bool {
        switch self {
        case .unsupportedRequest, .malformedResponse, .invalidRecord: true
        case .broker: !isRetriable
        default: false
        }
    }
}
