public import ClientCore
public import CoreMetrics
public import KafkaWire
public import Logging
public import NIOCore
import NIOPosix

/// Consumes topics as a queue, as a member of a share group (KIP-932).
///
///     let queue = try ShareConsumer(bootstrap: "localhost:9092", group: "mail", topics: ["jobs"])
///     for try await delivery in queue {
///         send(delivery.value)
///         try await delivery.accept()
///     }
///
/// Each record is locked for one member at a time, and is delivered again unless that member
/// accepts or rejects it before the lock expires. Any number of tasks may read at once. For a pool
/// of handlers whose locks are renewed automatically, use ``process(concurrency:_:)``.
///
/// An unreachable broker or a missing topic is logged as a warning, and retried. Once the consumer,
/// its iterators and its deliveries have all been deallocated, it closes in the background.
public final class ShareConsumer: Sendable {
    let runner: ShareConsumerRunner

    /// Creates a member of `group` with the default settings, as modified by `configure`.
    ///
    /// - Throws: `invalidSetting`.
    public convenience init(
        bootstrap: String, group: String, topics: [String],
        logger: Logger = Logger(label: "martlet.share-consumer"),
        configure: (inout ShareConsumerSettings) -> Void = { _ in }
    ) throws(ClientError) {
        var settings = ShareConsumerSettings(network: try .init(servers: bootstrap), groupID: group)
        configure(&settings)
        try self.init(settings, topics: topics, logger: logger)
    }

    /// Creates a member, which joins its group in the background.
    ///
    /// - Parameters:
    ///   - metrics: the metrics backend; by default the process-wide one.
    ///   - group: the event loops that run the connections; by default the shared singleton group.
    /// - Throws: `invalidSetting`; `invalidState` if `topics` is empty.
    public init(
        _ settings: ShareConsumerSettings, topics: [String],
        logger: Logger = Logger(label: "martlet.share-consumer"),
        metrics: any MetricsFactory = MetricsSystem.factory,
        group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) throws(ClientError) {
        try settings.validate()
        try Self.check(topics)
        let waiters = ShareWaiters(logger)
        let loop = try ClientLoop(
            ShareConsumerCore(settings, topics: topics, seed: .random(in: 0 ... .max)),
            kind: .consumer, network: settings.network, log: logger, metrics: metrics, group: group
        ) { outputs in
            for output in outputs { waiters.emit(output) }
        }
        runner = ShareConsumerRunner(loop, waiters, settings)
        loop.enter { _, _ in ((), true) }
    }

    // The remembered deliveries retain the runner, which would never close otherwise.
    deinit { runner.takePolled() }

    private static func check(_ topics: [String]) throws(ClientError) {
        guard topics.isEmpty else { return }
        throw .invalidState("a share consumer must subscribe to at least one topic")
    }

    /// Replaces the subscription. Records that are already acquired are still delivered.
    ///
    /// - Throws: `invalidState` if `topics` is empty.
    public func subscribe(to topics: [String]) throws(ClientError) {
        try Self.check(topics)
        runner.loop.enter { core, _ in (core.subscribe(to: topics), true) }
    }

    /// The partitions that this member fetches from. Other members may fetch from them too.
    public var assignment: [TopicPartition] {
        runner.loop.enter { core, _ in (core.assignment, false) }
    }

    /// Returns up to `maxRecords` deliveries, by default `max.poll.records`, as soon as there are
    /// any. Returns none after `timeout`, or if the consumer is stopped or the task is cancelled.
    ///
    /// - Throws: `broker` if the member may not join or read; `corruptRecords`, after which reading
    ///   may continue.
    public func poll(
        maxRecords: Int? = nil, timeout: Duration
    ) async throws(ClientError) -> [ShareDelivery] {
        runner.acceptPolled()
        let count = Swift.max(1, maxRecords ?? runner.settings.maxRecords)
        let deliveries = try await runner.read(count: count, renews: false, timeout: timeout)
        runner.rememberPolled(deliveries)
        return deliveries
    }

    // MARK: Acknowledgements

    /// Sets the function that receives the result of every acknowledgement. It runs on an event
    /// loop and must not block. Without one, failures are logged.
    public func onAcknowledgement(_ handler: @escaping @Sendable (AcknowledgementResult) -> Void) {
        runner.waiters.setHandler(handler)
    }

    /// Waits for the results of all earlier acknowledgements. In the implicit mode, it first
    /// accepts the deliveries of the last `poll`.
    ///
    /// - Throws: the first failure of an enqueued acknowledgement since the last call.
    public func flush() async throws(ClientError) {
        runner.acceptPolled()
        try await runner.call { core, id, _ in core.flush(id: id) }
    }

    // MARK: Shutdown

    /// Stops acquiring records, and ends all iterations and `process`. Deliveries that the
    /// application has received can still be acknowledged. It may be called from a handler.
    public func stop() { runner.loop.enter { core, _ in (core.stop(), true) } }

    /// Sends the enqueued acknowledgements, releases all other records, leaves the group and closes
    /// the connections.
    ///
    /// - Throws: the same errors as `flush`. The consumer is closed in any case.
    public func close() async throws(ClientError) {
        defer { runner.takePolled() }
        try await runner.loop.close(runner.waiters)
    }

    // MARK: Telemetry

    /// Returns the client's metrics, named as those of a `Consumer`.
    public func metrics() -> [ClientMetric] {
        runner.loop.enter { core, now in (core.metrics(now: now), true) }
    }

    /// Returns the client instance id, like ``Consumer/clientInstanceID(timeout:)``.
    public func clientInstanceID(timeout: Duration) async throws(ClientError) -> KafkaUUID {
        try await runner.loop.clientInstanceID(timeout: timeout)
    }
}

/// The deliveries, one by one. The sequence ends when the consumer is stopped or closed, or the
/// task is cancelled. It throws the errors of `poll`.
extension ShareConsumer: AsyncSequence {
    public typealias Element = ShareDelivery

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(runner: runner) }

    public struct AsyncIterator: AsyncIteratorProtocol {
        let runner: ShareConsumerRunner
        /// The delivery that the next call accepts, in the implicit mode.
        var previous: ShareDelivery?

        public mutating func next() async throws(ClientError) -> ShareDelivery? {
            try await next(isolation: nil)
        }
        public mutating func next(
            isolation actor: isolated (any Actor)?
        ) async throws(ClientError) -> ShareDelivery? {
            previous.take()?.enqueueUnlessFinished(.accept)
            let delivery = try await runner.read(count: 1, renews: false, timeout: nil).first
            if runner.settings.acknowledgementMode == .implicit { previous = delivery }
            return delivery
        }
    }
}
