import ClientCore
import KafkaRecords

/// A sequence of records, each an independent event.
///
/// A record without a value (a tombstone) passes unchanged through steps that inspect values.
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

    /// Keeps the records for which `isWanted` returns true.
    @inlinable public func filter(
        _ isWanted: @escaping @Sendable (Record<Key, Value>) throws -> Bool
    ) -> Stream {
        values("filter", as: value) { message, next in
            if let record = message.record, try !isWanted(record) { return }
            try next.send(message)
        }
    }

    /// Transforms each value.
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

    /// Transforms each value into zero or more values.
    @inlinable public func flatMapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value) throws -> [NewValue]
    ) -> Stream<Key, NewValue> {
        values("flatMapValues", as: format) { message, next in
            guard let value = message.value else { return next.skip(.noValue) }
            for new in try transform(value) { try next.send(message.key, new, message.timestamp) }
        }
    }

    /// Calls `body` with each record and forwards the record unchanged.
    @inlinable public func peek(_ body: @escaping @Sendable (Record<Key, Value>) throws -> Void)
        -> Stream
    {
        values("peek", as: value) { message, next in
            if let record = message.record { try body(record) }
            try next.send(message)
        }
    }

    /// Sets the value format after a step has changed the value type.
    @inlinable public func values(as format: Format<Value>) -> Stream {
        Stream(
            flow: flow, step: step, key: key, value: format, repartition: repartition,
            processor: processor)
    }

    // MARK: Rekeying

    /// Assigns a new key to each record.
    ///
    /// - Parameter name: the name of the repartition topic, if a later step needs one.
    @inlinable public func rekey<NewKey>(
        _ name: String, as format: Format<NewKey>,
        _ newKey: @escaping @Sendable (Record<Key, Value>) throws -> NewKey?
    ) -> Stream<NewKey, Value> {
        var stream = then("rekey", name: name, key: format, value: value) { message, next in
            guard let record = message.record else { return next.skip(.noValue) }
            try next.send(try newKey(record), message.value, message.timestamp)
        }
        stream.repartition = name
        return stream
    }

    /// Transforms each record into zero or more records with new keys.
    ///
    /// - Parameter name: as for `rekey`.
    @inlinable public func flatMap<NewKey, NewValue>(
        _ name: String, key: Format<NewKey>, value: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Record<Key, Value>) throws -> [(NewKey, NewValue)]
    ) -> Stream<NewKey, NewValue> {
        var stream = then(
            "flatMap", name: name, key: key, value: value ?? (self.value as? Format<NewValue>)
        ) { message, next in
            guard let record = message.record else { return next.skip(.noValue) }
            for (key, value) in try transform(record) {
                try next.send(key, value, message.timestamp)
            }
        }
        stream.repartition = name
        return stream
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

    /// Splits the stream into the records for which `isFirst` returns true and the rest.
    @inlinable public func split(
        _ isFirst: @escaping @Sendable (Record<Key, Value>) throws -> Bool
    ) -> (Stream, Stream) {
        (filter(isFirst), filter { try !isFirst($0) })
    }

    // MARK: Sinks

    /// Writes the records to a topic.
    @inlinable public func to(_ topic: Topic<Key, Value>) {
        send(to: topic.name, topic.key, topic.value) { _ in topic.name }
    }

    /// Writes each record to the topic that `topic` returns. That topic must exist.
    @inlinable public func to(
        value: Format<Value>? = nil, _ topic: @escaping @Sendable (Record<Key, Value>) -> String
    ) {
        guard let value = value ?? self.value else {
            return flow.report(
                "cannot write values that have no format to a topic: pass one as value:")
        }
        send(to: nil, key, value) { message in message.record.map(topic) }
    }

    @inlinable func send(
        to name: String?, _ key: Format<Key>, _ value: Format<Value>,
        partition: (@Sendable (Message<Key, Value>) -> Int32?)? = nil,
        _ topic: @escaping @Sendable (Message<Key, Value>) -> String?
    ) {
        let input = step
        flow.add(.sink(topic: name), inputs: [step]) { context, _ in
            context.outlet(of: input, Key.self, Value.self).add { message in
                guard let topic = name ?? topic(message) else { return }
                try context.send(
                    resultTo: topic, partition?(message), key: try key.bytes(of: message.key),
                    value: try value.bytes(of: message.value), message.timestamp)
            }
        }
    }

    /// Calls `body` with each record. This is a terminal step.
    @inlinable public func forEach(_ body: @escaping @Sendable (Record<Key, Value>) throws -> Void)
    {
        _ = peek(body)
    }
}
