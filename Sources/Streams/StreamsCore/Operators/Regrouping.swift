import KafkaWire

extension Table {
    /// Groups the rows by a new key for counting or aggregation. An updated row is removed from its
    /// old group and added to its new one.
    ///
    /// - Parameter name: the name of the repartition topic.
    @inlinable public func regroup<NewKey>(
        _ name: String, as format: Format<NewKey>,
        _ newKey: @escaping @Sendable (Key, Value) throws -> NewKey?
    ) -> RegroupedTable<NewKey, Value> {
        let input = step
        let number = flow.add(.step("regroup", name: name), inputs: [input]) { context, number in
            let next: Outlet<NewKey, Change<Value>> = context.makeOutlet(of: number)
            let isSame = format.keyEquality
            context.outlet(of: input, Key.self, Change<Value>.self).add { message in
                guard let key = message.key, let change = message.value, change.isLatest else {
                    return
                }
                let old = try change.old.flatMap { try newKey(key, $0) }
                let new = try change.new.flatMap { try newKey(key, $0) }
                if let old, let new, isSame(old, new) {
                    return try next.send(old, change, message.timestamp)
                }
                if let old {
                    try next.send(old, Change(new: nil, old: change.old), message.timestamp)
                }
                if let new {
                    try next.send(new, Change(new: change.new, old: nil), message.timestamp)
                }
            }
        }
        if value == nil {
            flow.report(
                "\(name) repartitions values that have no format: set one with mapValues(as:)")
        }
        let changes = Stream<NewKey, Change<Value>>(
            flow: flow, step: number, key: format, value: value.map(Format.change),
            repartition: name)
        return RegroupedTable(changes: changes)
    }
}

/// The rows of a table, grouped by a new key.
public struct RegroupedTable<Key: Hashable & Sendable, Value: Sendable> {
    @usableFromInline let changes: Stream<Key, Change<Value>>

    @inlinable init(changes: Stream<Key, Change<Value>>) {
        self.changes = changes
    }

    /// Counts the rows of each group.
    @inlinable public func count(_ name: String) -> Table<Key, Int64> {
        aggregate(
            name, as: .int64, initial: 0, add: { n, _ in n += 1 }, subtract: { n, _ in n -= 1 })
    }

    /// Aggregates the rows of each group.
    ///
    /// - Parameters:
    ///   - name: the name of the state store.
    ///   - subtract: removes a row's previous contribution.
    @inlinable public func aggregate<Result>(
        _ name: String, as format: Format<Result>,
        initial: @escaping @Sendable @autoclosure () -> Result,
        add: @escaping @Sendable (inout Result, Value) throws -> Void,
        subtract: @escaping @Sendable (inout Result, Value) throws -> Void
    ) -> Table<Key, Result> {
        aggregate(
            name, as: format, initial: initial(),
            add: { (_: Key, result: inout Result, value: Value) in try add(&result, value) },
            subtract: { _, result, value in try subtract(&result, value) })
    }

    /// Aggregates the rows of each group with functions that also receive the group's key.
    @inlinable public func aggregate<Result>(
        _ name: String, as format: Format<Result>,
        initial: @escaping @Sendable @autoclosure () -> Result,
        add: @escaping @Sendable (Key, inout Result, Value) throws -> Void,
        subtract: @escaping @Sendable (Key, inout Result, Value) throws -> Void
    ) -> Table<Key, Result> {
        let stream = changes.together
        let flow = stream.flow
        let input = stream.step
        let keys = stream.key
        flow.declare(name, StateTopic.tableConfigs)
        let step = flow.add(.step("aggregate", name: name), inputs: [input], states: [name]) {
            context, number in
            let next: Outlet<Key, Change<Result>> = context.makeOutlet(of: number)
            let state = context.state(name) { KeyValueStore(keys, format) }
            context.outlet(of: input, Key.self, Change<Value>.self).add { message in
                guard let key = message.key, let change = message.value else { return }
                let row = state.place(key)
                let old = row.value
                guard old != nil || change.new != nil else {
                    // The group has nothing to subtract from, and stays absent.
                    return try next.send(key, Change(new: nil, old: nil), message.timestamp)
                }
                var result = old ?? initial()
                if old != nil, let gone = change.old { try subtract(key, &result, gone) }
                if let new = change.new { try add(key, &result, new) }
                let time =
                    old == nil ? message.timestamp : max(row.timestamp, message.timestamp)
                state.set(row, result, time)
                try next.send(key, Change(new: result, old: old), time)
            }
        }
        return Table(flow: flow, step: step, key: keys, value: format, states: [name]) {
            context in context.state(name) { KeyValueStore(keys, format) }.lookup
        }
    }
}

extension Format {
    /// Serializes a change as Kafka Streams does (KIP-904): the value followed by 1 if it is new or
    /// 0 if it is old. If both are present, the new value's length is written first and 2 last.
    @inlinable static func change<Row>(_ format: Format<Row>) -> Format where Value == Change<Row> {
        Format(
            write: { change, bytes in
                if let new = change.new, let old = change.old {
                    let new = try format.bytes(new)
                    var length = WireWriter(capacity: 5)
                    length.writeVarint(Int32(new.count))
                    bytes += length.toArray()
                    bytes += new
                    try format.write(old, &bytes)
                    bytes.append(2)
                } else if let new = change.new {
                    try format.write(new, &bytes)
                    bytes.append(1)
                } else if let old = change.old {
                    try format.write(old, &bytes)
                    bytes.append(0)
                }
            },
            read: { bytes in
                guard let kind = bytes.isEmpty ? nil : bytes[bytes.count - 1] else {
                    throw FormatError("a table change record is empty")
                }
                let rest = bytes.extracting(0..<bytes.count - 1)
                switch kind {
                case 0: return Change(new: nil, old: try format.read(rest))
                case 1: return Change(new: try format.read(rest), old: nil)
                case 2:
                    // Safe: `UInt8` has no padding.
                    var reader = unsafe WireReader(rest.bytes)
                    let length = Int(try reader.readVarint())
                    let start = reader.offset
                    guard length >= 0, start + length <= rest.count else {
                        throw FormatError(
                            "a table change record declares an invalid value length of \(length) "
                                + "bytes")
                    }
                    return Change(
                        new: try format.read(rest.extracting(start..<start + length)),
                        old: try format.read(rest.extracting(start + length..<rest.count)))
                default: throw FormatError("a table change record has the unknown type \(kind)")
                }
            })
    }
}
