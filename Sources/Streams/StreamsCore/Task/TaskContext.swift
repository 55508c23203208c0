import ClientCore
import KafkaRecords

/// The reason why a record was skipped, for one result or entirely.
public enum SkipCause: String, Sendable, CaseIterable {
    case noKey = "no key"
    case noValue = "no value"
    case late = "later than the grace period"
    case negativeTime = "a negative timestamp"
    case unreadable
    case failed = "a step failed"
    case unsendable = "its result cannot be sent"
}

/// The context that a task's processing steps share: their stores, outputs and commit callbacks.
@usableFromInline final class TaskContext {
    @usableFromInline let topology: String
    @usableFromInline let partition: Int32
    /// The largest event time processed; `.min` before the first record. While an async step emits
    /// a result, it is the time at which that record entered the step.
    @usableFromInline var streamTime = Int64.min
    /// The wall-clock time in ms since the epoch, as last passed to the task.
    @usableFromInline var timeOfDay: Int64 = 0
    /// The origin of the record that is passing through the steps.
    @usableFromInline var origin = RecordOrigin()
    @usableFromInline var outputs: [ProducerRecord] = []
    @usableFromInline var skipped: [SkipCause: Int] = [:]
    /// The sources by topic name.
    @usableFromInline var sources: [String: SourceInput] = [:]
    @usableFromInline var outlets: [Int: AnyObject] = [:]
    @usableFromInline var states: [String: AnyStateStore] = [:]
    /// The callbacks that run before each commit, in topological order.
    @usableFromInline var beforeCommit: [() throws -> Void] = []
    @usableFromInline var whenRestored: [() throws -> Void] = []
    /// The setups of custom steps that have not run yet, in topological order.
    @usableFromInline var pendingSetups: [() -> Void] = []
    @usableFromInline var timers: [StepTimer] = []
    private(set) var clocks: [(Int64) throws -> Void] = []
    /// The times that windowed operators need after a restart, by operator name. They are committed
    /// in the offset metadata.
    @usableFromInline var marks: [String: Int64] = [:]
    /// The operator times in the offset metadata of upstream tasks. An operator finds its time
    /// there after a new version of the topology has moved it behind a repartition topic.
    var upstreamMarks: [String: Int64] = [:]
    /// The number of tasks of this subtopology; `nil` if unknown.
    var taskCount: Int?
    /// The queue whose record is being processed.
    var currentQueue: PartitionQueue?
    /// The steps whose results arrive later, in topological order.
    var asyncSteps: [any AsyncStep] = []
    /// Set while the task waits for its async steps before a commit.
    var isDraining = false
    /// The input record whose result an async step is emitting.
    var resumedRecord: ConsumerRecord?
    /// The task's input queues.
    var queues: [PartitionQueue] = []

    /// The changelogs by store name.
    var stateTopics: [String: StateTopic] = [:]
    var limits = ResultLimits()
    var faults: any FaultRule = FaultDecision.stop
    /// The partition counts of the topics for which a sink chooses partitions.
    var partitionCounts: [String: Int] = [:] { didSet { lastPartitionCount = nil } }
    /// The entry of `partitionCounts` that was looked up last, which saves hashing a topic name for
    /// each record.
    var lastPartitionCount: (topic: String, count: Int?)?

    @usableFromInline let globals: GlobalStates
    /// The persistent storage; `nil` if all stores are entirely in memory.
    @usableFromInline let storage: TaskStorage?

    @usableFromInline init(
        topology: String, partition: Int32, globals: GlobalStates, storage: TaskStorage?
    ) {
        self.globals = globals
        self.storage = storage
        self.topology = topology
        self.partition = partition
    }

    /// Breaks the reference cycles between the steps and the context.
    func breakCycles() {
        outlets = [:]
        sources = [:]
        states = [:]
        beforeCommit = []
        whenRestored = []
        timers = []
        clocks = []
        currentQueue = nil
        asyncSteps = []
        queues = []
        pendingSetups = []
    }

    // MARK: Output routing

