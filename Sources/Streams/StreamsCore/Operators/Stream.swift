import ClientCore
import KafkaRecords

/// A sequence of records, each an independent event.
///
/// A function that takes a value is not called for a record without one (a tombstone). Each
/// operator documents what happens to tombstones; `includingTombstones` passes them to functions.
/// Functions may throw; the application's `faults` setting then decides what happens to the record.
public struct Stream<Key: Sendable, Value: Sendable> {
    @usableFromInline let flow: Flow
    @usableFromInline let step: Int
    @usableFromInline let key: Format<Key>
    /// The format that serializes the values; `nil` if a step changed their type without providing
    /// one.
    @usableFromInline let value: Format<Value>?
    /// Set if equal keys may be in different partitions: the name of the repartition topic to use
    /// if a later step needs one.
    @usableFromInline var repartition: String?
    /// The name of an upstream `process` step, which may have changed keys, if no repartition has
    /// followed it.
    @usableFromInline var processor: String?

    @inlinable init(
        flow: Flow, step: Int, key: Format<Key>, value: Format<Value>?, repartition: String? = nil,
        processor: String? = nil
    ) {
        self.flow = flow
        self.step = step
        self.key = key
        self.value = value
        self.repartition = repartition
        self.processor = processor
    }

    /// Adds a step that passes each message to `body`, which emits the results.
    @inlinable func then<NewKey, NewValue>(
        _ what: String, name: String? = nil, key: Format<NewKey>, value: Format<NewValue>?,
        _ body:
            @escaping @Sendable (Message<Key, Value>, Outlet<NewKey, NewValue>) throws -> Void
    ) -> Stream<NewKey, NewValue> {
        let inputs = (step, Key.self, Value.self)
        let number = flow.add(.step(what, name: name), inputs: [step]) { context, number in
            let next: Outlet<NewKey, NewValue> = context.makeOutlet(of: number)
            context.outlet(of: inputs.0, inputs.1, inputs.2).add { try body($0, next) }
        }
        return Stream<NewKey, NewValue>(
            flow: flow, step: number, key: key, value: value, repartition: repartition,
            processor: processor)
    }

    /// Adds a step that preserves the key, and keeps the value format if the type is unchanged.
    @inlinable func values<NewValue>(
        _ what: String, as format: Format<NewValue>?,
        _ body: @escaping @Sendable (Message<Key, Value>, Outlet<Key, NewValue>) throws -> Void
    ) -> Stream<Key, NewValue> {
        then(what, key: key, value: format ?? (value as? Format<NewValue>), body)
    }

    // MARK: Per-record operations

    /// Keeps the records for which `isWanted` returns true, and all tombstones.
    @_disfavoredOverload @inlinable public func filter(
        _ isWanted: @escaping @Sendable (Record<Key, Value>) throws -> Bool
    ) -> Stream {
        values("filter", as: value) { message, next in
            if let record = next.context.record(message), try !isWanted(record) { return }
            try next.send(message)
        }
    }

    /// Keeps the records and tombstones for which `isWanted` returns true without reading the
    /// value.
    @inlinable public func filter(
        _ isWanted: @escaping @Sendable (RecordEnvelope<Key>) throws -> Bool
    ) -> Stream {
        includingTombstones.filter { try isWanted(RecordEnvelope($0)) }
    }

