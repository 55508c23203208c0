import ClientCore
public import KafkaRecords
import KafkaWire

/// Runs a topology without a broker, using the production tasks, in-memory topics and a clock that
/// the test controls.
///
///     let test = TopologyTest(topology)
///     try test.send("to be or not to be", to: lines)
///     #expect(try test.read(counts).map(\.value) == [1, 1, 1, 1, 2, 2])
public final class TopologyTest {
    private let topology: Topology
    private let partitions: Int32
    private let faults: any FaultRule
    private let commitsAlways: Bool
    package private(set) var tasks: [StreamTask] = []
    /// The storages by task; `nil` unless `usesStorage` is set.
    private(set) var storages: [TaskID: any StateStorage]?
    private let globals: GlobalStates
    /// The in-memory log of each partition.
    var logs: [TopicPartition: [ProducerRecord]] = [:]
    /// The committed offsets of the application.
    var committed: [TopicPartition: CommittedOffset] = [:]
    /// The number of records per partition delivered to tasks (`given`) and to the test (`seen`).
    private var given: [TopicPartition: Int] = [:]
    private var seen: [TopicPartition: Int] = [:]
    /// The simulated wall-clock time, in ms since the epoch.
    public private(set) var now: Int64

    /// - Parameters:
    ///   - partitions: the partition count of every topic.
    ///   - commitsAlways: whether to commit after each record instead of only on `commit()`.
    ///   - usesStorage: whether stores are read from a storage on each access, as large stores are.
    public init(
        _ topology: Topology, partitions: Int32 = 1, faults: any FaultRule = FaultDecision.stop,
        commitsAlways: Bool = true, usesStorage: Bool = false, now: Int64 = 0
    ) {
        self.topology = topology
        globals = GlobalStates(topology)
        self.partitions = partitions
        self.faults = faults
        self.commitsAlways = commitsAlways
        self.now = now
        storages = usesStorage ? [:] : nil
        tasks = makeTasks()
        for task in tasks { task.context.startClock(at: now) }
    }

    private func makeTasks() -> [StreamTask] {
        let counts = Dictionary(
            uniqueKeysWithValues: topology.partitionedSinks.map { ($0, Int(partitions)) })
        return topology.parts.flatMap { part in
            (0..<partitions).map { partition in
                let id = TaskID(part: part.number, partition: partition)
                if storages != nil, storages?[id] == nil { storages?[id] = MemoryStorage() }
                let task = StreamTask(
                    topology, part, partition: partition, globals: globals, storage: storages?[id],
                    memory: 0, faults: faults)
                task.setTaskCount(Int(partitions))
                task.setPartitionCounts(counts)
                return task
            }
        }
    }

    // MARK: Records

    /// Writes a record to a topic and processes it.
    ///
    /// - Parameters:
    ///   - time: its timestamp in ms since the epoch; defaults to `now`.
    ///   - partition: defaults to the partition of the serialized key, or to 0 without a key.
    /// - Precondition: `partition` exists.
    public func send<Key, Value>(
        _ value: Value?, key: Key? = nil, at time: Int64? = nil, headers: [RecordHeader] = [],
        to topic: Topic<Key, Value>, partition: Int32? = nil
    ) throws {
        precondition(
            (0..<partitions).contains(partition ?? 0), "the topic has \(partitions) partitions")
        try store(
            ProducerRecord(
                topic: topic.name, partition: partition, key: try key.map(topic.key.bytes),
                value: try value.map(topic.value.bytes), headers: headers, timestamp: time ?? now))
        try run()
    }

    /// Returns the records written to a topic since the last call, partition by partition.
    public func read<Key, Value>(_ topic: Topic<Key, Value>) throws -> [Output<Key, Value>] {
        guard !tasks.contains(where: \.hasPendingCalls) else { throw AsyncCallsPending() }
        var outputs: [Output<Key, Value>] = []
        for number in 0..<partitions {
            let partition = TopicPartition(topic: topic.name, partition: number)
            let records = logs[partition] ?? []
            for record in records.dropFirst(seen[partition] ?? 0) {
                outputs.append(
                    Output(
                        key: try record.key.map(topic.key.value),
                        value: try record.value.map(topic.value.value),
                        timestamp: record.timestamp ?? -1, headers: record.headers,
                        partition: number))
            }
            seen[partition] = records.count
        }
        return outputs
    }

    /// A record that a topology has written.
    public struct Output<Key: Sendable, Value: Sendable>: Sendable {
        public let key: Key?
        /// `nil` for a deletion.
        public let value: Value?
        public let timestamp: Int64
        public let headers: [RecordHeader]
        public let partition: Int32
    }

    private func store(_ record: ProducerRecord) throws {
        var record = record
        record.resolvePartition(count: Int(partitions))
        let number =
            record.partition ?? Partitioning.murmur2.partition(
                of: record.key, count: Int(partitions)) ?? 0
        let partition = TopicPartition(topic: record.topic, partition: number)
        logs[partition, default: []].append(record)
        guard globals.topics.contains(record.topic) else { return }
        let batch = ConsumerBatch([record], of: partition, from: Offset(0))
        for record in batch.records { try globals.take(record) }
    }