    /// Returns the output of an upstream step, to which a downstream step subscribes.
    @inlinable func outlet<Key, Value>(of node: Int, _: Key.Type, _: Value.Type) -> Outlet<
        Key, Value
    > {
        guard let outlet = outlets[node] as? Outlet<Key, Value> else {
            preconditionFailure("step \(node) emits different key or value types than requested")
        }
        return outlet
    }

    /// Creates the output through which a step sends records downstream.
    @inlinable func makeOutlet<Key, Value>(of node: Int) -> Outlet<Key, Value> {
        let outlet = Outlet<Key, Value>(self)
        outlets[node] = outlet
        return outlet
    }

    @usableFromInline func send(_ record: consuming ProducerRecord) { outputs.append(record) }

    /// Queues a record for an output topic. Throws if it is too large, so that the error is
    /// attributed to the input record.
    @usableFromInline func send(
        resultTo topic: consuming String, _ partition: Int32?, key: consuming [UInt8]?,
        value: consuming [UInt8]?, _ timestamp: Int64
    ) throws {
        let result = ProducerRecord(
            topic: topic, partition: partition, key: key, value: value, headers: origin.headers,
            timestamp: timestamp)
        try limits.check(result)
        outputs.append(result)
    }

    @usableFromInline func takeOutputs() -> [ProducerRecord] {
        let taken = outputs
        outputs = []
        outputs.reserveCapacity(taken.count)
        return taken
    }

    // MARK: The current record

    /// Returns a message as user functions see it; `nil` for a tombstone.
    @inlinable func record<Key, Value>(_ message: Message<Key, Value>) -> Record<Key, Value>? {
        guard let value = message.value else { return nil }
        return Record(key: message.key, value: value, timestamp: message.timestamp, origin: origin)
    }

    /// Returns a message as user functions that include tombstones see it.
    @inlinable func nullableRecord<Key, Value>(
        _ message: Message<Key, Value>
    ) -> Record<Key, Value?> {
        Record(key: message.key, value: message.value, timestamp: message.timestamp, origin: origin)
    }

    /// Runs `body` on behalf of a record with another origin, and applies the fault rule if it
    /// throws.
    @inlinable func with(_ other: RecordOrigin, _ body: () throws -> Void) throws {
        let previous = origin
        origin = other
        defer { origin = previous }
        do { try body() } catch { try handle(error) }
    }

    /// Runs `body` with other headers for the records that it sends.
    @inlinable func with(headers: [RecordHeader], _ body: () throws -> Void) throws {
        var other = origin
        other.headers = headers
        try with(other, body)
    }

    // MARK: State and time

    /// Returns the store with this name, creating it on first use.
    @inlinable func state<State: StateStore>(_ name: String, _ make: () -> State) -> State {
        if let known = states[name] {
            guard let state = known.object as? State else {
                preconditionFailure("the state store \(name) has a different type than requested")
            }
            return state
        }
        let state = make()
        keep(AnyStateStore(state, changelog: changelog(of: name)), name)
        return state
    }

    /// Returns the topic of a store's changelog.
    @usableFromInline func changelog(of store: String) -> String {
        stateTopics[store]?.topic ?? InternalTopic.changelog(of: store, in: topology)
    }

    @usableFromInline func keep(_ state: AnyStateStore, _ name: String) {
        state.open(name, in: storage)
        states[name] = state
    }

    /// Returns the time that an operator last committed in the offset metadata of this task or an
    /// upstream one.
    @usableFromInline func restoredMark(_ name: String) -> Int64? {
        marks[name] ?? upstreamMarks[name]
    }

    @usableFromInline func atCommit(_ body: @escaping () throws -> Void) {
        beforeCommit.append(body)
    }

    /// Registers `body` to be called with the event time when it advances without a record.
    @usableFromInline func whenTimeMoves(_ body: @escaping (Int64) throws -> Void) {
        clocks.append(body)
    }

    /// Registers `body` to be called once all stores and committed operator times are restored.
    @usableFromInline func afterRestore(_ body: @escaping () throws -> Void) {
        whenRestored.append(body)
    }

    /// Sets up the custom steps, unless that is done. The stores must have been restored.
    func setUpSteps() {
        while !pendingSetups.isEmpty { pendingSetups.removeFirst()() }
    }

    @usableFromInline func skip(_ cause: SkipCause) { skipped[cause, default: 0] += 1 }
}
