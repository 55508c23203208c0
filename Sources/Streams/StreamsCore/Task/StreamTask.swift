public import ClientCore
public import KafkaWire

/// A part of a topology at work on one partition of its topics: records go in, records come out.
///
/// Sans I/O: the owner adds what it has fetched, sends what comes out, and commits. Each record is
/// taken in the order of event time, as far as the partitions are ahead of each other.
public final class StreamTask {
    public let part: TopologyPart
    public let partition: Int32
    /// The input partitions of the tasks with this number in all upstream parts. If one of the
    /// task's own partitions has no committed offset, `restored` needs their offsets too.
    package let upstreamPartitions: [TopicPartition]
    private let context: TaskContext
    private let queues: [PartitionQueue]
    private let byPartition: [TopicPartition: PartitionQueue]
    private let byChangelog: [String: TaskState]
    /// Where to go on with each changelog.
    private var restoredUpTo: [String: Offset] = [:]
    private var hasRestored = false

    /// - Parameters:
    ///   - partition: the number of those that the task reads, one of each topic of the part.
    ///   - globals: the global tables of the instance; those of the task alone unless given.
    ///   - storage: where its states are kept besides; all of them is in memory unless given.
    ///   - memory: bytes of states that a task with a storage holds in memory, about.
    ///   - faults: what becomes of records that cannot be processed.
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
        for step in part.steps { topology.steps[step].install(context) }
        let context = context
        queues = part.inputs.compactMap { topic in
            context.sources[topic].map {
                PartitionQueue(
                    TopicPartition(topic: topic, partition: partition), $0, faults, context)
            }
        }
        byPartition = Dictionary(uniqueKeysWithValues: queues.map { ($0.partition, $0) })
        byChangelog = Dictionary(
            uniqueKeysWithValues: context.states.values.map { ($0.changelog, $0) })
        // A state of which the storage has nothing is restored in full.
        for (changelog, state) in byChangelog
        where state.state.shelf?.isEmpty == false {
            restoredUpTo[changelog] = context.storage?.position(in: changelog)
        }
    }

    deinit { context.takeApart() }

    /// The partitions that the task reads.
    public var partitions: [TopicPartition] { queues.map(\.partition) }

    // MARK: State

    /// The partitions of the changelogs that the task's states are restored from, and where to
    /// begin with each: after what is known already.
    public var changelogs: [TopicPartition: Offset] {
        let all = part.changelogs.map {
            (
                TopicPartition(topic: $0.name, partition: partition),
                restoredUpTo[$0.name] ?? Offset(0)
            )
        }
        return Dictionary(uniqueKeysWithValues: all)
    }

    /// Takes up a record of a changelog. Where the task has a storage, it is seen after
    /// `writeRestored`.
    public func restore(_ record: ConsumerRecord) throws {
        try byChangelog[record.topic]?.restore(record)
        restoredUpTo[record.topic] = record.offset + 1
        hasRestored = true
        if let storage = context.storage, storage.isFull { try writeRestored() }
    }

    /// Writes what was taken up of changelogs to the storage.
    public func writeRestored() throws {
        guard hasRestored, let storage = context.storage else { return }
        hasRestored = false
        try write(positions: storage)
        // A query may have looked before.
        for state in byChangelog.values { state.forget() }
    }

    private func write(positions storage: TaskStorage) throws {
        for (changelog, offset) in restoredUpTo { storage.set(position: offset, in: changelog) }
        try storage.write()
    }

    /// All changelogs have been read up to these ends, and the task goes on where its offsets were
    /// committed.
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

    /// Notes that the storage has all that the changelogs have up to these ends, so that a restart
    /// reads only what comes after them.
    public func keep(_ ends: [TopicPartition: Offset]) throws {
        for (partition, end) in ends { restoredUpTo[partition.topic] = end }
        if let storage = context.storage { try write(positions: storage) }
    }

    /// What `prepareCommit` gave has been committed. The storage gets it together with later
    /// commits, with `keep`, `writeCommitted` and `close` at the latest.
    public func committed() throws {
        guard let storage = context.storage else { return }
        try storage.commit()
        for state in byChangelog.values { state.trim() }
    }

    /// Writes all that has been committed to the storage.
    public func writeCommitted() throws { try context.storage?.writeBacklog() }

    /// A state that cannot be read seems to have nothing; this is due before anybody is told what
    /// came of that.
    ///
    /// - Throws: `StateStorageError`.
    public func checkStates() throws { try context.storage?.check() }

    /// Ends the use of the storage.
    public func close() { context.storage?.close() }

    /// Bytes of states that a task with a storage holds in memory, about.
    public func limit(memory: Int) { context.storage?.memory = memory }

    /// Bytes of states that a task with a storage has in memory now, about.
    public var memory: Int {
        guard let storage = context.storage else { return 0 }
        return byChangelog.values.reduce(storage.backlogSize) { $0 + $1.state.memory }
    }

    /// Whether its states stay within their memory only if there is a commit now: what has changed
    /// can be let go then, and not before.
    public var needsCommit: Bool {
        guard let memory = context.storage?.memoryOfEach else { return false }
        return byChangelog.values.contains { $0.state.memory > memory }
    }

    var storage: TaskStorage? { context.storage }

    /// By name.
    var states: [String: AnyObject] { context.states.mapValues(\.object) }

    // MARK: Records

    /// Adds records that were fetched.
    ///
    /// - Throws: `TaskFailure` for one that cannot be read.
    public func add(_ batch: ConsumerBatch) throws { try byPartition[batch.partition]?.add(batch) }

    /// Records of a partition that wait.
    public func waiting(_ partition: TopicPartition) -> Int { byPartition[partition]?.count ?? 0 }

    /// Whether any record waits.
    public var hasRecords: Bool { queues.contains { $0.headTime != nil } }

    /// Has results fail that are larger than can be sent.
    package func limitResults(to limits: ResultLimits) { context.limits = limits }

    /// Sets the number of tasks in this task's part, which enables the check that keys belong to
    /// this partition where they cannot be repartitioned.
    package func setTaskCount(_ count: Int?) { context.taskCount = count }

    /// Why a record cannot be read yet, if one waits for that; each `process` tries again.
    public var obstacle: FormatPending? { queues.lazy.compactMap(\.obstacle).first }

    /// Processes up to so many records.
    ///
    /// - Parameter isComplete: whether nothing more can be had of a partition that has no records:
    ///   where not, the task waits for it, for what comes may be older.
    /// - Returns: how many there were.
    /// - Throws: `TaskFailure`; what the record had done until then stays, and must not be
    ///   committed.
    public func process(
        upTo limit: Int, isComplete: (TopicPartition) -> Bool = { _ in true }
    ) throws -> Int {
        for queue in queues { try queue.retry() }
        var count = 0
        while count < limit, let queue = next(isComplete) {
            context.currentQueue = queue
            repeat {
                try queue.process()
                count += 1
                if !context.timers.isEmpty { try fireTimers(.streamTime, context.streamTime) }
            } while queues.count == 1 && queue.headTime != nil && count < limit
        }
        try checkStates()
        return count
    }

    private func next(_ isComplete: (TopicPartition) -> Bool) -> PartitionQueue? {
        var first: PartitionQueue?
        var firstTime = Int64.max
        for queue in queues {
            guard let time = queue.headTime else {
                if queue.obstacle == nil, isComplete(queue.partition) { continue }
                return nil
            }
            if first == nil || time < firstTime { (first, firstTime) = (queue, time) }
        }
        return first
    }

    /// Moves event time on without a record, so that what waits for it comes out: the last window
    /// of a topic that has gone quiet. Records that come later may be late then.
    public func advanceStreamTime(to time: Int64) throws {
        // Before the first record there is nothing that could wait.
        guard context.streamTime > .min, time > context.streamTime else { return }
        context.streamTime = time
        for body in context.clocks { try body(time) }
        try fireTimers(.streamTime, time)
    }

    /// The largest event time so far; `nil` before the first record.
    public var streamTime: Int64? { context.streamTime == .min ? nil : context.streamTime }

    /// Fires the timers of the time of day, in ms since the epoch.
    public func advance(to timeOfDay: Int64) throws { try fireTimers(.timeOfDay, timeOfDay) }

    private func fireTimers(_ clock: TimerClock, _ now: Int64) throws {
        for timer in context.timers where timer.clock == clock {
            guard let due = timer.next else {
                timer.next = now.saturatingSum(timer.interval)
                continue
            }
            guard due <= now else { continue }
            // Times that were jumped over are not made up for.
            timer.next = max(due.saturatingSum(timer.interval), now.saturatingSum(1))
            try timer.body(now)
        }
    }

    // MARK: What comes out

    /// Records to be sent, in order.
    public func takeOutputs() -> [ProducerRecord] { context.takeOutputs() }

    /// Sends on what waits for a commit, and what has changed in the states, to the outputs. The
    /// offsets may be committed once those are sent.
    ///
    /// - Parameter take: is offered the records of changelogs, which may be millions, as they are
    ///   made. From the first one on that it does not take, they go to the outputs.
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

    /// Records that were left out, by cause.
    public var skipped: [SkipCause: Int] { context.skipped }
}
