public import ClientCore
public import KafkaWire

/// Runs one subtopology on one partition of its input topics.
///
/// The task does no I/O: its owner adds fetched records, sends the outputs and commits. Across
/// partitions, the available records are processed in event-time order.
public final class StreamTask {
    public let part: TopologyPart
    public let partition: Int32
    /// The same-numbered input partitions of all upstream subtopologies. If one of the task's own
    /// partitions has no committed offset, `restored` needs their offsets too.
    package let upstreamPartitions: [TopicPartition]
    let context: TaskContext
    private let queues: [PartitionQueue]
    private let byPartition: [TopicPartition: PartitionQueue]
    private let byChangelog: [String: AnyStateStore]
    /// The next offset to restore from each changelog.
    private var restoredUpTo: [String: Offset] = [:]
    private var hasRestored = false

    /// - Parameters:
    ///   - partition: the partition number that the task reads from each of the part's topics.
    ///   - globals: the instance's global tables; by default the task creates its own.
    ///   - storage: persistent storage for its stores; by default they are entirely in memory.
    ///   - memory: the approximate memory budget in bytes for stores, if there is a storage.
    ///   - faults: how to handle records that cannot be processed.
    public init(
        _ topology: Topology, _ part: TopologyPart, partition: Int32,
        globals: GlobalStates? = nil, storage: (any StateStorage)? = nil,
        memory: Int = 64 << 20, faults: any FaultRule = FaultDecision.stop
    ) {
        self.part = part
        self.partition = partition
        upstreamPartitions = topology.topics(upstreamOf: part).map {
            TopicPartition(topic: $0, partition: partition)
        }
        context = TaskContext(
            topology: topology.name, partition: partition,
            globals: globals ?? GlobalStates(topology),
            storage: storage.map { TaskStorage($0, memory: memory) })
        context.faults = faults
        context.stateTopics = topology.states
        for step in part.steps { topology.steps[step].install(context) }
        let context = context
        queues = part.inputs.compactMap { topic in
            context.sources[topic].map {
                PartitionQueue(TopicPartition(topic: topic, partition: partition), $0, context)
            }
        }
        context.queues = queues
        byPartition = Dictionary(uniqueKeysWithValues: queues.map { ($0.partition, $0) })
        byChangelog = Dictionary(
            uniqueKeysWithValues: context.states.values.map { ($0.changelog, $0) })
        // A store with no entries in the storage is restored from the beginning.
        for (changelog, state) in byChangelog
        where state.state.keyspace?.isEmpty == false {
            restoredUpTo[changelog] = context.storage?.position(in: changelog)
        }
    }

    deinit {
        for step in context.asyncSteps { step.cancel() }
        context.breakCycles()
    }

    /// The partitions that the task reads.
    public var partitions: [TopicPartition] { queues.map(\.partition) }

    // MARK: State

    /// The changelog partitions of the task's stores, each with the next offset to restore.
    public var changelogs: [TopicPartition: Offset] {
        let all = part.changelogs.map {
            (
                TopicPartition(topic: $0.name, partition: partition),
                restoredUpTo[$0.name] ?? Offset(0)
            )
        }
        return Dictionary(uniqueKeysWithValues: all)
    }

    /// Applies a changelog record. If the task has a storage, the record is visible after
    /// `writeRestored`.
    public func restore(_ record: ConsumerRecord) throws {
        if let state = byChangelog[record.topic] {
            try naming(state.name, in: context) { try state.restore(record) }
        }
        restoredUpTo[record.topic] = record.offset + 1
        hasRestored = true
        if let storage = context.storage, storage.isFull { try writeRestored() }
    }

    /// Writes the restored changelog records to the storage.
    public func writeRestored() throws {
        guard hasRestored, let storage = context.storage else { return }
        hasRestored = false
        try write(positions: storage)
        // Drop the caches: entries that an earlier query loaded may now be stale.
        for state in byChangelog.values { state.forget() }
    }

    private func write(positions storage: TaskStorage) throws {
        for (changelog, offset) in restoredUpTo { storage.set(position: offset, in: changelog) }
        try storage.write()
    }

