/// A table's value and timestamp for one key.
@usableFromInline struct TableRow<Value> {
    @usableFromInline let value: Value
    @usableFromInline let timestamp: Int64

    @inlinable init(value: Value, timestamp: Int64) {
        self.value = value
        self.timestamp = timestamp
    }
}

/// Looks up a key's row within a task: the latest row or, in a versioned table, the row as of a
/// time. Unversioned tables ignore the time.
@usableFromInline typealias TableLookup<Key, Value> = (Key, _ asOf: Int64?) throws -> TableRow<
    Value
>?

extension KeyValueStore {
    @inlinable var lookup: TableLookup<Key, Value> {
        { key, _ in
            guard let row = self.row(key), let value = row.value else { return nil }
            return TableRow(value: value, timestamp: row.timestamp)
        }
    }
}

/// The latest value of each key; a record without a value deletes its key.
public struct Table<Key: Hashable & Sendable, Value: Sendable> {
    @usableFromInline let flow: Flow
    /// The step that emits the table's changes.
    @usableFromInline let step: Int
    @usableFromInline let key: Format<Key>
    @usableFromInline let value: Format<Value>?
    /// The stores that `lookup` needs.
    @usableFromInline let states: [String]
    /// How long a versioned table retains old values, in ms; `nil` for other tables. A versioned
    /// table supports lookups as of a past time, and flags out-of-order updates.
    @usableFromInline let history: Int64?
    @usableFromInline let lookup: @Sendable (TaskContext) -> TableLookup<Key, Value>

    @inlinable init(
        flow: Flow, step: Int, key: Format<Key>, value: Format<Value>?, states: [String],
        history: Int64? = nil,
        lookup: @escaping @Sendable (TaskContext) -> TableLookup<Key, Value>
    ) {
        self.history = history
        self.flow = flow
        self.step = step
        self.key = key
        self.value = value
        self.states = states
        self.lookup = lookup
    }

    /// Returns an empty placeholder table for an invalid operator. It is never run, because the
    /// reported problem fails the build of the topology.
    @inlinable static func missing(
        _ flow: Flow, step: Int, key: Format<Key>, value: Format<Value>? = nil
    ) -> Table {
        Table(flow: flow, step: step, key: key, value: value, states: []) { _ in { _, _ in nil } }
    }

    @inlinable func then<NewValue>(
        _ what: String, _ format: Format<NewValue>?, dropsEmptyChanges: Bool = false,
        _ transform: @escaping @Sendable (Key, Value) throws -> NewValue?
    ) -> Table<Key, NewValue> {
        let input = step
        let parent = lookup
        let number = flow.add(.step(what, name: nil), inputs: [input], states: states) {
            context, number in
            let next: Outlet<Key, Change<NewValue>> = context.makeOutlet(of: number)
            context.outlet(of: input, Key.self, Change<Value>.self).add { message in
                guard let key = message.key, let change = message.value else { return }
                let new = try change.new.flatMap { try transform(key, $0) }
                let old = try change.old.flatMap { try transform(key, $0) }
                if dropsEmptyChanges, new == nil, old == nil { return }
                try next.send(
                    key, Change(new: new, old: old, isLatest: change.isLatest), message.timestamp)
            }
        }
        return Table<Key, NewValue>(
            flow: flow, step: number, key: key, value: format, states: states,
            history: history
        ) { context in
            let parent = parent(context)
            return { key, time in
                guard let row = try parent(key, time), let value = try transform(key, row.value)
                else {
                    return nil
                }
                return TableRow(value: value, timestamp: row.timestamp)
            }
        }
    }

    /// Keeps the rows for which `isWanted` returns true, and deletes the others. An unversioned
    /// table emits a deletion only for a row that had passed the filter.
    @inlinable public func filter(
        _ isWanted: @escaping @Sendable (Key, Value) throws -> Bool
    ) -> Table {
        then("filter", value, dropsEmptyChanges: history == nil) { try isWanted($0, $1) ? $1 : nil }
    }

    /// Transforms each value.
    @inlinable public func mapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value) throws -> NewValue
    ) -> Table<Key, NewValue> {
        then("mapValues", format ?? (value as? Format<NewValue>)) { try transform($1) }
    }

    /// Returns the changes as a stream: the new value, or a tombstone for a deleted key.
    @inlinable public func changes() -> Stream<Key, Value> {
        let input = step
        let number = flow.add(.step("changes", name: nil), inputs: [input]) { context, number in
            let next: Outlet<Key, Value> = context.makeOutlet(of: number)
            context.outlet(of: input, Key.self, Change<Value>.self).add {
                try next.send($0.key, $0.value?.new, $0.timestamp)
            }
        }
        return Stream(flow: flow, step: number, key: key, value: value)
    }

    /// Writes the changes to a topic.
    @inlinable public func to(_ topic: Topic<Key, Value>) { changes().to(topic) }

    /// Writes each change to the partition of a topic that `partitioner` returns.
    @inlinable public func to(
        _ topic: Topic<Key, Value>, partitioner: @escaping Stream<Key, Value>.Partitioner
    ) {
        changes().to(topic, partitioner: partitioner)
    }

    /// Emits the latest value of each changed key at every commit.
    @inlinable func latestOnCommit() -> Table {
        let input = step
        let keys = key
        let number = flow.add(.step("latest", name: nil), inputs: [input]) { context, number in
            let latest = LatestChanges<Key, Value>(keys.keyEquality, context.makeOutlet(of: number))
            context.outlet(of: input, Key.self, Change<Value>.self).add { try latest.receive($0) }
            context.atCommit { try latest.send() }
        }
        return Table(
            flow: flow, step: number, key: key, value: value, states: states, lookup: lookup)
    }
}

