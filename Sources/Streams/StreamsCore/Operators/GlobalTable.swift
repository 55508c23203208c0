public import ClientCore

/// The latest value of each key of a topic, fully replicated to every instance. Streams can join it
/// on any key without co-partitioning.
public struct GlobalTable<Key: Hashable & Sendable, Value: Sendable> {
    @usableFromInline let name: String

    @inlinable init(name: String) { self.name = name }
}

extension Flow {
    /// Reads all partitions of a topic into each instance.
    ///
    /// - Parameter store: the name of the table.
    @inlinable public func globalTable<Key: Hashable, Value>(
        _ topic: Topic<Key, Value>, store: String
    ) -> GlobalTable<Key, Value> {
        declareGlobal(store) {
            let state = KeyValueStore(topic.key, topic.value)
            return GlobalState(topic.name, state) { record in
                guard let key = record.key else { return }
                try state.restore(key: key, value: record.value, timestamp: record.timestamp)
            }
        }
        return GlobalTable(name: store)
    }
}

extension Stream {
    /// Joins each record with the global table's row for the key that `row` returns. Records
    /// without a match are dropped.
    @inlinable public func join<OtherKey, Other, Joined>(
        _ table: GlobalTable<OtherKey, Other>, as format: Format<Joined>? = nil,
        by row: @escaping @Sendable (Record<Key, Value>) throws -> OtherKey?,
        _ combine: @escaping @Sendable (Value, Other) throws -> Joined
    ) -> Stream<Key, Joined> {
        join("join", table, format, row) { _, value, other in
            try other.map { try combine(value, $0) }
        }
    }

    /// Joins each record with the global table's row for the key that `row` returns, or with `nil`.
    @inlinable public func leftJoin<OtherKey, Other, Joined>(
        _ table: GlobalTable<OtherKey, Other>, as format: Format<Joined>? = nil,
        by row: @escaping @Sendable (Record<Key, Value>) throws -> OtherKey?,
        _ combine: @escaping @Sendable (Value, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        join("leftJoin", table, format, row) { try combine($1, $2) }
    }

    @inlinable func join<OtherKey, Other, Joined>(
        _ what: String, _ table: GlobalTable<OtherKey, Other>, _ format: Format<Joined>?,
        _ row: @escaping @Sendable (Record<Key, Value>) throws -> OtherKey?,
        _ combine: @escaping @Sendable (Key?, Value, Other?) throws -> Joined?
    ) -> Stream<Key, Joined> {
        let input = step
        let name = table.name
        let number = flow.add(.step(what, name: name), inputs: [input]) { context, number in
            let next: Outlet<Key, Joined> = context.makeOutlet(of: number)
            let rows: KeyValueStore<OtherKey, Other> = context.globals.table(name)
            context.outlet(of: input, Key.self, Value.self).add { message in
                guard let record = context.record(message) else { return next.skip(.noValue) }
                let other = try row(record).flatMap { rows.row($0)?.value }
                guard let joined = try combine(record.key, record.value, other) else { return }
                try next.send(message.key, joined, message.timestamp)
            }
        }
        return Stream<Key, Joined>(
            flow: flow, step: number, key: key, value: format ?? (value as? Format<Joined>),
            repartition: repartition, processor: processor)
    }
}
