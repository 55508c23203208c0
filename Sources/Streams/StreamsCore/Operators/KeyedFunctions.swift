// The forms of mappers, joiners and aggregators whose first parameter is the key. The mappers are
// disfavored, so that a closure with two parameters still destructures a value that is a pair.

extension Stream {
    /// Transforms each value with its key. Tombstones pass unchanged.
    @_disfavoredOverload @inlinable public func mapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Key?, Value) throws -> NewValue
    ) -> Stream<Key, NewValue> {
        mapRecords(as: format) { try transform($0.key, $0.value) }
    }

    /// Transforms each value with its key, and drops the records for which `transform` returns
    /// `nil`. Tombstones pass unchanged.
    @_disfavoredOverload @inlinable public func compactMapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Key?, Value) throws -> NewValue?
    ) -> Stream<Key, NewValue> {
        values("compactMapValues", as: format) { message, next in
            guard let value = message.value else {
                return try next.send(message.key, nil, message.timestamp)
            }
            guard let new = try transform(message.key, value) else { return }
            try next.send(message.key, new, message.timestamp)
        }
    }

    /// Transforms each value with its key into zero or more values. Tombstones are skipped.
    @_disfavoredOverload @inlinable public func flatMapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Key?, Value) throws -> [NewValue]
    ) -> Stream<Key, NewValue> {
        values("flatMapValues", as: format) { message, next in
            guard let value = message.value else { return next.skip(.noValue) }
            for new in try transform(message.key, value) {
                try next.send(message.key, new, message.timestamp)
            }
        }
    }

    /// Joins a global table with a function that also receives the record's key.
    @inlinable public func join<OtherKey, Other, Joined>(
        _ table: GlobalTable<OtherKey, Other>, as format: Format<Joined>? = nil,
        by row: @escaping @Sendable (Record<Key, Value>) throws -> OtherKey?,
        _ combine: @escaping @Sendable (Key?, Value, Other) throws -> Joined
    ) -> Stream<Key, Joined> {
        join("join", table, format, row) { key, value, other in
            try other.map { try combine(key, value, $0) }
        }
    }

    /// Left-joins a global table with a function that also receives the record's key.
    @inlinable public func leftJoin<OtherKey, Other, Joined>(
        _ table: GlobalTable<OtherKey, Other>, as format: Format<Joined>? = nil,
        by row: @escaping @Sendable (Record<Key, Value>) throws -> OtherKey?,
        _ combine: @escaping @Sendable (Key?, Value, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        join("leftJoin", table, format, row) { try combine($0, $1, $2) }
    }
}

extension Stream where Key: Hashable {
    /// Folds the values of each key into a result, with a function that also receives the key.
    @inlinable public func aggregate<Result>(
        _ name: String, as format: Format<Result>, emit: Emission = .everyUpdate,
        initial: @escaping @Sendable @autoclosure () -> Result,
        _ add: @escaping @Sendable (Key, inout Result, Value) throws -> Void
    ) -> Table<Key, Result> {
        aggregate(
            name, as: format, emit: emit,
            .folding(initial) { key, result, value in if let value { try add(key, &result, value) }
            })
    }