    /// Processes records until all tasks are idle.
    package func run() throws {
        var isBusy = true
        while isBusy {
            isBusy = false
            for task in tasks {
                for partition in task.partitions { try feed(partition, to: task) }
                isBusy = try task.process(upTo: .max) > 0 || isBusy
                if let obstacle = task.obstacle { throw obstacle }
                if commitsAlways, isBusy || task.hasAsyncSteps { try commit(task) }
                for output in task.takeOutputs() {
                    try store(output)
                    isBusy = true
                }
            }
        }
    }

    private func feed(_ partition: TopicPartition, to task: StreamTask) throws {
        let records = logs[partition] ?? []
        let first = given[partition] ?? Int(committed[partition]?.offset.rawValue ?? 0)
        guard first < records.count else { return }
        given[partition] = records.count
        try task.add(
            ConsumerBatch(Array(records[first...]), of: partition, from: Offset(Int64(first))))
    }

    // MARK: Time and restarts

    /// Advances the wall clock.
    public func advance(by duration: Duration) throws {
        now = now.saturatingSum(duration.milliseconds)
        for task in tasks { try task.advance(to: now) }
        try commitsAlways ? commit() : run()
    }

    /// Advances event time without a record, as `idleTime` does in an application.
    public func advanceStreamTime(by duration: Duration) throws {
        for task in tasks {
            guard let time = task.streamTime else { continue }
            try task.advanceStreamTime(to: time.saturatingSum(duration.milliseconds))
        }
        try commitsAlways ? commit() : run()
    }

    /// Commits all tasks.
    public func commit() throws {
        for task in tasks { try commit(task) }
        try run()
    }

    private func commit(_ task: StreamTask) throws {
        guard try task.flushBeforeCommit() else { return }
        let offsets = try task.prepareCommit()
        for output in task.takeOutputs() { try store(output) }
        committed.merge(offsets) { $1 }
        try task.committed()
    }

    /// Simulates a restart: stores are restored from their changelogs, and uncommitted records are
    /// reprocessed.
    public func restart() throws {
        tasks = makeTasks()
        given = [:]
        for task in tasks {
            var ends: [TopicPartition: Offset] = [:]
            for (partition, first) in task.changelogs {
                let records = logs[partition] ?? []
                let batch = ConsumerBatch(
                    Array(records.dropFirst(Int(first.rawValue))), of: partition, from: first)
                for record in batch.records { try task.restore(record) }
                ends[partition] = Offset(Int64(records.count))
            }
            try task.restored(from: committed, upTo: ends)
            task.context.startClock(at: now)
        }
        try run()
    }

    /// The number of skipped records, by cause.
    public var skipped: [SkipCause: Int] {
        tasks.reduce(into: [:]) { $0.merge($1.skipped) { $0 + $1 } }
    }
}

/// Reads the stores of all partitions, including uncommitted changes. The methods throw
/// `StateStorageError` if the topology has no such store, or it has other types or is of another
/// kind.
extension TopologyTest {
    private func tasks(keeping store: String) throws -> [StreamTask] {
        let owners = tasks.filter { $0.states[store] != nil }
        guard !owners.isEmpty else {
            throw StateStorageError(
                "the topology has no state store \(store); its stores are "
                    + "\(topology.states.keys.sorted())")
        }
        return owners
    }

    /// Returns a key's value in a key-value store, or its latest value in a versioned store.
    public func value<Key, Value>(of key: Key, in store: Store<Key, Value>) throws -> Value? {
        try tasks(keeping: store.name).compactMap { try $0.view(of: store)?[key] }.first
    }

    /// Returns a key's value in a versioned store as of a time in ms since the epoch.
    public func value<Key, Value>(
        of key: Key, in store: Store<Key, Value>, asOf time: Int64
    ) throws -> Value? {
        try tasks(keeping: store.name).compactMap { try $0.value(of: key, in: store, asOf: time) }
            .first
    }

    /// Returns a key's values in a windowed store, oldest first.
    public func windows<Key, Value>(
        of key: Key, in store: Store<Key, Value>
    ) throws -> [(window: Window, value: Value)] {
        try tasks(keeping: store.name).flatMap { try $0.windows(of: key, in: store) ?? [] }
    }

    /// Returns all entries of a key-value or versioned store, in the order of the serialized keys.
    public func entries<Key, Value>(
        in store: Store<Key, Value>
    ) throws -> [(key: Key, value: Value)] {
        var entries: [Scheduled<(key: Key, value: Value)>] = []
        for task in try tasks(keeping: store.name) {
            try task.view(of: store)?.forEach { key, value in
                entries.append(Scheduled((key, value), at: 0, order: try store.key.bytes(key)))
            }
        }
        return entries.sorted().map(\.item)
    }
}
