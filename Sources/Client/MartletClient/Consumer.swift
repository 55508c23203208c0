public import ClientCore
public import CoreMetrics
public import KafkaWire
public import Logging
public import NIOCore
import NIOPosix
public import Tracing

/// Consumes records from a Kafka cluster.
///
///     let consumer = try Consumer(bootstrap: "localhost:9092") { $0.offsetReset = .earliest }
///     try await consumer.assign(topic: "greetings")
///     for try await record in consumer.records {
///         print(record.offset, String(decoding: record.value ?? [], as: UTF8.self))
///     }
///
/// A partition's records are delivered in offset order. Buffered data is limited to `bufferBytes`,
/// so fetching pauses while the application is busy. Only one task may read at a time; all other
/// methods may be called from any task or thread. <doc:Deliveries> defines when a record counts as
/// processed. A consumer that nothing references closes itself.
public final class Consumer: Sendable {
    static let closeTimeout = Duration.seconds(30)
    private static let cancelledCloseTimeout = Duration.seconds(5)

    let runner: ConsumerRunner
    let reader: ConsumerReader
    var loop: ClientLoop<ConsumerCore> { runner.loop }

    /// Creates a consumer with Kafka's default settings, as modified by `configure`.
    ///
    /// - Throws: `invalidSetting`.
    public convenience init(
        bootstrap: String, logger: Logger = Logger(label: "martlet.consumer"),
        configure: (inout ConsumerSettings) -> Void = { _ in }
    ) throws(ClientError) {
        var settings = ConsumerSettings(network: try .init(servers: bootstrap))
        configure(&settings)
        try self.init(settings, logger: logger)
    }

    /// - Parameters:
    ///   - metrics: the metrics backend; by default the process-wide one.
    ///   - tracer: creates a span for each poll; by default the process-wide tracer.
    ///   - interceptors: called in this order before each batch is returned, and after each commit.
    ///   - group: the event loops that run the connections; by default the shared singleton group.
    /// - Throws: `invalidSetting`.
    public init(
        _ settings: ConsumerSettings, logger: Logger = Logger(label: "martlet.consumer"),
        metrics: any MetricsFactory = MetricsSystem.factory,
        tracer: any Tracer = InstrumentationSystem.tracer,
        interceptors: [any ConsumerInterceptor] = [],
        group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) throws(ClientError) {
        try settings.validate()
        let hooks = ConsumerHooks(
            interceptors,
            ClientTracing(
                tracer, clientID: settings.network.clientID, groupID: settings.group?.id))
        runner = try ConsumerRunner(
            settings, log: logger, metrics: metrics, interceptors: interceptors, group: group)
        reader = ConsumerReader(runner, settings, hooks)
    }

    // MARK: Subscription and assignment

    /// Replaces the assignment with these partitions. Previously assigned partitions keep their
    /// positions. New ones start at the group's committed offset, if any, or according to
    /// `auto.offset.reset`, unless `seek` is called.
    ///
    /// - Throws: `invalidState` if the consumer has a subscription.
    public func assign(_ partitions: [TopicPartition]) throws(ClientError) {
        try runner.move { core, now throws(ClientError) in
            try core.assign(partitions, now: now)
        }
    }

    /// Assigns all current partitions of a topic.
    ///
    /// - Throws: `broker` with `unknownTopicOrPartition`; `timedOut` if no broker responds within
    ///   `default.api.timeout.ms`.
    public func assign(topic: String) async throws(ClientError) {
        try assign(try await partitions(of: topic))
    }

    /// The assigned partitions.
    public var assignment: [TopicPartition] { loop.enter { core, _ in (core.assignment, false) } }

    /// Sets the partition's position to `offset`.
    ///
    /// - Throws: `invalidState` if the partition is not assigned.
    public func seek(_ partition: TopicPartition, to offset: Offset) throws(ClientError) {
        try runner.move { core, _ throws(ClientError) in try core.seek(partition, to: offset) }
    }

