public import ClientCore
public import CoreMetrics
public import KafkaWire
public import Logging
public import NIOCore
import NIOPosix
public import Tracing

/// Sends records to a Kafka cluster.
///
///     let producer = try Producer(bootstrap: "localhost:9092")
///     let place = try await producer.send("hello", to: "greetings")
///     print("written at offset \(place.offset)")
///     try await producer.close()
///
/// The producer is idempotent by default: retries neither duplicate records nor reorder the records
/// of a partition. All methods may be called from any task or thread. Records are buffered under a
/// lock, with no intermediate task or actor. A producer that nothing references flushes and closes
/// itself, but can then only log a failure.
public final class Producer: Sendable {
    let loop: ClientLoop<ProducerCore>
    let calls: ProducerCalls
    /// The interceptors and tracing; `nil` if there are none.
    private let hooks: ProducerHooks?

    /// Creates a producer with Kafka's default settings, as modified by `configure`.
    ///
    /// - Throws: `invalidSetting`. Unreachable brokers are reported by the first `send`.
    public convenience init(
        bootstrap: String, logger: Logger = Logger(label: "martlet.producer"),
        configure: (inout ProducerSettings) -> Void = { _ in }
    ) throws(ClientError) {
        var settings = ProducerSettings(network: try .init(servers: bootstrap))
        configure(&settings)
        try self.init(settings, logger: logger)
    }

    /// - Parameters:
    ///   - metrics: the metrics backend; by default the process-wide one.
    ///   - tracer: creates a span for each send; by default the process-wide tracer.
    ///   - interceptors: called in this order before each record is sent, and with its result.
    ///   - group: the event loops that run the connections; by default the shared singleton group.
    /// - Throws: `invalidSetting`.
    public init(
        _ settings: ProducerSettings, logger: Logger = Logger(label: "martlet.producer"),
        metrics: any MetricsFactory = MetricsSystem.factory,
        tracer: any Tracer = InstrumentationSystem.tracer,
        interceptors: [any ProducerInterceptor] = [],
        group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) throws(ClientError) {
        hooks = ProducerHooks(
            interceptors, ClientTracing(tracer, clientID: settings.network.clientID))
        let calls = ProducerCalls()
        self.calls = calls
        loop = try ClientLoop(
            ProducerCore(settings, seed: .random(in: 0 ... .max)), kind: .producer,
            network: settings.network, log: logger, metrics: metrics, group: group
        ) { outputs in
            for output in outputs { Self.emit(output, to: calls, logger) }
        }
    }

    /// Creates a second handle for the loop of a producer that is being deallocated.
    private init(_ loop: ClientLoop<ProducerCore>, _ calls: ProducerCalls) {
        self.loop = loop
        self.calls = calls
        hooks = nil
    }

    // The loop's timer and connections retain it, so it would stay connected.
    deinit {
        guard !loop.isStopping else { return }
        Task { [last = Producer(loop, calls)] in
            do throws(ClientError) { try await last.close() } catch {
                last.loop.log.warning(
                    "cannot flush a producer that was not closed", metadata: ["error": "\(error)"])
            }
        }
    }

    private static func emit(_ output: ProducerCore.Output, to calls: ProducerCalls, _ log: Logger)
    {
        switch output {
        case .delivered(let deliveries): deliveries.emit()
        case .failed(let error, let id, let count, let handlers):
            log.warning(
                "failed to deliver records",
                metadata: ["partition": "\(id)", "count": "\(count)", "error": "\(error)"])
            for handler in handlers { handler.end(.failure(error)) }
        case .resumed(let id, let error), .transaction(let id, let error):
            calls.end(id, with: error)
        case .flushed(let id): calls.end(id, with: nil)
        }
    }

    // MARK: Sending

    /// Sends a record and waits until it is acknowledged according to `acks`.
    ///
    /// - Throws: `timedOut` if `delivery.timeout.ms` or `max.block.ms` expires; `recordTooLarge`;
    ///   `broker` if the broker rejects the record; `closed`; `cancelled`. After `timedOut` and
    ///   `cancelled`, the record may still be written.
    @discardableResult
    nonisolated(nonsending)
        public func send(_ record: ProducerRecord) async throws(ClientError) -> RecordMetadata
    {
        guard let hooks else { return try await sendWithoutHooks(record) }
        var record = record
        let end = hooks.begin(&record)
        do throws(ClientError) {
            let place = try await sendWithoutHooks(record)
            end(.success(place))
            return place
        } catch {
            end(.failure(error))
            throw error
        }
    }

    nonisolated(nonsending)
        private func sendWithoutHooks(
            _ record: ProducerRecord
        ) async throws(ClientError) -> RecordMetadata
    {
        let call = PendingCall<RecordMetadata>()
        let handler = RecordHandler { call.end($0) }
        while true {
            let outcome = append(record, handler, sender: nil)
            if case .appended = outcome { return try await call.value(on: loop) }
            try await wait(outcome, record)
        }
    }

