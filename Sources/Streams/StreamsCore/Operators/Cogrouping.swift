/// A set of streams that are aggregated into one table, each with its own function.
///
///     let carts = flow.cogroup("carts", key: .utf8, as: carts, initial: Cart()) { group in
///         group.add(added) { cart, item in cart.items.append(item) }
///         group.add(paid) { cart, payment in cart.paid += payment.amount }
///     }
public final class Cogroup<Key: Hashable & Sendable, Result: Sendable> {
    @usableFromInline let name: String
    @usableFromInline let initial: @Sendable () -> Result
    @usableFromInline var inputs: [Int] = []
    @usableFromInline var installs:
        [@Sendable (TaskContext, KeyValueStore<Key, Result>, Outlet<Key, Change<Result>>) -> Void] =
            []

    @inlinable init(_ name: String, _ initial: @escaping @Sendable () -> Result) {
        self.name = name
        self.initial = initial
    }

    /// Adds a stream and the function that aggregates its values.
    @inlinable public func add<Value>(
        _ stream: Stream<Key, Value>,
        _ add: @escaping @Sendable (inout Result, Value) throws -> Void
    ) {
        self.add(stream) { (_: Key, result: inout Result, value: Value) in try add(&result, value) }
    }

    /// Adds a stream and a function that also receives the key.
    @inlinable public func add<Value>(
        _ stream: Stream<Key, Value>,
        _ add: @escaping @Sendable (Key, inout Result, Value) throws -> Void
    ) {
        let input = stream.together.step
        let aggregation = Aggregation<Key, Value, Result>.folding(initial) { key, result, value in
            if let value { try add(key, &result, value) }
        }
        inputs.append(input)
        installs.append { context, state, next in
            let step = KeyedAggregate(aggregation, state, next)
            context.outlet(of: input, Key.self, Value.self).add { try step.receive($0) }
        }
    }
}

extension Flow {
    /// Aggregates several streams into one table.
    ///
    /// - Parameter name: the name of the state store.
    @inlinable public func cogroup<Key, Result>(
        _ name: String, key: Format<Key>, as format: Format<Result>,
        initial: @escaping @Sendable @autoclosure () -> Result,
        _ build: (Cogroup<Key, Result>) -> Void
    ) -> Table<Key, Result> {
        let group = Cogroup<Key, Result>(name, initial)
        build(group)
        if group.inputs.isEmpty {
            report("the cogroup \(name) has no input streams: add at least one")
        }
        declare(name, StateTopic.tableConfigs)
        let installs = group.installs
        let step = add(
            .step("cogroup", name: name), inputs: group.inputs, states: [name],
            copartitioned: group.inputs.count > 1 ? group.inputs : []
        ) { context, number in
            let next: Outlet<Key, Change<Result>> = context.makeOutlet(of: number)
            let state = context.state(name) { KeyValueStore(key, format) }
            for install in installs { install(context, state, next) }
        }
        return Table(flow: self, step: step, key: key, value: format, states: [name]) { context in
            context.state(name) { KeyValueStore(key, format) }.lookup
        }
    }
}

/// A set of streams that are aggregated into one windowed table, each with its own function.
public final class WindowedCogroup<Key: Hashable & Sendable, Result: Sendable> {
    /// Adds one record's value to a result.
    @usableFromInline typealias Update = @Sendable (Key, inout Result) throws -> Void

    @usableFromInline var inputs: [Stream<Key, Update>] = []

    @inlinable init() {}

    /// Adds a stream and the function that aggregates its values. Tombstones are skipped.
    @inlinable public func add<Value>(
        _ stream: Stream<Key, Value>,
        _ add: @escaping @Sendable (inout Result, Value) throws -> Void
    ) {
        self.add(stream) { (_: Key, result: inout Result, value: Value) in try add(&result, value) }
    }

    /// Adds a stream and a function that also receives the key.
    @inlinable public func add<Value>(
        _ stream: Stream<Key, Value>,
        _ add: @escaping @Sendable (Key, inout Result, Value) throws -> Void
    ) {
        inputs.append(
            stream.together.mapValues { (value: Value) -> Update in { try add($0, &$1, value) } })
    }
}

extension Flow {
    /// Aggregates several streams into one windowed table. All streams advance its event time.
    ///
    /// - Parameters:
    ///   - name: the name of the state store.
    ///   - merge: combines the results of two sessions that a record has connected.
    @inlinable public func cogroup<Key, Result>(
        _ name: String, key: Format<Key>, as format: Format<Result>, windows: Windows,
        emit: Emission = .everyUpdate, initial: @escaping @Sendable @autoclosure () -> Result,
        _ build: (WindowedCogroup<Key, Result>) -> Void,
        merge: (@Sendable (Result, Result) throws -> Result)? = nil
    ) -> Table<Windowed<Key>, Result> {
        typealias Update = WindowedCogroup<Key, Result>.Update
        let group = WindowedCogroup<Key, Result>()
        build(group)
        let inputs = group.inputs.map(\.step)
        if inputs.isEmpty { report("the cogroup \(name) has no input streams: add at least one") }
        let step = add(
            .step("cogroup", name: name), inputs: inputs,
            copartitioned: inputs.count > 1 ? inputs : []
        ) { context, number in
            let next: Outlet<Key, Update> = context.makeOutlet(of: number)
            for input in inputs {
                context.outlet(of: input, Key.self, Update.self).add { try next.send($0) }
            }
        }
        return Stream<Key, Update>(flow: self, step: step, key: key, value: nil).windows(windows)
            .aggregate(
                name, format, emit,
                .folding(initial, merge: merge) { key, result, update in try update?(key, &result) }
            )
    }
}