    /// Continues after the input, unless the consumer no longer `owns` it.
    package func seek(after input: ConsumedInput) throws(ClientError) {
        try runner.move { core, _ throws(ClientError) in try core.seek(after: input) }
    }

    /// Returns whether the input's offset still refers to a partition of this consumer. It does not
    /// after a rebalance, a `rewind`, or the recreation of the topic.
    package func owns(_ input: ConsumedInput) -> Bool { runner.read { $0.owns(input) } }

    /// Returns whether the last metadata reports that a topic does not exist.
    package func isMissing(topic: String) -> Bool { runner.read { $0.isMissing(topic: topic) } }

    /// Returns the processed records of a partition; `nil` if it has no position.
    package func processed(_ id: TopicPartition) -> ConsumedInput? {
        runner.read { $0.processed(id) }
    }

    /// Returns the IDs of the topics that these partitions were read from, where known.
    package func topicIDs(of ids: [TopicPartition]) -> [TopicPartition: KafkaUUID] {
        runner.read { $0.topicIDs(of: ids) }
    }

    /// Removes and returns the positions that `auto.offset.reset` has replaced since the last call.
    package func takeResets() -> [PositionReset] {
        loop.enterUntimed { core in (core.takeResets(), false) }
    }

    /// Runs `body` as if the reader were waiting for records, so that neither its time nor the time
    /// before it counts toward `max.poll.interval.ms`. The reader must not read meanwhile.
    package nonisolated(nonsending) func keepingMembership(during body: () async -> Void) async {
        loop.enter { core, now in (core.readerWaits(now), core.hasLeftForStall) }
        await body()
        loop.enter { core, now in (core.readerStoppedWaiting(now), false) }
    }

    /// The errors that keep the consumer from reading now, including those that it retries
    /// silently. Empty for an idle topic and during a rebalance.
    package var readErrors: [ClientError] { runner.read(\.readErrors) }

    /// Whether an error has ended the group membership for good, so that every poll throws.
    package var hasFailed: Bool { runner.read { $0.terminalError != nil } }

    /// Seeks to the first record of each partition.
    public func seekToBeginning(_ partitions: [TopicPartition]) throws(ClientError) {
        try runner.move { core, _ throws(ClientError) in
            for id in partitions { try core.seek(id, toBeginning: true) }
        }
    }

    /// Seeks to the end of each partition.
    public func seekToEnd(_ partitions: [TopicPartition]) throws(ClientError) {
        try runner.move { core, _ throws(ClientError) in
            for id in partitions { try core.seek(id, toBeginning: false) }
        }
    }

    /// Stops returning records from these partitions, also those already fetched, until `resume` is
    /// called. Their positions are kept.
    public func pause(_ partitions: [TopicPartition]) throws(ClientError) {
        try runner.move { core, _ throws(ClientError) in
            for id in partitions { try core.setPaused(true, id) }
        }
    }

    /// Resumes paused partitions.
    public func resume(_ partitions: [TopicPartition]) throws(ClientError) {
        try runner.change { core, _ throws(ClientError) in
            for id in partitions { try core.setPaused(false, id) }
        }
    }

    /// The paused partitions.
    public var paused: [TopicPartition] { runner.read(\.paused) }

    /// Returns the partitions that an error of `poll` has stopped, and that are not retried yet.
    package func partitions(stoppedBy error: ClientError) -> [TopicPartition] {
        runner.read { $0.partitions(stoppedBy: error) }
    }

    /// Reads again from the partitions that an error has stopped, without moving their positions.
    package func retryFailedPartitions() {
        loop.enter { core, now in (core.retryFailedPartitions(now: now), true) }
    }

    /// Returns the offset after the last processed record. A record counts as processed once the
    /// next one is requested. Returns `nil` while the initial position is being looked up.
    public func position(of partition: TopicPartition) throws(ClientError) -> Offset? {
        try runner.change { core, _ throws(ClientError) in try core.position(partition) }
    }

    /// Returns the number of records after the position, or `nil` before the broker's first
    /// response.
    public func lag(of partition: TopicPartition) -> Int64? { runner.read { $0.lag(partition) } }