    /// Completes restoration: all changelogs have been read up to `ends`, and the task resumes at
    /// the committed offsets.
    public func restored(
        from committed: [TopicPartition: CommittedOffset], upTo ends: [TopicPartition: Offset] = [:]
    ) throws {
        try writeRestored()
        try keep(ends)
        for (partition, offset) in committed {
            guard let known = TaskTimes(metadata: offset.metadata) else { continue }
            if upstreamPartitions.contains(partition) {
                context.upstreamMarks.merge(known.marks) { max($0, $1) }
            }
            guard let queue = byPartition[partition] else { continue }
            queue.resume(at: offset, time: known.partitionTime)
            context.streamTime = max(context.streamTime, known.partitionTime)
            context.marks.merge(known.marks) { max($0, $1) }
        }
        for body in context.whenRestored { try body() }
        try checkStates()
    }

    /// Records that the storage is up to date with the changelogs up to `ends`, so that a restart
    /// reads only later records.
    public func keep(_ ends: [TopicPartition: Offset]) throws {
        for (partition, end) in ends { restoredUpTo[partition.topic] = end }
        if let storage = context.storage { try write(positions: storage) }
    }

    /// Signals that the result of `prepareCommit` was committed. The changes are written to the
    /// storage together with later commits, at the latest by `keep`, `writeCommitted` or `close`.
    public func committed() throws {
        guard let storage = context.storage else { return }
        try storage.commit()
        for state in byChangelog.values { state.trim() }
    }

    /// Writes all committed changes to the storage.
    public func writeCommitted() throws { try context.storage?.flushWriteBuffer() }

    /// Throws if a store read failed. A failed read looks like a missing key, so call this before
    /// emitting results.
    ///
    /// - Throws: `StateStorageError`.
    public func checkStates() throws { try context.storage?.check() }

    /// Cancels the calls of async steps and closes the storage.
    public func close() {
        for step in context.asyncSteps { step.cancel() }
        context.storage?.close()
    }

    /// Sets the approximate memory budget in bytes for the stores of a task with a storage.
    public func limit(memory: Int) { context.storage?.memory = memory }

    /// The approximate memory use in bytes of the stores of a task with a storage.
    public var memory: Int {
        guard let storage = context.storage else { return 0 }
        return byChangelog.values.reduce(storage.writeBufferSize) { $0 + $1.state.memory }
    }

    /// Whether a commit is needed to keep the stores within their memory budget. Changed entries
    /// can only be evicted after a commit.
    public var needsCommit: Bool {
        guard let memory = context.storage?.memoryPerStore else { return false }
        return byChangelog.values.contains { $0.state.memory > memory }
    }

    var storage: TaskStorage? { context.storage }

    /// The stores by name.
    var states: [String: AnyObject] { context.states.mapValues(\.object) }

    // MARK: Records

    /// Adds fetched records.
    ///
    /// - Throws: `TaskFailure` for a record that cannot be deserialized.
    public func add(_ batch: ConsumerBatch) throws { try byPartition[batch.partition]?.add(batch) }

    /// Returns the number of queued records of a partition.
    public func waiting(_ partition: TopicPartition) -> Int { byPartition[partition]?.count ?? 0 }

    /// Returns the delivery that set a partition's offset in `prepareCommit`.
    package func origin(of partition: TopicPartition) -> ConsumedInput? {
        byPartition[partition]?.origin
    }

    /// Sets the origin of a restored offset, which holds until the partition's first batch.
    package func setOrigin(_ input: ConsumedInput) { byPartition[input.partition]?.origin = input }

    /// Whether any record is ready to be processed.
    public var hasRecords: Bool { queues.contains { $0.headTime != nil } }

    /// Sets the size limits for output records. Exceeding one fails the input record.
    package func limitResults(to limits: ResultLimits) { context.limits = limits }

    /// Sets the number of tasks of this subtopology, which enables the check that keys belong to
    /// this partition where they cannot be repartitioned.
    package func setTaskCount(_ count: Int?) { context.taskCount = count }