/// Keeps the latest change of each key until a commit.
@usableFromInline final class LatestChanges<Key: Hashable, Value> {
    @usableFromInline let next: Outlet<Key, Change<Value>>
    @usableFromInline let isSame: KeyEquality<Key>
    @usableFromInline var places: [StateKey<Key>: Int] = [:]
    @usableFromInline var waiting: [(message: Message<Key, Change<Value>>, origin: RecordOrigin)] =
        []

    @inlinable init(_ isSame: @escaping KeyEquality<Key>, _ next: Outlet<Key, Change<Value>>) {
        self.isSame = isSame
        self.next = next
    }

    @inlinable func receive(_ message: Message<Key, Change<Value>>) throws {
        guard let messageKey = message.key else { return }
        let key = StateKey(messageKey, isSame)
        if let place = places[key] {
            waiting[place].message.value?.new = message.value?.new
            waiting[place].message.timestamp = message.timestamp
            waiting[place].origin = next.context.origin
        } else {
            places[key] = waiting.count
            waiting.append((message, next.context.origin))
        }
    }

    @inlinable func send() throws {
        let messages = waiting
        places.removeAll(keepingCapacity: true)
        waiting.removeAll(keepingCapacity: true)
        for (message, origin) in messages {
            try next.context.with(origin) { try next.send(message) }
        }
    }
}

extension Stream where Key: Hashable {
    /// Interprets the stream as a table's changelog: each record replaces its key's value, and a
    /// tombstone deletes the key.
    ///
    /// - Parameters:
    ///   - name: the name of the state store.
    ///   - history: makes the table versioned, retaining old values for this much event time.
    ///     Streams then join with the row as of each record's timestamp, and an out-of-order change
    ///     is inserted into the history instead of replacing the latest value.
    @inlinable public func table(_ name: String, history: Duration? = nil) -> Table<Key, Value> {
        let stream = together
        guard let format = stream.value else {
            flow.report("\(name) stores values that have no format: call values(as:) before it")
            return .missing(stream.flow, step: stream.step, key: stream.key)
        }
        if let history {
            return stream.versionedTable(name, format, history: history.milliseconds)
        }
        let input = stream.step
        let keys = stream.key
        flow.declare(name, StateTopic.tableConfigs)
        let step = flow.add(.step("table", name: name), inputs: [input], states: [name]) {
            context, number in
            let next: Outlet<Key, Change<Value>> = context.makeOutlet(of: number)
            let state = context.state(name) { KeyValueStore(keys, format) }
            context.outlet(of: input, Key.self, Value.self).add { message in
                guard let key = message.key else { return next.skip(.noKey) }
                let row = state.place(key)
                let old = row.value
                state.set(row, message.value, message.timestamp)
                try next.send(key, Change(new: message.value, old: old), message.timestamp)
            }
        }
        return Table(flow: flow, step: step, key: keys, value: format, states: [name]) {
            context in context.state(name) { KeyValueStore(keys, format) }.lookup
        }
    }

    @inlinable func versionedTable(
        _ name: String, _ format: Format<Value>, history: Int64
    ) -> Table<Key, Value> {
        let input = step
        let keys = key
        if history < 0 {
            flow.report("the history of \(name) is \(history) ms, but must not be negative")
        }
        flow.declare(name, StateTopic.versionedConfigs(history: history))
        let step = flow.add(.step("table", name: name), inputs: [input], states: [name]) {
            context, number in
            let next: Outlet<Key, Change<Value>> = context.makeOutlet(of: number)
            let state = context.state(name) {
                VersionedKeyValueStore(keys, format, history: history)
            }
            context.outlet(of: input, Key.self, Value.self).add { message in
                guard let key = message.key else { return next.skip(.noKey) }
                let old = state.latest(key)?.value
                guard let isLatest = state.put(key, message.value, from: message.timestamp) else {
                    return next.skip(.late)
                }
                try next.send(
                    key, Change(new: message.value, old: old, isLatest: isLatest),
                    message.timestamp)
            }
        }
        return Table(
            flow: flow, step: step, key: keys, value: format, states: [name], history: history
        ) { context in
            context.state(name) { VersionedKeyValueStore(keys, format, history: history) }.lookup
        }
    }
}
