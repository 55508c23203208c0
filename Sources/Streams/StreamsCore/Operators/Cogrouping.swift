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
        let input = stream.together.step
        let aggregation = Aggregation<Key, Value, Result>.adding(initial, add)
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