    /// Sets the partition counts of the topics in `Topology.partitionedSinks`.
    package func setPartitionCounts(_ counts: [String: Int]) { context.partitionCounts = counts }

    /// The reason why a queued record cannot be deserialized yet, if any. Each `process` call
    /// retries.
    public var obstacle: FormatPending? { queues.lazy.compactMap(\.obstacle).first }

    /// Processes up to `limit` records.
    ///
    /// - Parameter isComplete: returns whether a partition with an empty queue has no more records
    ///   to fetch. If it has, the task waits for them, since they may be older. A result of
    ///   `true` holds for the rest of the call.
    /// - Returns: the number of records processed.
    /// - Throws: `TaskFailure`. The record's partial effects remain and must not be committed.
    public func process(
        upTo limit: Int, isComplete: (TopicPartition) -> Bool = { _ in true }
    ) throws -> Int {
        // A task that drains before its first record has no wall-clock time yet.
        if !context.isDraining { context.setUpSteps() }
        for queue in queues {
            queue.isKnownComplete = false
            try queue.retry()
        }
        try context.emitAsyncResults()
        var count = 0
        while count < limit, context.acceptsInput, let queue = next(isComplete) {
            context.currentQueue = queue
            repeat {
                try queue.process()
                count += 1
                if !context.timers.isEmpty {
                    try context.fireTimers(.streamTime, context.streamTime)
                }
            } while queues.count == 1 && queue.headTime != nil && count < limit
                && context.acceptsInput
        }
        try checkStates()
        return count
    }

    private func next(_ isComplete: (TopicPartition) -> Bool) -> PartitionQueue? {
        var first: PartitionQueue?
        var firstTime = Int64.max
        for queue in queues {
            guard let time = queue.headTime else {
                if queue.isKnownComplete { continue }
                guard queue.obstacle == nil, isComplete(queue.partition) else { return nil }
                queue.isKnownComplete = true
                continue
            }
            if first == nil || time < firstTime {
                first = queue
                firstTime = time
            }
        }
        return first
    }

    /// Advances event time without a record to emit pending results, such as the last window of an
    /// idle topic. Records that arrive afterwards may be late.
    public func advanceStreamTime(to time: Int64) throws {
        // Nothing can be pending before the first record.
        guard context.streamTime > .min, time > context.streamTime else { return }
        context.setUpSteps()
        context.streamTime = time
        for body in context.clocks { try context.with(RecordOrigin()) { try body(time) } }
        try context.fireTimers(.streamTime, time)
    }

    /// The largest event time so far; `nil` before the first record.
    public var streamTime: Int64? { context.streamTime == .min ? nil : context.streamTime }

    /// Fires the wall-clock timers that are due at `timeOfDay`, in ms since the epoch.
    public func advance(to timeOfDay: Int64) throws {
        context.startClock(at: timeOfDay)
        try context.fireTimers(.timeOfDay, timeOfDay)
    }

    // MARK: Output

    /// Removes and returns the records to send, in order.
    public func takeOutputs() -> [ProducerRecord] { context.takeOutputs() }

    /// Flushes buffered results and store changes to the outputs. Returns the offsets, which may be
    /// committed once the outputs are sent.
    ///
    /// - Parameter take: is offered each changelog record as it is created, since there may be
    ///   millions. After it declines one, that record and all later ones go to the outputs.
    public func prepareCommit(
        offering take: (ProducerRecord) throws -> Bool = { _ in false }
    ) throws -> [TopicPartition: CommittedOffset] {
        for body in context.beforeCommit { try body() }
        var isTaking = true
        for name in part.states {
            try context.states[name]?.flush(to: partition) { record in
                if isTaking { isTaking = try take(record) }
                if !isTaking { context.send(record) }
            }
        }
        try checkStates()
        var offsets: [TopicPartition: CommittedOffset] = [:]
        for queue in queues {
            guard var offset = queue.position else { continue }
            offset.metadata =
                TaskTimes(partitionTime: queue.time, marks: context.marks).metadata
            offsets[queue.partition] = offset
        }
        return offsets
    }

    /// The number of skipped records, by cause.
    public var skipped: [SkipCause: Int] { context.skipped }
}
