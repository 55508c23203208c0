import KafkaWire

/// A state store for `process` that holds a value for each key and window, and drops old windows.
///
///     let totals = WindowStore(
///         "totals", key: .utf8, value: .int64, size: .seconds(60), retention: .seconds(3600))
public struct WindowStore<Key: Hashable & Sendable, Value: Sendable>: StateDeclaration {
    public let name: String
    @usableFromInline let key: Format<Key>
    @usableFromInline let value: Format<Value>
    @usableFromInline let size: Int64
    @usableFromInline let retention: Int64

    /// - Parameters:
    ///   - size: the length of each window. The step chooses their start times.
    ///   - retention: a window expires once stream time is this far past its start. It must be at
    ///     least `size`.
    @inlinable public init(
        _ name: String, key: Format<Key>, value: Format<Value>, size: Duration, retention: Duration
    ) {
        self.name = name
        self.key = key
        self.value = value
        self.size = size.milliseconds
        self.retention = retention.milliseconds
    }

    @inlinable func state(in context: TaskContext) -> TimeOrderedStore<Key, Value> {
        context.state(name) { [size] in
            TimeOrderedStore(key, value, .window, retention: retention) {
                Window(start: $0.time, end: $0.time.saturatingSum(size))
            }
        }
    }
}

extension WindowStore: DeclaredStore {
    @usableFromInline var configs: [String: String] {
        StateTopic.windowConfigs(retention: retention)
    }
    @usableFromInline var problem: String? {
        guard size < 1 || retention < size else { return nil }
        return "the size is \(size) ms and the retention \(retention) ms, but the size must be at "
            + "least 1 ms and must not exceed the retention"
    }
    @usableFromInline func open(in context: TaskContext) { _ = state(in: context) }
}

/// One task's instance of a `WindowStore`. Times are in ms since the epoch.
public final class LiveWindowStore<Key: Hashable & Sendable, Value: Sendable> {
    @usableFromInline let state: TimeOrderedStore<Key, Value>
    @usableFromInline let size: Int64
    @usableFromInline unowned let context: TaskContext

    @inlinable init(_ state: TimeOrderedStore<Key, Value>, size: Int64, _ context: TaskContext) {
        self.state = state
        self.size = size
        self.context = context
    }

    /// The start of the oldest window that has not expired.
    @inlinable var firstStart: Int64 {
        max(0, context.streamTime.saturatingDifference(state.retention).saturatingSum(1))
    }

    /// Accesses a key's value in the window that starts at `start`. Assigning `nil` deletes it. An
    /// assignment to an expired window, or one with a negative start, is counted as late and has
    /// no effect.
    @inlinable public subscript(key: Key, start start: Int64) -> Value? {
        get { start < firstStart ? nil : state.row(key, TimeAndRank(time: start))?.value }
        set {
            guard start >= firstStart else { return context.skip(.late) }
            let now = max(0, context.streamTime)
            state.expire(now)
            let series = state.place(key)
            let moment = TimeAndRank(time: start)
            if let newValue {
                state.set(series, moment, newValue, now)
            } else if let index = series.index(of: moment) {
                state.remove(series, index)
            }
        }
    }

    /// Returns a key's windows that start within a range of times, oldest first.
    @inlinable public func windows(
        of key: Key, from first: Int64 = 0, through last: Int64 = .max
    ) -> [(window: Window, value: Value)] {
        guard let series = state.existing(key) else { return [] }
        let start = series.index(from: TimeAndRank(time: max(first, firstStart)))
        return series.entries[start...].prefix { $0.at.time <= last }
            .map { (window($0.at), $0.value) }
    }

    /// Returns the windows of all keys that start within a range of times, ordered by start and
    /// then by serialized key. This reads the whole store.
    @inlinable public func allWindows(
        from first: Int64 = 0, through last: Int64 = .max
    ) -> [(key: Windowed<Key>, value: Value)] {
        let first = max(first, firstStart)
        return state.entries().filter { first <= $0.entry.at.time && $0.entry.at.time <= last }
            .map { (Windowed($0.key, window($0.entry.at)), $0.entry.value) }
    }

    @inlinable func window(_ moment: TimeAndRank) -> Window {
        Window(start: moment.time, end: moment.time.saturatingSum(size))
    }
}

extension StepContext {
    /// Returns one of the step's window stores.
    ///
    /// - Precondition: the store was passed to `process`.
    @inlinable
    public subscript<StoreKey, Kept>(
        store: WindowStore<StoreKey, Kept>
    ) -> LiveWindowStore<StoreKey, Kept> {
        require(store.name)
        return LiveWindowStore(store.state(in: context), size: store.size, context)
    }
}
