import ClusterController
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaText
import KafkaWire

/// One event loop's client of the share coordinators (Kafka's persister).
///
/// An operation runs directly if this broker is its coordinator. Otherwise it is sent to that
/// broker, in one request with the group's other operations of its kind that are waiting.
struct SharePersister {
    private var queues: [Int32: [ShareStateCall]] = [:]
    private var inFlight: [Int32: Int] = [:]
    fileprivate var failures = PeerFailureCounts()
    /// The operations that wait for the request that creates `__share_group_state`.
    fileprivate var awaitingTopic: [ShareStateCall] = []
    /// The writes that this loop has run on local coordinators, and their total latency in ns.
    fileprivate(set) var writes = 0
    fileprivate(set) var writeNs: Int64 = 0

    /// The maximum number of in-flight requests from one loop to one broker.
    static let maxInFlight = 5
    /// The maximum number of partitions and ranges in a request, unless one operation has more.
    static let maxRequestItems = 50_000
    /// The time after which a failed operation is no longer retried, in ms.
    static let retryTimeoutMs: Int64 = 15_000

    fileprivate mutating func add(_ call: ShareStateCall, to broker: Int32) {
        queues[broker, default: []].append(call)
    }

    /// The brokers for which operations are queued, sorted.
    fileprivate var brokers: [Int32] { queues.keys.sorted() }

    /// Dequeues the operations for the next request to a broker, and counts that request as in
    /// flight. Returns `nil` if none is queued or the limit of in-flight requests is reached.
    fileprivate mutating func next(for broker: Int32) -> [ShareStateCall]? {
        guard inFlight[broker, default: 0] < Self.maxInFlight,
            let queue = queues.removeValue(forKey: broker)
        else { return nil }
        inFlight[broker, default: 0] += 1
        guard queue.count > 1 else { return queue }
        let first = queue[0].operation
        var taken = [ShareStateCall]()
        var keys = Set<SharePartitionKey>()
        var items = 0
        for call in queue {
            let operation = call.operation
            // A response has one result for each partition, so a key must not be repeated.
            if items < Self.maxRequestItems, operation.kind == first.kind,
                operation.key.groupID.hasSameBytes(as: first.key.groupID),
                keys.insert(operation.key).inserted
            {
                taken.append(call)
                items += 1 + operation.state.batches.count
            } else {
                add(call, to: broker)
            }
        }
        return taken
    }

    fileprivate mutating func finished(for broker: Int32) { inFlight[broker, default: 1] -= 1 }
}

/// An operation with its retries.
private final class ShareStateCall: Resumable {
    let operation: ShareStateOperation
    /// The time after which the operation is not attempted again (monotonic ns).
    let deadline: Int64
    private let done: (ShareStateResult, ClockReading) -> Void
    private var backoff = Backoff(first: 5, longest: 500)

    init(
        _ operation: ShareStateOperation, now: ClockReading,
        done: @escaping (ShareStateResult, ClockReading) -> Void
    ) {
        self.operation = operation
        deadline = now.deadline(afterMs: SharePersister.retryTimeoutMs)
        self.done = done
    }

    func resume(on loop: BrokerLoop, now: ClockReading) {
        if let broker = route(on: loop, now: now) { loop.sendShareState(to: broker, now) }
    }

    /// Runs the operation, or queues it for a remote broker, whose id is then returned.
    func route(on loop: BrokerLoop, now: ClockReading) -> Int32? {
        guard let leader = loop.view.shareCoordinator(of: operation.key) else {
            if operation.kind == .summary {
                done(.success(ShareState()), now)
            } else {
                loop.createShareStateTopic(for: self)
            }
            return nil
        }
        guard leader != loop.view.settings.nodeID.rawValue else {
            loop.performLocally(operation, now: now) { [unowned loop] result, now in
                self.finish(result, on: loop, now)
            }
            return nil
        }
        loop.sharePersister.add(self, to: leader)
        return leader
    }