    /// Sends a string value and waits until it is acknowledged.
    @discardableResult
    nonisolated(nonsending)
        public func send(
            _ value: String, key: String? = nil, to topic: String
        ) async throws(ClientError) -> RecordMetadata
    {
        try await send(ProducerRecord(topic: topic, key: key, value: value))
    }

    /// Buffers a record without waiting for its acknowledgement. Waits for space if `buffer.memory`
    /// is full.
    ///
    /// A delivery failure is passed to `whenDone` or, without a callback, thrown by `flush` or
    /// `close`.
    /// - Parameter whenDone: called once with the result, on an event loop. It must not block.
    /// - Throws: the same errors as `send`, for failures before the record is buffered.
    nonisolated(nonsending)
        public func enqueue(
            _ record: ProducerRecord,
            whenDone: (@Sendable (Result<RecordMetadata, ClientError>) -> Void)? = nil
        ) async throws(ClientError)
    {
        if try enqueuesAtOnce(record, whenDone) { return }
        try await enqueueSlowly(record, whenDone)
    }

    // Neither of these two is inlined, because each local value of a resilient type would cost
    // `enqueue` an allocation on the task's stack.
    @inline(never)
    private func enqueuesAtOnce(
        _ record: ProducerRecord, _ whenDone: SendCallback?
    ) throws(ClientError) -> Bool {
        guard case .none = hooks else { return false }
        return try tryEnqueueWithoutHooks(record, whenDone, whenDone == nil ? .current : nil)
    }

    @inline(never)
    nonisolated(nonsending)
        private func enqueueSlowly(
            _ record: ProducerRecord, _ whenDone: SendCallback?
        ) async throws(ClientError)
    {
        let sender = whenDone == nil ? SenderID.current : nil
        guard let hooks else { return try await enqueueWithoutHooks(record, whenDone, sender) }
        var record = record
        let end = hooks.begin(&record)
        do throws(ClientError) {
            try await enqueueWithoutHooks(record, track(end, before: whenDone), sender)
        } catch {
            end(.failure(error))
            throw error
        }
    }

    nonisolated(nonsending)
        private func enqueueWithoutHooks(
            _ record: ProducerRecord, _ whenDone: SendCallback?, _ sender: SenderID?
        ) async throws(ClientError)
    {
        let handler: RecordHandler? = if let whenDone { RecordHandler(whenDone) } else { nil }
        while true {
            let outcome = append(record, handler, sender: sender)
            if case .appended = outcome { return }
            try await wait(outcome, record)
        }
    }

    private typealias SendCallback = @Sendable (Result<RecordMetadata, ClientError>) -> Void

    /// Returns a callback that passes a record's result to the interceptors and the tracer before
    /// `whenDone`.
    private func track(
        _ end: @escaping ProducerHooks.End, before whenDone: SendCallback?
    ) -> SendCallback {
        { result in
            end(result)
            whenDone?(result)
        }
    }

    /// Buffers a record if that is possible without waiting, for use in synchronous code. Returns
    /// `false` if `buffer.memory` is full or the topic's metadata is not known yet; `enqueue` waits
    /// in those cases.
    ///
    /// - Throws: the same errors as `enqueue`.
    public func tryEnqueue(
        _ record: ProducerRecord,
        whenDone: (@Sendable (Result<RecordMetadata, ClientError>) -> Void)? = nil
    ) throws(ClientError) -> Bool {
        let sender = whenDone == nil ? SenderID.current : nil
        guard let hooks else { return try tryEnqueueWithoutHooks(record, whenDone, sender) }
        var record = record
        let end = hooks.begin(&record)
        do throws(ClientError) {
            let tracked = track(end, before: whenDone)
            if try tryEnqueueWithoutHooks(record, tracked, sender) { return true }
        } catch {
            end(.failure(error))
            throw error
        }
        end(.failure(.timedOut("the producer cannot accept the record without waiting")))
        return false
    }

    private func tryEnqueueWithoutHooks(
        _ record: ProducerRecord, _ whenDone: SendCallback?, _ sender: SenderID?
    ) throws(ClientError) -> Bool {
        let handler: RecordHandler? = if let whenDone { RecordHandler(whenDone) } else { nil }
        switch append(record, handler, sender: sender) {
        case .appended: return true
        case .refused(let error): throw error
        case .full, .topicUnknown: return false
        }
    }

    private func append(
        _ record: ProducerRecord, _ handler: RecordHandler?, sender: SenderID?
    ) -> ProducerCore.AppendOutcome {
        let timestamp = record.timestamp ?? WallClock.milliseconds
        return loop.enterUntimed { core in
            let outcome = core.append(
                record, handler: handler, sender: sender, timestamp: timestamp,
                now: ClientLoop<ProducerCore>.now)
            if case .appended(let wakes) = outcome { return (outcome, wakes) }
            return (outcome, false)
        }
    }

