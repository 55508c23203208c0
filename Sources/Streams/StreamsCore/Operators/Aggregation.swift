/// The functions that combine the values of a key into one result.
@usableFromInline struct Aggregation<Key, Value, Result>: Sendable {
    /// Adds a value to the result so far, which is `nil` for the first value. The value is `nil`
    /// for a tombstone if `takesDeletions` is set.
    @usableFromInline let add: @Sendable (Key, Value?, consuming Result?) throws -> Result?
    /// Merges two sessions; `nil` if sessions are not supported.
    @usableFromInline var merge: (@Sendable (Result, Result) throws -> Result)?
    /// Returns the result for no values; `nil` if the first value determines it.
    @usableFromInline var initial: (@Sendable () -> Result)?
    /// Whether tombstones are passed to `add`, instead of skipped, in tumbling, hopping and session
    /// windows.
    @usableFromInline var takesDeletions = false

    @inlinable init(
        add: @escaping @Sendable (Key, Value?, consuming Result?) throws -> Result?,
        merge: (@Sendable (Result, Result) throws -> Result)? = nil, takesDeletions: Bool = false
    ) {
        self.add = add
        self.merge = merge
        self.takesDeletions = takesDeletions
    }
}

extension Aggregation where Result == Int64 {
    @inlinable static var count: Aggregation {
        Aggregation(
            add: { _, _, count in (count ?? 0) + 1 }, merge: { $0 + $1 }, takesDeletions: true)
    }
}

extension Aggregation {
    @inlinable static func adding(
        _ initial: @escaping @Sendable () -> Result,
        _ add: @escaping @Sendable (inout Result, Value) throws -> Void,
        merge: (@Sendable (Result, Result) throws -> Result)? = nil
    ) -> Aggregation {
        folding(initial, merge: merge) { _, result, value in
            if let value { try add(&result, value) }
        }
    }

    /// Returns an aggregation whose function also receives the key.
    @inlinable static func folding(
        _ initial: @escaping @Sendable () -> Result,
        merge: (@Sendable (Result, Result) throws -> Result)? = nil,
        _ add: @escaping @Sendable (Key, inout Result, Value?) throws -> Void
    ) -> Aggregation {
        var aggregation = Aggregation(
            add: { key, value, result in
                var result = result ?? initial()
                try add(key, &result, value)
                return result
            }, merge: merge)
        aggregation.initial = initial
        return aggregation
    }

    /// Returns an aggregation whose initial result is the first value.
    @inlinable static func reducing(
        _ combine: @escaping @Sendable (Value, Value) throws -> Value
    ) -> Aggregation where Result == Value {
        Aggregation(
            add: { _, value, result in
                guard let value, let result else { return value }
                return try combine(result, value)
            }, merge: combine)
    }
}

extension Stream where Key: Hashable {
    /// Counts the records of each key.
    ///
    /// - Parameter name: the name of the state store.
    @inlinable public func count(_ name: String, emit: Emission = .everyUpdate) -> Table<Key, Int64>
    {
        if lacksRepartitionFormat { return withoutValues.count(name, emit: emit) }
        return aggregate(name, as: .int64, emit: emit, .count)
    }

    /// Combines all values of each key into one.
    @inlinable public func reduce(
        _ name: String, emit: Emission = .everyUpdate,
        _ combine: @escaping @Sendable (Value, Value) throws -> Value
    ) -> Table<Key, Value> {
        aggregate(name, as: value, emit: emit, .reducing(combine))
    }

    /// Folds the values of each key into a result, in order.
    @inlinable public func aggregate<Result>(
        _ name: String, as format: Format<Result>, emit: Emission = .everyUpdate,
        initial: @escaping @Sendable @autoclosure () -> Result,
        _ add: @escaping @Sendable (inout Result, Value) throws -> Void
    ) -> Table<Key, Result> {
        aggregate(name, as: format, emit: emit, .adding(initial, add))
    }

    @inlinable func aggregate<Result>(
        _ name: String, as format: Format<Result>?, emit: Emission,
        _ aggregation: Aggregation<Key, Value, Result>
    ) -> Table<Key, Result> {
        if emit == .onClose {
            flow.report(
                "\(name) is not windowed, so it cannot emit on window close: emit on every "
                    + "update or on commit")
        }
        let stream = together
        guard let format else {
            flow.report("\(name) stores values that have no format: call values(as:) before it")
            return .missing(stream.flow, step: stream.step, key: stream.key)
        }
        let input = stream.step
        let keys = stream.key
        flow.declare(name, StateTopic.tableConfigs)
        let step = flow.add(.step("aggregate", name: name), inputs: [input], states: [name]) {
            context, number in
            let state = context.state(name) { KeyValueStore(keys, format) }
            let step = KeyedAggregate(aggregation, state, context.makeOutlet(of: number))
            context.outlet(of: input, Key.self, Value.self).add { try step.receive($0) }
        }
        let table = Table(flow: flow, step: step, key: keys, value: format, states: [name]) {
            context in context.state(name) { KeyValueStore(keys, format) }.lookup
        }
        return emit == .onCommit ? table.latestOnCommit() : table
    }

    /// Groups the records of each key into time windows.
    @inlinable public func windows(_ windows: Windows) -> WindowedStream<Key, Value> {
        if let problem = windows.problem { flow.report(problem) }
        return WindowedStream(stream: self, windows: windows)
    }
}

/// Maintains an aggregate for each key.
@usableFromInline final class KeyedAggregate<Key: Hashable, Value, Result> {
    @usableFromInline let aggregation: Aggregation<Key, Value, Result>
    @usableFromInline let state: KeyValueStore<Key, Result>
    @usableFromInline let next: Outlet<Key, Change<Result>>

    @inlinable init(
        _ aggregation: Aggregation<Key, Value, Result>, _ state: KeyValueStore<Key, Result>,
        _ next: Outlet<Key, Change<Result>>
    ) {
        self.aggregation = aggregation
        self.state = state
        self.next = next
    }

    @inlinable func receive(_ message: Message<Key, Value>) throws {
        guard let key = message.key else { return next.skip(.noKey) }
        guard let value = message.value else { return next.skip(.noValue) }
        let row = state.place(key)
        let old = row.value
        let result = try aggregation.add(key, value, old)
        let timestamp = old == nil ? message.timestamp : max(row.timestamp, message.timestamp)
        state.set(row, result, timestamp)
        try next.send(key, Change(new: result, old: old), timestamp)
    }
}
