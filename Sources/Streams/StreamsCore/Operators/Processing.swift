public import KafkaRecords
import KafkaWire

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

    /// The largest event time so far, in ms since the epoch; `nil` before the first record. After
    /// an async step, it is the time at which the current record entered that step.
    @inlinable public var streamTime: Int64? {
        context.streamTime == .min ? nil : context.streamTime
    }

    /// The wall-clock time in ms since the epoch at which the task began its current batch.
    @inlinable public var timeOfDay: Int64 { context.timeOfDay }

    /// Forwards a record downstream. It has the headers of the record being processed, or none in a
    /// timer.
    ///
    /// - Parameter time: its event time in ms since the epoch, which must not be negative.
    @inlinable public func send(_ value: Value?, key: Key?, at time: Int64) throws {
        guard time >= 0 else { throw NegativeTimestamp(time) }
        try next.send(key, value, time)
    }

    /// Forwards a record with the given headers downstream.
    @inlinable public func send(
        _ value: Value?, key: Key?, at time: Int64, headers: [RecordHeader]
    ) throws {
        guard time >= 0 else { throw NegativeTimestamp(time) }
        try context.with(headers: headers) { try next.send(key, value, time) }
    }

    /// Returns one of the step's stores.
    ///
    /// - Precondition: the store was passed to `process`.
    @inlinable public subscript<StoreKey, Kept>(store: Store<StoreKey, Kept>) -> LiveStore<
        StoreKey, Kept
    > {
        require(store.name)
        return LiveStore(store.state(in: context), timeToLive: store.timeToLive, context)
    }

    /// Returns a function that passes each message with a value to `body`.
    @inlinable func skippingTombstones<InputKey, Input>(
        _ body: @escaping (Record<InputKey, Input>) throws -> Void
    ) -> (Message<InputKey, Input>) throws -> Void {
        { [context] message in
            guard let record = context.record(message) else { return context.skip(.noValue) }
            try body(record)
        }
    }

    @usableFromInline func require(_ store: String) {
        precondition(stores.contains(store), "the store \(store) was not passed to process")
    }

    /// Calls `body` at intervals, between records, with the time in ms since the epoch.
    ///
    /// A stream-time timer fires after the task's first record, and then whenever stream time
    /// reaches a multiple of the interval. A wall-clock timer first fires after one interval.
    /// Missed intervals are skipped.
    ///
    /// - Returns: the timer, for cancelling it.
    @discardableResult
    @inlinable public func every(
        _ interval: Duration, of clock: TimerClock, _ body: @escaping (Int64) throws -> Void
    ) -> StepTimer {
        let timer = StepTimer(clock, interval: max(1, interval.milliseconds), body)
        context.add(timer)
        return timer
    }
}

/// A custom step sent a record with a negative timestamp.
@usableFromInline struct NegativeTimestamp: Error, CustomStringConvertible {
    @usableFromInline let description: String

    @usableFromInline init(_ time: Int64) {
        description = "cannot send a record with the timestamp \(time): it must be at least 0"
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
    /// operator. If it keeps the keys, avoid that with `markAsPartitioned()`. Tombstones are
    /// skipped; `includingTombstones.process` receives them.
    ///
    /// - Parameters:
    ///   - stores: the step's state stores. If there are any, equal keys are routed to one task.
    ///   - begin: called once per task, after its stores are restored and its clocks are set;
    ///     returns the function to call with each record.
    @inlinable public func process<NewKey, NewValue>(
        _ name: String, stores: any StateDeclaration..., key: Format<NewKey>? = nil,
        value: Format<NewValue>? = nil,
        _ begin:
            @escaping @Sendable (StepContext<NewKey, NewValue>) -> (Record<Key, Value>) throws ->
            Void
    ) -> Stream<NewKey, NewValue> {
        customStep(name, stores, key, value) { step in step.skippingTombstones(begin(step)) }
    }

    /// Adds a custom step that emits this stream's key and value types, so that its closure need
    /// not state them.
    @_disfavoredOverload @inlinable public func process(
        _ name: String, stores: any StateDeclaration..., key: Format<Key>? = nil,
        value: Format<Value>? = nil,
        _ begin:
            @escaping @Sendable (StepContext<Key, Value>) -> (Record<Key, Value>) throws -> Void
    ) -> Stream {
        customStep(name, stores, key, value) { step in step.skippingTombstones(begin(step)) }
    }

    /// Adds a custom step whose function receives every message.
    @inlinable func customStep<NewKey, NewValue>(
        _ name: String, _ stores: [any StateDeclaration], _ key: Format<NewKey>?,
        _ value: Format<NewValue>?,
        _ begin:
            @escaping @Sendable (StepContext<NewKey, NewValue>) -> (Message<Key, Value>) throws ->
            Void
    ) -> Stream<NewKey, NewValue> {
        let names = stores.map(\.name)
        let stream = names.isEmpty ? self : together
        let declared = stores.compactMap { $0 as? any DeclaredStore }
        for store in stores {
            let declared = store as? any DeclaredStore
            flow.declareShared(store.name, declared?.configs ?? StateTopic.tableConfigs)
            if let problem = declared?.problem { flow.report("store \(store.name): \(problem)") }
        }
        guard let format = key ?? (self.key as? Format<NewKey>) else {
            preconditionFailure("\(name) changes the key type: pass the new key's format as key:")
        }
        let input = stream.step
        let number = flow.add(.step("process", name: name), inputs: [input], states: names) {
            context, number in
            let next: Outlet<NewKey, NewValue> = context.makeOutlet(of: number)
            for store in declared { store.open(in: context) }
            var receive: ((Message<Key, Value>) throws -> Void)?
            let setUp = { if receive == nil { receive = begin(StepContext(next, context, names)) } }
            // Only `begin` can open a store that the application declares with a type of its own,
            // and a store must be open to be restored.
            if declared.count < names.count { setUp() } else { context.pendingSetups.append(setUp) }
            context.outlet(of: input, Key.self, Value.self).add { message in
                // An upstream step may send a record during its own setup.
                if receive == nil { setUp() }
                try receive?(message)
            }
        }
        return Stream<NewKey, NewValue>(
            flow: flow, step: number, key: format,
            value: value ?? (self.value as? Format<NewValue>), processor: name)
    }
}