    nonisolated(nonsending)
        private func wait(
            _ outcome: ProducerCore.AppendOutcome, _ record: ProducerRecord
        ) async throws(ClientError)
    {
        if case .refused(let error) = outcome { throw error }
        try await calls.run(on: loop) { core, id, now in
            switch outcome {
            case .full: core.waitForRoom(record, waiter: id, now: now)
            default: core.waitForTopic(record.topic, waiter: id, now: now)
            }
        }
    }

    // MARK: Telemetry

    /// Returns the client's metrics, named as in Kafka's clients. Averages and maxima are tracked
    /// from the first call on. Values may be up to a second old.
    public func metrics() -> [ClientMetric] {
        loop.enter { core, now in (core.metrics(now: now), true) }
    }

    /// Returns the client instance id that identifies this client's metrics in the cluster
    /// (KIP-714).
    ///
    /// - Throws: `invalidState` if `enable.metrics.push` is off; `unsupportedRequest` if the
    ///   brokers do not collect client metrics; `timedOut`.
    public func clientInstanceID(timeout: Duration) async throws(ClientError) -> KafkaUUID {
        try await loop.clientInstanceID(timeout: timeout)
    }

    // MARK: Flush and close

    /// The fatal error that made this producer unusable, such as an authorization failure; `nil`
    /// while it is usable. A new producer may succeed.
    public var failure: ClientError? { loop.enter { core, _ in (core.failure, false) } }

    /// Why buffered records cannot be sent; `nil` if no reason is known.
    package var obstacle: String? { loop.enter { core, _ in (core.obstacle, false) } }

    /// The topics that records are waiting for, and that the brokers report as unknown, sorted.
    package var missingTopics: [String] { loop.enter { core, _ in (core.missingTopics, false) } }

    /// Sends all buffered records without lingering, and waits until each has succeeded or failed.
    ///
    /// - Throws: the error of a record that was enqueued without `whenDone`, if this task has
    ///   enqueued it, it has failed during this call, or no other `flush` has thrown it. So success
    ///   means that all such records of this task are written, and an error can concern another
    ///   task's record. After `cancelled`, the records may still be written.
    public func flush() async throws(ClientError) {
        try await flush { call throws(ClientError) in try await call.value(on: loop) }
    }

    private func flush(
        wait: (PendingCall<Void>) async throws(ClientError) -> Void
    ) async throws(ClientError) {
        var start = 0
        let (_, call) = calls.start(on: loop) { core, id, _ in
            start = core.failures.count
            core.flush(waiter: id)
        }
        try await wait(call)
        let sender = SenderID.current
        let failure = loop.enter { core, now in
            (core.failures.take(for: sender, since: start, now: now), false)
        }
        if let failure { throw failure }
    }

    /// Flushes the buffered records, then closes the connections. An open transaction is aborted.
    /// The producer cannot be used afterwards.
    ///
    /// It also flushes in a cancelled task, which takes up to `delivery.timeout.ms` in an outage.
    /// - Throws: the same errors as `flush`.
    public func close() async throws(ClientError) { try await close(by: nil) }

    /// Closes the producer like `close()`, but waits for at most `timeout`.
    ///
    /// - Throws: the same errors as `flush`; `timedOut` if records remain, which may or may not
    ///   have been written.
    public func close(timeout: Duration) async throws(ClientError) {
        try await close(by: ClientLoop<ProducerCore>.now + timeout)
    }

    private func close(by deadline: ClientInstant?) async throws(ClientError) {
        func wait(_ call: PendingCall<Void>) async throws(ClientError) {
            if let deadline {
                let error = ClientError.timedOut("closing the producer; records may be unwritten")
                loop.at(deadline) { [weak call] in call?.end(.failure(error)) }
            }
            try await call.outcome().get()
        }
        var failure: ClientError?
        do throws(ClientError) {
            if isInTransaction { try await abortTransaction(wait: wait) }
            try await flush(wait: wait)
        } catch { failure = error }
        await loop.stop(by: deadline) { core, now in core.shutDown(now: now) }
        if let failure { throw failure }
    }

    /// Closes the connections immediately. Incomplete sends fail with `closed`; their records may
    /// or may not have been written.
    public func abandon() async { await loop.stop { core, now in core.shutDown(now: now) } }

    /// Returns the topic's number of partitions. Waits up to `max.block.ms` for the metadata of an
    /// unknown topic.
    public func partitionCount(of topic: String) async throws(ClientError) -> Int {
        while true {
            let known = loop.enter { core, _ in (core.partitionCount(of: topic), false) }
            if let known { return known }
            try await wait(.topicUnknown, ProducerRecord(topic: topic, value: nil))
        }
    }
}

/// The calls that await an output of `ProducerCore`, except for those of single records.
typealias ProducerCalls = PendingCalls<Void>

extension SenderID {
    /// The running task. All threads that run none share one value.
    static var current: SenderID {
        // Safe: the task's address is only compared. `hashValue` is too slow for every record.
        withUnsafeCurrentTask { SenderID(unsafeBitCast($0, to: Int.self)) }
    }
}
