import KafkaWire

/// A custom key-value state store for `process`.
///
///     let seen = Store("seen", key: .utf8, value: .int64)
public struct Store<Key: Hashable & Sendable, Value: Sendable>: StateDeclaration {
    public let name: String
    @usableFromInline let key: Format<Key>
    @usableFromInline let value: Format<Value>

    @inlinable public init(_ name: String, key: Format<Key>, value: Format<Value>) {
        self.name = name
        self.key = key
        self.value = value
    }

    @inlinable func state(in context: TaskContext) -> KeyValueStore<Key, Value> {
        context.state(name) { KeyValueStore(key, value) }
    }
}

/// A state store that can be passed to `process`.
public protocol StateDeclaration: Sendable {
    /// The name of the store.
    var name: String { get }
}

/// One task's instance of a `Store`.
public final class LiveStore<Key: Hashable & Sendable, Value: Sendable> {
    @usableFromInline let state: KeyValueStore<Key, Value>
    @usableFromInline unowned let context: TaskContext

    @inlinable init(_ state: KeyValueStore<Key, Value>, _ context: TaskContext) {
        self.state = state
        self.context = context
    }

    /// Accesses the value of a key. Assigning `nil` deletes the key.
    @inlinable public subscript(key: Key) -> Value? {
        get { state.row(key)?.value }
        set { state.set(state.place(key), newValue, max(0, context.streamTime)) }
    }

    /// The number of keys. For a store on disk, this reads every entry.
    @inlinable public var count: Int {
        var count = 0
        state.forEach { _ in count += 1 }
        return count
    }

    /// Calls `body` with every key and value, in unspecified order.
    @inlinable public func forEach(_ body: (Key, Value) throws -> Void) rethrows {
        try state.forEach { row in if let value = row.value { try body(row.key, value) } }
    }
}

/// The context of a custom step, used to emit records, access stores and schedule timers.
public final class StepContext<Key: Sendable, Value: Sendable> {
    @usableFromInline let next: Outlet<Key, Value>
    @usableFromInline let context: TaskContext
    @usableFromInline let stores: [String]

    @inlinable init(_ next: Outlet<Key, Value>, _ context: TaskContext, _ stores: [String]) {
        self.next = next
        self.context = context
        self.stores = stores
    }

    /// The partition that the task processes.
    @inlinable public var partition: Int32 { context.partition }

    /// The largest event time so far, in ms since the epoch; `nil` before the first record.
    @inlinable public var streamTime: Int64? {
        context.streamTime == .min ? nil : context.streamTime
    }

    /// Forwards a record downstream.
    ///
    /// - Parameter time: its event time in ms since the epoch.
    @inlinable public func send(_ value: Value?, key: Key?, at time: Int64) throws {
        try next.send(key, value, time)
    }

    /// Returns one of the step's stores.
    ///
    /// - Precondition: the store was passed to `process`.
    @inlinable public subscript<StoreKey, Kept>(store: Store<StoreKey, Kept>) -> LiveStore<
        StoreKey, Kept
    > {
        precondition(
            stores.contains(store.name), "the store \(store.name) was not passed to process")
        return LiveStore(store.state(in: context), context)
    }

    /// Calls `body` at intervals, between records, with the time in ms since the epoch.
    @inlinable public func every(
        _ interval: Duration, of clock: TimerClock, _ body: @escaping (Int64) throws -> Void
    ) {
        context.add(StepTimer(clock, interval: max(1, interval.milliseconds), body))
    }
}

extension Stream {
    /// Adds a custom processing step.
    ///
    ///     let last = Store("last", key: .utf8, value: .int64)
    ///     readings.process("changes", stores: last) { step in
    ///         let last = step[last]
    ///         return { record in
    ///             guard let key = record.key, last[key] != record.value else { return }
    ///             last[key] = record.value
    ///             try step.send(record.value, key: key, at: record.timestamp)
    ///         }
    ///     }
    ///
    /// The step may send any key, so its records are repartitioned before a later stateful
    /// operator. If it keeps the keys, avoid that with `markAsPartitioned()`.
    ///
    /// - Parameters:
    ///   - stores: the step's state stores. If there are any, equal keys are routed to one task.
    ///   - begin: called once per task; returns the function to call with each record.
    @inlinable public func process<NewKey, NewValue>(
        _ name: String, stores: any StateDeclaration..., key: Format<NewKey>? = nil,
        value: Format<NewValue>? = nil,
        _ begin:
            @escaping @Sendable (StepContext<NewKey, NewValue>) -> (Record<Key, Value>) throws ->
            Void
    ) -> Stream<NewKey, NewValue> {
        let names = stores.map(\.name)
        let stream = names.isEmpty ? self : together
        for store in stores { flow.declareShared(store.name, store.topicConfigs) }
        guard let format = key ?? (self.key as? Format<NewKey>) else {
            preconditionFailure("\(name) changes the key type: pass the new key's format as key:")
        }
        let input = stream.step
        let number = flow.add(.step("process", name: name), inputs: [input], states: names) {
            context, number in
            let next: Outlet<NewKey, NewValue> = context.makeOutlet(of: number)
            let body = begin(StepContext(next, context, names))
            context.outlet(of: input, Key.self, Value.self).add { message in
                guard let record = message.record else { return next.skip(.noValue) }
                try body(record)
            }
        }
        return Stream<NewKey, NewValue>(
            flow: flow, step: number, key: format,
            value: value ?? (self.value as? Format<NewValue>), processor: name)
    }
}
