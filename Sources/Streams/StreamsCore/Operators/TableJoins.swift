extension Stream where Key: Hashable {
    /// Joins each record with its key's current row in a table, dropping records without a row.
    /// Only stream records trigger the join; later table updates have no effect.
    ///
    /// For a versioned table, the row as of the record's timestamp is used.
    @inlinable public func join<Other, Joined>(
        _ table: Table<Key, Other>, as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Value, Other) throws -> Joined
    ) -> Stream<Key, Joined> {
        join("join", table, format) { _, value, other in try other.map { try combine(value, $0) } }
    }

    /// Joins each record with its key's current row in a table, or with `nil` if there is none.
    @inlinable public func leftJoin<Other, Joined>(
        _ table: Table<Key, Other>, as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Value, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        join("leftJoin", table, format) { try combine($1, $2) }
    }

    @inlinable func join<Other, Joined>(
        _ what: String, _ table: Table<Key, Other>, _ format: Format<Joined>?,
        _ combine: @escaping @Sendable (Key?, Value, Other?) throws -> Joined?
    ) -> Stream<Key, Joined> {
        let stream = together
        let input = stream.step
        let lookup = table.lookup
        let isLeft = what == "leftJoin"
        let number = flow.add(
            .step(what, name: nil), inputs: [input], states: table.states,
            copartitioned: [input, table.step]
        ) { context, number in
            let next: Outlet<Key, Joined> = context.makeOutlet(of: number)
            let row = lookup(context)
            context.outlet(of: input, Key.self, Value.self).add { message in
                guard let value = message.value else { return next.skip(.noValue) }
                guard message.key != nil || isLeft else { return next.skip(.noKey) }
                var other: Other?
                if let key = message.key { other = try row(key, message.timestamp)?.value }
                guard let joined = try combine(message.key, value, other) else { return }
                try next.send(message.key, joined, message.timestamp)
            }
        }
        return Stream<Key, Joined>(
            flow: flow, step: number, key: key, value: format ?? (value as? Format<Joined>))
    }
}

extension Table {
    /// Joins the rows whose key is in both tables. A change on either side triggers the join.
    @inlinable public func join<Other, Joined>(
        _ other: Table<Key, Other>, as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Value, Other) throws -> Joined
    ) -> Table<Key, Joined> {
        join("join", other, format) { _, left, right in
            guard let left, let right else { return nil }
            return try combine(left, right)
        }
    }

    /// Joins every row of this table with the other table's row, or with `nil` if there is none.
    @inlinable public func leftJoin<Other, Joined>(
        _ other: Table<Key, Other>, as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Value, Other?) throws -> Joined
    ) -> Table<Key, Joined> {
        join("leftJoin", other, format) { _, left, right in try left.map { try combine($0, right) }
        }
    }

    /// Joins the rows whose key is in either table, passing `nil` for a missing side.
    @inlinable public func outerJoin<Other, Joined>(
        _ other: Table<Key, Other>, as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Value?, Other?) throws -> Joined
    ) -> Table<Key, Joined> {
        join("outerJoin", other, format) { _, left, right in
            left == nil && right == nil ? nil : try combine(left, right)
        }
    }

    @inlinable func join<Other, Joined>(
        _ what: String, _ other: Table<Key, Other>, _ format: Format<Joined>?,
        _ combine: @escaping @Sendable (Key, Value?, Other?) throws -> Joined?
    ) -> Table<Key, Joined> {
        let left = step
        let right = other.step
        let leftRows = lookup
        let rightRows = other.lookup
        let states = states + other.states.filter { !self.states.contains($0) }
        let number = flow.add(
            .step(what, name: nil), inputs: [left, right], states: states,
            copartitioned: [left, right]
        ) { context, number in
            let next: Outlet<Key, Change<Joined>> = context.makeOutlet(of: number)
            let leftRow = leftRows(context)
            let rightRow = rightRows(context)
            context.outlet(of: left, Key.self, Change<Value>.self).add { message in
                guard let key = message.key, let change = message.value, change.isLatest else {
                    return
                }
                let row = try rightRow(key, nil)
                try next.send(
                    key, old: try combine(key, change.old, row?.value),
                    new: try combine(key, change.new, row?.value), message.timestamp, row?.timestamp
                )
            }
            context.outlet(of: right, Key.self, Change<Other>.self).add { message in
                guard let key = message.key, let change = message.value, change.isLatest else {
                    return
                }
                let row = try leftRow(key, nil)
                try next.send(
                    key, old: try combine(key, row?.value, change.old),
                    new: try combine(key, row?.value, change.new), message.timestamp, row?.timestamp
                )
            }
        }
        return Table<Key, Joined>(
            flow: flow, step: number, key: key, value: format, states: states
        ) { context in
            let leftRow = leftRows(context)
            let rightRow = rightRows(context)
            // The result is not versioned, even if both tables are (KIP-914).
            return { key, _ in
                let left = try leftRow(key, nil)
                let right = try rightRow(key, nil)
                guard let value = try combine(key, left?.value, right?.value) else { return nil }
                return TableRow(
                    value: value,
                    timestamp: max(left?.timestamp ?? .min, right?.timestamp ?? .min))
            }
        }
    }
}

extension Outlet {
    /// Emits a change of a joined row, unless the old value, the new value and the other table's
    /// row are all missing.
    ///
    /// - Parameter other: the timestamp of the other table's row.
    @inlinable func send<Joined>(
        _ key: Key, old: Joined?, new: Joined?, _ timestamp: Int64, _ other: Int64?
    ) throws where Value == Change<Joined> {
        guard old != nil || new != nil || other != nil else { return }
        try send(key, Change(new: new, old: old), max(timestamp, other ?? timestamp))
    }
}
