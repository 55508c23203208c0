import HeapModule

/// A state store for `process` that holds one timer for each key. Unlike the timers of
/// `StepContext.every`, they survive restarts and move with their task.
///
///     let timeouts = TimerStore("timeouts", key: .utf8, clock: .streamTime)
public struct TimerStore<Key: Hashable & Sendable>: StateDeclaration {
    public let name: String
    let key: Format<Key>
    let clock: TimerClock

    public init(_ name: String, key: Format<Key>, clock: TimerClock) {
        self.name = name
        self.key = key
        self.clock = clock
    }

    func state(in context: TaskContext) -> KeyValueStore<Key, Int64> {
        context.state(name) { KeyValueStore(key, .int64) }
    }
}

extension TimerStore: DeclaredStore {
    @usableFromInline var configs: [String: String] { StateTopic.tableConfigs }
    @usableFromInline var problem: String? { nil }
    @usableFromInline func open(in context: TaskContext) { _ = state(in: context) }
}

/// One task's instance of a `TimerStore`. Times are in ms since the epoch.
public final class LiveTimers<Key: Hashable & Sendable> {
    private let state: KeyValueStore<Key, Int64>
    private unowned let context: TaskContext
    /// For each timer, an entry that is not later than it. Entries of timers that were cancelled or
    /// postponed are corrected when they are due.
    private var waiting = Heap<Scheduled<Key>>()
    /// The number of entries beyond which the heap is rebuilt without the outdated ones.
    private var maxWaiting = 1024
    /// Whether the heap includes the restored timers.
    private var isLoaded = false

    fileprivate init(
        _ store: TimerStore<Key>, _ context: TaskContext,
        _ body: @escaping (Key, Int64, LiveTimers) throws -> Void
    ) {
        state = store.state(in: context)
        self.context = context
        context.add(StepTimer(store.clock, interval: 0) { try self.fire(upTo: $0, body) })
    }

    /// The time of a key's timer; `nil` if it has none.
    public subscript(key: Key) -> Int64? { state.row(key)?.value }

    /// Sets a key's timer, replacing any earlier one.
    ///
    /// - Throws: the key format's error if the key cannot be serialized.
    public func set(_ key: Key, at time: Int64) throws {
        let row = state.place(key)
        if row.value.map({ time < $0 }) ?? true { try schedule(key, at: time) }
        state.set(row, time, max(0, context.streamTime))
        if waiting.count > maxWaiting { try rebuild() }
    }

    /// Cancels a key's timer, if it has one.
    public func cancel(_ key: Key) {
        if let row = state.row(key) { state.set(row, nil, max(0, context.streamTime)) }
    }

    private func schedule(_ key: Key, at time: Int64) throws {
        waiting.insert(Scheduled(key, at: time, order: try state.keys.bytes(key)))
    }

    private func rebuild() throws {
        waiting = Heap()
        try state.forEach { row in if let time = row.value { try schedule(row.key, at: time) } }
        maxWaiting = max(1024, 2 * waiting.count)
        isLoaded = true
    }

    private func fire(upTo now: Int64, _ body: (Key, Int64, LiveTimers) throws -> Void) throws {
        if !isLoaded { try rebuild() }
        // Collect the due timers first, so that one that sets itself again cannot loop forever.
        var due: [Scheduled<Key>] = []
        while let first = waiting.min, first.time <= now {
            waiting.removeMin()
            guard let time = self[first.item], first != due.last else { continue }
            if time == first.time {
                due.append(first)
            } else if time > first.time {
                try schedule(first.item, at: time)
            }
        }
        for timer in due {
            // The function of an earlier timer may have cancelled or moved this one.
            guard let time = self[timer.item] else { continue }
            guard time == timer.time else {
                try schedule(timer.item, at: time)
                continue
            }
            cancel(timer.item)
            try context.with(RecordOrigin()) { try body(timer.item, time, self) }
        }
    }
}

extension StepContext {
    /// Returns the timers of a store, and sets the function that they call.
    ///
    /// A timer fires once, between records, when its clock has reached its time. Timers that are
    /// due together fire in the order of their times.
    ///
    /// - Parameter body: called with the timer's key and time, and the timers, for setting another.
    /// - Precondition: the store was passed to `process`. Call this once for each store, before
    ///   returning the function that handles records.
    public func timers<TimerKey>(
        _ store: TimerStore<TimerKey>,
        _ body: @escaping (TimerKey, Int64, LiveTimers<TimerKey>) throws -> Void
    ) -> LiveTimers<TimerKey> {
        require(store.name)
        return LiveTimers(store, context, body)
    }
}