    /// Completes the operation with the result of an attempt, or schedules the next attempt.
    func finish(_ result: ShareStateResult, on loop: BrokerLoop, _ now: ClockReading) {
        guard case .failure(let error) = result, isRetriable(error.code, loop.view) else {
            return done(result, now)
        }
        guard now.monotonicNs < deadline else {
            let message =
                "The share coordinator of \(operation.key) is not available (\(error.code.name)). "
                + "Check the partitions of \(TopicName.shareGroupState)."
            return done(.failure(.init(code: .coordinatorNotAvailable, message: message)), now)
        }
        loop.delayed.resume(self, at: now.deadline(afterMs: backoff.next()))
    }

    private func isRetriable(_ error: KafkaError, _ view: BrokerView) -> Bool {
        switch error {
        case .notCoordinator, .coordinatorNotAvailable, .coordinatorLoadInProgress,
            .requestTimedOut, .networkException:
            true
        // The coordinator may not have received the topic's metadata yet.
        case .unknownTopicOrPartition:
            view.image.topics[operation.key.topicID]?[operation.key.partition] != nil
        default: false
        }
    }
}

/// A write on a local coordinator, which completes with its result or at its timeout.
private final class LocalShareCall: Resumable {
    var done: ((ShareStateResult, ClockReading) -> Void)?
    var alarm: WaitTicket?

    func resume(on loop: BrokerLoop, now: ClockReading) {
        let message = "The share state was not replicated in share.coordinator.write.timeout.ms."
        finish(.failure(.init(code: .coordinatorNotAvailable, message: message)), on: loop, now)
    }

    func finish(_ result: ShareStateResult, on loop: BrokerLoop, _ now: ClockReading) {
        if let alarm { loop.delayed.removeOperation(alarm) }
        done.take()?(result, now)
    }
}

/// Callbacks run exactly once, on this loop, possibly before the call returns; the caller must
/// therefore hold no lock. Retriable errors end as COORDINATOR_NOT_AVAILABLE after
/// `retryTimeoutMs`, in which case a write may still have been applied.
extension BrokerLoop {
    /// Reads the state of a share-partition, and fences its leaders of older epochs.
    func readShareState(
        _ key: SharePartitionKey, leaderEpoch: Int32, now: ClockReading,
        then: @escaping (ShareStateResult, ClockReading) -> Void
    ) {
        let operation = ShareStateOperation(.read, key, ShareState(leaderEpoch: leaderEpoch))
        ShareStateCall(operation, now: now, done: then).resume(on: self, now: now)
    }

    /// Merges a change into the state of a share-partition. `then` receives `nil` once the change
    /// is committed.
    func writeShareState(
        _ key: SharePartitionKey, _ write: ShareStateWrite, now: ClockReading,
        then: @escaping (ShareStateError?, ClockReading) -> Void
    ) {
        ShareStateCall(ShareStateOperation(.write, key, write), now: now) { result, now in
            if case .failure(let error) = result { then(error, now) } else { then(nil, now) }
        }.resume(on: self, now: now)
    }

    func persist(
        _ operations: [ShareStateOperation], now: ClockReading,
        then: @escaping ([ShareStateOutcome], ClockReading) -> Void
    ) {
        // All calls are routed at once, so that they share the requests below.
        collect(
            operations, cost: 0, now: now,
            start: { [unowned self] operation, now, done in
                let call = ShareStateCall(operation, now: now) {
                    done(ShareStateOutcome(operation.key, $0), $1)
                }
                _ = call.route(on: self, now: now)
            }, then: then)
        for broker in sharePersister.brokers { sendShareState(to: broker, now) }
    }