    /// Joins a table with a function that also receives the key.
    @inlinable public func join<Other, Joined>(
        _ table: Table<Key, Other>, as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Key, Value, Other) throws -> Joined
    ) -> Stream<Key, Joined> {
        join("join", table, format) { key, value, other in
            guard let key, let other else { return nil }
            return try combine(key, value, other)
        }
    }

    /// Left-joins a table with a function that also receives the key.
    @inlinable public func leftJoin<Other, Joined>(
        _ table: Table<Key, Other>, as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Key?, Value, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        join("leftJoin", table, format) { try combine($0, $1, $2) }
    }

    /// Joins a versioned table after a grace period, with a function that also receives the key.
    @inlinable public func join<Other, Joined>(
        _ name: String, _ table: Table<Key, Other>, grace: Duration,
        as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Key, Value, Other) throws -> Joined
    ) -> Stream<Key, Joined> {
        delayed(name, by: grace, history: table.history).join(table, as: format, combine)
    }

    /// Left-joins a versioned table after a grace period, with a function that also receives the
    /// key.
    @inlinable public func leftJoin<Other, Joined>(
        _ name: String, _ table: Table<Key, Other>, grace: Duration,
        as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Key?, Value, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        delayed(name, by: grace, history: table.history).leftJoin(table, as: format, combine)
    }

    /// Joins another stream with a function that also receives the key.
    @inlinable public func join<Other, Joined>(
        _ name: String, _ other: Stream<Key, Other>, _ window: JoinWindow,
        as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Key, Value, Other) throws -> Joined
    ) -> Stream<Key, Joined> {
        join(name, other, window, format, left: false, right: false) { key, left, right in
            guard let key, let left, let right else {
                preconditionFailure("an inner join produced a result with one side missing")
            }
            return try combine(key, left, right)
        }
    }

    /// Left-joins another stream with a function that also receives the key.
    @inlinable public func leftJoin<Other, Joined>(
        _ name: String, _ other: Stream<Key, Other>, _ window: JoinWindow,
        as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Key?, Value, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        join(name, other, window, format, left: true, right: false) { key, left, right in
            guard let left else {
                preconditionFailure("a left join produced a result without a left-side record")
            }
            return try combine(key, left, right)
        }
    }

    /// Outer-joins another stream with a function that also receives the key.
    @inlinable public func outerJoin<Other, Joined>(
        _ name: String, _ other: Stream<Key, Other>, _ window: JoinWindow,
        as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Key?, Value?, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        join(name, other, window, format, left: true, right: true, combine)
    }
}

extension WindowedStream {
    /// Folds the values of each key in each window into a result, with a function that also
    /// receives the key. Tombstones are skipped.
    @inlinable public func aggregate<Result>(
        _ name: String, as format: Format<Result>, emit: Emission = .everyUpdate,
        initial: @escaping @Sendable @autoclosure () -> Result,
        _ add: @escaping @Sendable (Key, inout Result, Value) throws -> Void,
        merge: (@Sendable (Result, Result) throws -> Result)? = nil
    ) -> Table<Windowed<Key>, Result> {
        aggregate(
            name, format, emit,
            .folding(initial, merge: merge) { key, result, value in
                if let value { try add(key, &result, value) }
            })
    }
}

extension Table {
    /// Transforms each value with its key.
    @_disfavoredOverload @inlinable public func mapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Key, Value) throws -> NewValue
    ) -> Table<Key, NewValue> {
        then("mapValues", format ?? (value as? Format<NewValue>)) { try transform($0, $1) }
    }

    /// Joins another table with a function that also receives the key.
    @inlinable public func join<Other, Joined>(
        _ other: Table<Key, Other>, as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Key, Value, Other) throws -> Joined
    ) -> Table<Key, Joined> {
        join("join", other, format) { key, left, right in
            guard let left, let right else { return nil }
            return try combine(key, left, right)
        }
    }

    /// Left-joins another table with a function that also receives the key.
    @inlinable public func leftJoin<Other, Joined>(
        _ other: Table<Key, Other>, as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Key, Value, Other?) throws -> Joined
    ) -> Table<Key, Joined> {
        join("leftJoin", other, format) { key, left, right in
            try left.map { try combine(key, $0, right) }
        }
    }

    /// Outer-joins another table with a function that also receives the key.
    @inlinable public func outerJoin<Other, Joined>(
        _ other: Table<Key, Other>, as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Key, Value?, Other?) throws -> Joined
    ) -> Table<Key, Joined> {
        join("outerJoin", other, format) { key, left, right in
            left == nil && right == nil ? nil : try combine(key, left, right)
        }
    }
}