    /// The size in bytes of the fetched records that have not been fully consumed.
    public var bufferedBytes: Int { runner.read(\.bufferedBytes) }

    // MARK: Queries

    /// Returns the partitions of a topic.
    ///
    /// - Throws: `broker` with `unknownTopicOrPartition`; `timedOut` if no broker responds within
    ///   `default.api.timeout.ms`.
    public func partitions(of topic: String) async throws(ClientError) -> [TopicPartition] {
        let found = try await runner.waiters.partitions.run(on: loop) { core, id, now in
            core.findPartitions(of: topic, waiter: id, now: now)
        }
        return found.map { TopicPartition(topic: topic, partition: $0) }
    }

    /// Returns the first offset of each partition.
    public func beginningOffsets(
        _ partitions: [TopicPartition]
    ) async throws(ClientError) -> [TopicPartition: Offset] {
        try await ends(partitions, -2)
    }

    /// Returns the offset after the last record of each partition or, with `read_committed`, the
    /// last stable offset.
    public func endOffsets(
        _ partitions: [TopicPartition]
    ) async throws(ClientError) -> [TopicPartition: Offset] {
        try await ends(partitions, -1)
    }

    private func ends(
        _ partitions: [TopicPartition], _ timestamp: Int64
    ) async throws(ClientError) -> [TopicPartition: Offset] {
        let wanted = Dictionary(partitions.map { ($0, timestamp) }, uniquingKeysWith: { $1 })
        return try await offsets(for: wanted).compactMapValues(\.offset)
    }

    /// Looks up the first record of each partition whose timestamp is at least the given one, in ms
    /// since the epoch.
    ///
    /// - Throws: `timedOut` after `default.api.timeout.ms`; `broker` if the broker returns an
    ///   error.
    public func offsets(
        for timestamps: [TopicPartition: Int64]
    ) async throws(ClientError) -> [TopicPartition: FoundOffset] {
        try await runner.waiters.offsets.run(on: loop) { core, id, now in
            core.lookUp(timestamps, waiter: id, now: now)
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

    // MARK: Reading

    /// The records of all assigned partitions, one by one. The sequence ends when the consumer is
    /// closed, the task is cancelled or its service shuts down gracefully. A later iteration
    /// continues after the last record that was handed out, unless `rewind` is called.
    public var records: ConsumerRecords { ConsumerRecords(reader: reader) }

    /// The records in the batches in which they were written.
    public var batches: ConsumerBatches { ConsumerBatches(reader: reader) }

    /// Returns the next batch, or `nil` if none arrives within `timeout`, the task is cancelled or
    /// the consumer `isClosed`.
    ///
    /// - Throws: an error that prevents consuming: `offsetOutOfRange`, `logTruncated`,
    ///   `corruptRecords` or `broker`. After `corruptRecords`, the partition returns no records
    ///   until `seek` is called. `invalidState` if another task is reading.
    nonisolated(nonsending)
        public func poll(timeout: Duration) async throws(ClientError) -> ConsumerBatch?
    {
        try await reader.next(within: timeout)
    }

    /// Whether `close` has been called.
    public var isClosed: Bool { runner.isClosed }

    /// Makes a waiting `poll` return `nil` immediately. If none is waiting, it applies to the next
    /// `poll` that would wait.
    package func interrupt() { runner.waiters.interrupt() }

    /// Closes the consumer. It revokes the group's partitions (notifying the rebalance handler),
    /// commits if auto-commit is enabled, leaves the group, and closes the fetch sessions and
    /// connections. Any iteration over the records ends.
    ///
    /// It waits for at most 30 seconds, or 5 seconds in a task that is already cancelled.
    public func close() async {
        let isHurried = Task.isCancelled && loop.cancellationGrace != nil
        await close(timeout: isHurried ? Self.cancelledCloseTimeout : Self.closeTimeout)
    }

    /// Closes the consumer like `close()`, but waits for at most `timeout`, also in a cancelled
    /// task. If that is too short for the commit, it logs a warning.
    public func close(timeout: Duration) async { await runner.close(timeout: timeout) }
}