    func performLocally(
        _ operation: ShareStateOperation, now: ClockReading,
        then: @escaping (ShareStateResult, ClockReading) -> Void
    ) {
        let call = LocalShareCall()
        call.done = then
        let isWrite = operation.kind == .write
        let start = now.monotonicNs
        afterCommit(view.shareShard(of: operation.key), now: now) { machine, moment in
            machine.perform(operation, moment)
        } then: { [unowned self] result, now in
            if isWrite, case .success(.success) = result {
                sharePersister.writes += 1
                sharePersister.writeNs += now.monotonicNs - start
            }
            call.finish(result.flattened(), on: self, now)
        }
        guard call.done != nil else { return }
        let timeoutMs = view.groupEnvironment.settings.shareState.writeTimeoutMs
        call.alarm = delayed.resume(call, at: now.deadline(afterMs: timeoutMs))
    }

    fileprivate func createShareStateTopic(for call: ShareStateCall) {
        sharePersister.awaitingTopic.append(call)
        guard sharePersister.awaitingTopic.count == 1 else { return }
        let request = CreateTopicsRequest(topics: [view.controller.creation(of: .shareGroups)])
        createTopics(request) { [unowned self] _, now in
            let calls = sharePersister.awaitingTopic
            sharePersister.awaitingTopic = []
            for call in calls {
                if view.shareCoordinator(of: call.operation.key) == nil {
                    call.finish(.failure(.init(code: .coordinatorNotAvailable)), on: self, now)
                } else {
                    call.resume(on: self, now: now)
                }
            }
        }
    }

    fileprivate func sendShareState(to broker: Int32, _ now: ClockReading) {
        while let calls = sharePersister.next(for: broker) {
            switch calls[0].operation.kind {
            case .initialize: send(calls, as: InitializeShareGroupStateRequest.self, broker, now)
            case .read: send(calls, as: ReadShareGroupStateRequest.self, broker, now)
            case .write: send(calls, as: WriteShareGroupStateRequest.self, broker, now)
            case .delete: send(calls, as: DeleteShareGroupStateRequest.self, broker, now)
            case .summary: send(calls, as: ReadShareGroupStateSummaryRequest.self, broker, now)
            }
        }
    }

    private func send<Request: ShareStateRequest>(
        _ calls: [ShareStateCall], as _: Request.Type, _ broker: Int32, _ now: ClockReading
    ) {
        // Operations that have waited in the queue may belong to another broker by now.
        guard let endpoint = view.remote(broker),
            view.shareCoordinator(of: calls[0].operation.key) == broker
        else { return finish(calls, [], of: broker, now) }
        // Allow the coordinator to report its own timeout first.
        let timeoutMs = view.groupEnvironment.settings.shareState.writeTimeoutMs + 2000
        sendRequest(
            BrokerID(broker), at: endpoint, lane: .shareState, Request(calls.map(\.operation)),
            timeoutMs: timeoutMs
        ) { [unowned self] outcome, now in
            switch outcome.decoded(Request.Response.self) {
            case .success(let response):
                sharePersister.failures.responded(broker)
                finish(calls, response.outcomes, of: broker, now)
            case .failure(let failure):
                if sharePersister.failures.failed(broker, now: now) {
                    let reason = failure.description
                    emit(.report(.coordinator(.shareStateFailed(broker: broker, reason: reason))))
                }
                finish(calls, [], of: broker, now)
            }
            sendShareState(to: broker, now)
        }
    }

    /// Passes each call its result. One without a result gets a retriable error.
    private func finish(
        _ calls: [ShareStateCall], _ outcomes: [ShareStateOutcome], of broker: Int32,
        _ now: ClockReading
    ) {
        sharePersister.finished(for: broker)
        var results: [KafkaUUID: [Int32: ShareStateResult]] = [:]
        for outcome in outcomes {
            results[outcome.topicID, default: [:]][outcome.partition] = outcome.result
        }
        for call in calls {
            let result = results[call.operation.key.topicID]?[call.operation.key.partition]
            call.finish(result ?? .failure(.init(code: .networkException)), on: self, now)
        }
    }
}