    /// Transforms each value. Tombstones pass unchanged.
    ///
    /// - Parameter format: the format of the new values. Stores and repartition topics need it if
    ///   the type changes.
    @inlinable public func mapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value) throws -> NewValue
    ) -> Stream<Key, NewValue> {
        values("mapValues", as: format) { message, next in
            try next.send(message.key, try message.value.map(transform), message.timestamp)
        }
    }

    /// Computes each new value from the whole record, including its key, headers and position.
    /// Tombstones pass unchanged.
    @inlinable public func mapRecords<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Record<Key, Value>) throws -> NewValue
    ) -> Stream<Key, NewValue> {
        values("mapValues", as: format) { message, next in
            let new = try next.context.record(message).map(transform)
            try next.send(message.key, new, message.timestamp)
        }
    }

    /// Transforms each value, and drops the records for which `transform` returns `nil`. Tombstones
    /// pass unchanged.
    @inlinable public func compactMapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value) throws -> NewValue?
    ) -> Stream<Key, NewValue> {
        compactMapValues(as: format) { (_: Key?, value: Value) in try transform(value) }
    }

    /// Transforms each value into zero or more values. Tombstones are skipped.
    @inlinable public func flatMapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value) throws -> [NewValue]
    ) -> Stream<Key, NewValue> {
        values("flatMapValues", as: format) { message, next in
            guard let value = message.value else { return next.skip(.noValue) }
            for new in try transform(value) { try next.send(message.key, new, message.timestamp) }
        }
    }

    /// Changes the headers of each record and tombstone.
    @inlinable public func updateHeaders(
        _ update: @escaping @Sendable (inout [RecordHeader], Record<Key, Value?>) throws -> Void
    ) -> Stream {
        values("updateHeaders", as: value) { message, next in
            let record = next.context.nullableRecord(message)
            var headers = record.headers
            try update(&headers, record)
            try next.context.with(headers: headers) { try next.send(message) }
        }
    }

    /// Calls `body` with each record that has a value, and forwards all records unchanged.
    @inlinable public func peek(_ body: @escaping @Sendable (Record<Key, Value>) throws -> Void)
        -> Stream
    {
        values("peek", as: value) { message, next in
            if let record = next.context.record(message) { try body(record) }
            try next.send(message)
        }
    }

    /// Calls `body` with each record that has a value. This is a terminal step.
    @inlinable public func forEach(_ body: @escaping @Sendable (Record<Key, Value>) throws -> Void)
    {
        _ = peek(body)
    }

    /// Sets the value format after a step has changed the value type.
    @inlinable public func values(as format: Format<Value>) -> Stream {
        Stream(
            flow: flow, step: step, key: key, value: format, repartition: repartition,
            processor: processor)
    }

    // MARK: Rekeying

    /// Adds a step that may change keys.
    @inlinable func rekeying<NewKey, NewValue>(
        _ what: String, _ name: String, key: Format<NewKey>, value format: Format<NewValue>?,
        _ body:
            @escaping @Sendable (Message<Key, Value>, Outlet<NewKey, NewValue>) throws -> Void
    ) -> Stream<NewKey, NewValue> {
        var stream = then(
            what, name: name, key: key, value: format ?? (value as? Format<NewValue>), body)
        stream.repartition = name
        return stream
    }

    /// Assigns a new key to each record. Tombstones are skipped.
    ///
    /// - Parameter name: the name of the repartition topic, if a later step needs one.
    @_disfavoredOverload @inlinable public func rekey<NewKey>(
        _ name: String, as format: Format<NewKey>,
        _ newKey: @escaping @Sendable (Record<Key, Value>) throws -> NewKey?
    ) -> Stream<NewKey, Value> {
        rekeying("rekey", name, key: format, value: value) { message, next in
            guard let record = next.context.record(message) else { return next.skip(.noValue) }
            try next.send(try newKey(record), message.value, message.timestamp)
        }
    }

    /// Assigns a new key to each record and tombstone, without reading the value.
    @inlinable public func rekey<NewKey>(
        _ name: String, as format: Format<NewKey>,
        _ newKey: @escaping @Sendable (RecordEnvelope<Key>) throws -> NewKey?
    ) -> Stream<NewKey, Value> {
        includingTombstones.rekey(name, as: format) { try newKey(RecordEnvelope($0)) }
    }

    /// Transforms each record into one with a new key and value. Tombstones are skipped.
    ///
    /// - Parameter name: as for `rekey`.
    @inlinable public func map<NewKey, NewValue>(
        _ name: String, key: Format<NewKey>, value: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Record<Key, Value>) throws -> (NewKey?, NewValue)
    ) -> Stream<NewKey, NewValue> {
        rekeying("map", name, key: key, value: value) { message, next in
            guard let record = next.context.record(message) else { return next.skip(.noValue) }
            let (key, value) = try transform(record)
            try next.send(key, value, message.timestamp)
        }
    }

    /// Transforms each record into zero or more records with new keys. Tombstones are skipped.
    ///
    /// - Parameter name: as for `rekey`.
    @inlinable public func flatMap<NewKey, NewValue>(
        _ name: String, key: Format<NewKey>, value: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Record<Key, Value>) throws -> [(NewKey, NewValue)]
    ) -> Stream<NewKey, NewValue> {
        rekeying("flatMap", name, key: key, value: value) { message, next in
            guard let record = next.context.record(message) else { return next.skip(.noValue) }
            for (key, value) in try transform(record) {
                try next.send(key, value, message.timestamp)
            }
        }
    }

    // MARK: Multiple streams

    /// Merges two streams, in timestamp order among the records that are available.
    @inlinable public func merge(_ other: Stream) -> Stream {
        let inputs = [step, other.step]
        let number = flow.add(.step("merge", name: nil), inputs: inputs) { context, number in
            let next: Outlet<Key, Value> = context.makeOutlet(of: number)
            for input in inputs {
                context.outlet(of: input, Key.self, Value.self).add { try next.send($0) }
            }
        }
        return Stream(
            flow: flow, step: number, key: key, value: value ?? other.value,
            repartition: repartition ?? other.repartition, processor: processor ?? other.processor)
    }

    /// Splits the stream into the records for which `isFirst` returns true and the rest. Tombstones
    /// go to both.
    @_disfavoredOverload @inlinable public func split(
        _ isFirst: @escaping @Sendable (Record<Key, Value>) throws -> Bool
    ) -> (Stream, Stream) {
        branches { message, context in try context.record(message).map(isFirst) }
    }

    /// Splits the records and tombstones into those for which `isFirst` returns true without
    /// reading the value, and the rest.
    @inlinable public func split(
        _ isFirst: @escaping @Sendable (RecordEnvelope<Key>) throws -> Bool
    ) -> (Stream, Stream) {
        includingTombstones.split { try isFirst(RecordEnvelope($0)) }
    }

    /// Adds two branches. `isFirst` is called once for each message, and returns `nil` for both.
    @inlinable func branches(
        _ isFirst: @escaping @Sendable (Message<Key, Value>, TaskContext) throws -> Bool?
    ) -> (Stream, Stream) {
        let input = step
        let first = sideBranch("filter")
        let number = flow.add(.step("filter", name: nil), inputs: [input]) {
            [first = first.step] context, number in
            let one = context.outlet(of: first, Key.self, Value.self)
            let two: Outlet<Key, Value> = context.makeOutlet(of: number)
            context.outlet(of: input, Key.self, Value.self).add { message in
                let choice = try isFirst(message, context)
                if choice != false { try one.send(message) }
                if choice != true { try two.send(message) }
            }
        }
        return (first, emitted(by: number))
    }

    /// Adds a branch that receives no records by itself: a later step sends to its outlet.
    @inlinable func sideBranch(_ what: String) -> Stream {
        emitted(
            by: flow.add(.step(what, name: nil), inputs: [step]) { context, number in
                let _: Outlet<Key, Value> = context.makeOutlet(of: number)
            })
    }

    /// Returns the stream of a step that emits some of this stream's records.
    @inlinable func emitted(by step: Int) -> Stream {
        Stream(
            flow: flow, step: step, key: key, value: value, repartition: repartition,
            processor: processor)
    }
}
