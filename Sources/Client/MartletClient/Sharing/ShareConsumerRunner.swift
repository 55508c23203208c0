import ClientCore
import KafkaWire
import Logging
import Synchronization

/// Connects tasks to a share consumer's state machine. The consumer and its deliveries share it.
final class ShareConsumerRunner: Sendable {
    let loop: ClientLoop<ShareConsumerCore>
    let waiters: ShareWaiters
    let settings: ShareConsumerSettings
    /// The deliveries of the last `poll`, in the implicit mode.
    private let polled = Mutex<[ShareDelivery]>([])

    init(
        _ loop: ClientLoop<ShareConsumerCore>, _ waiters: ShareWaiters,
        _ settings: ShareConsumerSettings
    ) {
        self.loop = loop
        self.waiters = waiters
        self.settings = settings
    }

    // The loop's timer and connections retain it, so it would remain a member of its group.
    deinit {
        guard !loop.enter({ core, _ in (core.isShutDown, false) }) else { return }
        Task { [loop, waiters] in
            do throws(ClientError) { try await loop.close(waiters) } catch {
                waiters.log.warning(
                    "an acknowledgement of a deallocated share consumer failed",
                    metadata: ["error": "\(error)"])
            }
        }
    }

    /// Returns up to `count` deliveries, or none after a timeout, a cancellation or `stop`.
    ///
    /// - Parameter renews: whether their locks are renewed automatically.
    func read(
        count: Int, renews: Bool, timeout: Duration?
    ) async throws(ClientError) -> [ShareDelivery] {
        guard !Task.isCancelled else { return [] }
        let reader = ShareConsumerCore.Reader(count: count, renews: renews)
        var result = loop.enter { core, now in
            let result = core.read(reader, now: now)
            return (result, result != nil && core.hasWork(now: now))
        }
        if result == nil { result = await wait(reader, timeout: timeout) }
        return (try result?.get() ?? []).map { ShareDelivery($0, self) }
    }

    private func wait(
        _ reader: ShareConsumerCore.Reader, timeout: Duration?
    ) async -> Result<[AcquiredRecord], ClientError> {
        let id = waiters.nextID()
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                waiters.add(continuation, id: id)
                loop.enter { core, now in
                    core.wait(reader, id: id, until: timeout.map { now + $0 })
                    if Task.isCancelled { core.cancel(reader: id) }
                    return ((), true)
                }
            }
        } onCancel: {
            loop.enter { core, _ in (core.cancel(reader: id), true) }
        }
    }

    /// Starts an operation under a new waiter id, and waits for its `finished` output.
    func call(
        _ start: (inout ShareConsumerCore, UInt64, ClientInstant) -> Void
    ) async throws(ClientError) {
        try await waiters.calls.run(on: loop) { core, id, now in start(&core, id, now) }
    }

    /// Remembers deliveries for `acceptPolled`, in the implicit mode.
    func rememberPolled(_ deliveries: [ShareDelivery]) {
        if settings.acknowledgementMode == .implicit { polled.withLock { $0 += deliveries } }
    }

    /// Removes and returns the remembered deliveries.
    @discardableResult
    func takePolled() -> [ShareDelivery] {
        polled.withLock { deliveries in
            defer { deliveries = [] }
            return deliveries
        }
    }

    /// Accepts the remembered deliveries that are not finished.
    func acceptPolled() {
        for delivery in takePolled() { delivery.enqueueUnlessFinished(.accept) }
    }
}

extension ClientLoop<ShareConsumerCore> {
    /// Leaves the group and stops the loop, as described at `ShareConsumer.close`.
    func close(_ waiters: ShareWaiters) async throws(ClientError) {
        let (_, call) = waiters.calls.start(on: self) { core, id, now in
            core.close(id: id, now: now)
        }
        let outcome = await call.outcome()
        await stop { core, now in core.shutDown(now: now) }
        waiters.setHandler(nil)
        try outcome.get()
    }
}

/// Holds the tasks that await the outputs of `ShareConsumerCore`, and resumes them.
final class ShareWaiters: Sendable {
    typealias Continuation = CheckedContinuation<Result<[AcquiredRecord], ClientError>, Never>

    let log: Logger
    /// The operations that end with a `finished` output.
    let calls = PendingCalls<Void>()
    private let lastID = Atomic<UInt64>(0)
    private let waiting = Mutex<[UInt64: Continuation]>([:])
    private let handler = Mutex(Handler())

    private struct Handler {
        var call: (@Sendable (AcknowledgementResult) -> Void)?
    }

    init(_ log: Logger) { self.log = log }

    func nextID() -> UInt64 { lastID.add(1, ordering: .relaxed).newValue }

    func add(_ continuation: Continuation, id: UInt64) {
        waiting.withLock { $0[id] = continuation }
    }

    func setHandler(_ call: (@Sendable (AcknowledgementResult) -> Void)?) {
        // The previous handler may be the consumer's last owner, so it outlives the lock.
        _ = handler.withLock { exchange(&$0, with: Handler(call: call)) }
    }

    func emit(_ output: ShareConsumerCore.Output) {
        switch output {
        case .records(let id, let result): resume(id, result)
        case .finished(let id, let error): calls.end(id, with: error)
        case .acknowledged(let result):
            if let call = handler.withLock({ $0 }).call { return call(result) }
            guard let error = result.error else { return }
            log.warning(
                "cannot acknowledge records, so they may be delivered again",
                metadata: [
                    "partition": "\(result.partition)", "records": "\(result.records.count)",
                    "error": "\(error)",
                ])
        case .waiting(let subject, let reason): log.warning("waiting for \(subject): \(reason)")
        case .waitEnded(let subject): log.info("no longer waiting for \(subject)")
        case .renewalFailed(let partition, let error):
            log.warning(
                "cannot renew record locks, so the records may be delivered again",
                metadata: ["partition": "\(partition)", "error": "\(error)"])
        }
    }

    private func resume(_ id: UInt64, _ result: Result<[AcquiredRecord], ClientError>) {
        waiting.withLock { $0.removeValue(forKey: id) }?.resume(returning: result)
    }
}
