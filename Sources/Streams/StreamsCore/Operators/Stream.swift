import ClientCore
import KafkaRecords

/// Records, one after the other: each is an event of its own.
///
/// A record without a value, a deletion in the eyes of tables, passes steps that look at values as
/// it is. Functions may throw; what then becomes of the record is a setting of the application.
public struct Stream<Key: Sendable, Value: Sendable> {
    @usableFromInline let flow: Flow
    @usableFromInline let step: Int
    @usableFromInline let key: Format<Key>
    /// `nil` after a step that has made values of another type.
    @usableFromInline let value: Format<Value>?
    /// Records with equal keys may be in several partitions: the name of the topic that brings them
    /// together where a step needs that.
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

    /// A step that sends on whatever `body` makes of a message.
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

    /// The same for a step that keeps the key, and may keep the type of the value.
    @inlinable func values<NewValue>(
        _ what: String, as format: Format<NewValue>?,
        _ body: @escaping @Sendable (Message<Key, Value>, Outlet<Key, NewValue>) throws -> Void
    ) -> Stream<Key, NewValue> {
        then(what, key: key, value: format ?? (value as? Format<NewValue>), body)
    }

    // MARK: One record at a time

    /// Keeps the records that `isWanted` is true for.
    @inlinable public func filter(
        _ isWanted: @escaping @Sendable (Record<Key, Value>) throws -> Bool
    ) -> Stream {
        values("filter", as: value) { message, next in
            if let record = message.record, try !isWanted(record) { return }
            try next.send(message)
        }
    }

    /// Makes another value of each.
    ///
    /// - Parameter format: of the new values, which states and repartition topics need where they
    ///   are of another type.
    @inlinable public func mapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value) throws -> NewValue
    ) -> Stream<Key, NewValue> {
        values("mapValues", as: format) { message, next in
            try next.send(message.key, try message.value.map(transform), message.timestamp)
        }
    }

    /// Makes any number of values of each.
    @inlinable public func flatMapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value) throws -> [NewValue]
    ) -> Stream<Key, NewValue> {
        values("flatMapValues", as: format) { message, next in
            guard let value = message.value else { return next.skip(.noValue) }
            for new in try transform(value) { try next.send(message.key, new, message.timestamp) }
        }
    }

    /// Calls `body` with each record, and sends it on.
    @inlinable public func peek(_ body: @escaping @Sendable (Record<Key, Value>) throws -> Void)
        -> Stream
    {
        values("peek", as: value) { message, next in
            if let record = message.record { try body(record) }
            try next.send(message)
        }
    }

    /// Says how values are written, where a step has changed their type.
    @inlinable public func values(as format: Format<Value>) -> Stream {
        Stream(
            flow: flow, step: step, key: key, value: format, repartition: repartition,
            processor: processor)
    }

    // MARK: Other keys

    /// Gives each record another key.
    ///
    /// - Parameter name: of the topic that brings equal keys together, should a later step need
    ///   that.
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

    /// Makes any number of records of each, with keys of their own.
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

    // MARK: Several streams

    /// The records of both, in the order of their times as far as they are known.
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

    /// Those that `isFirst` is true for, and the others.
    @inlinable public func split(
        _ isFirst: @escaping @Sendable (Record<Key, Value>) throws -> Bool
    ) -> (Stream, Stream) {
        (filter(isFirst), filter { try !isFirst($0) })
    }

    // MARK: Where it goes

    /// Writes the records to a topic.
    @inlinable public func to(_ topic: Topic<Key, Value>) {
        send(to: topic.name, topic.key, topic.value) { _ in topic.name }
    }

    /// Writes each record to the topic that `topic` names, which has to exist.
    @inlinable public func to(
        value: Format<Value>? = nil, _ topic: @escaping @Sendable (Record<Key, Value>) -> String
    ) {
        guard let value = value ?? self.value else {
            return flow.report("values without a format go to a topic: name one")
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

    /// Calls `body` with each record; nothing comes after it.
    @inlinable public func forEach(_ body: @escaping @Sendable (Record<Key, Value>) throws -> Void)
    {
        _ = peek(body)
    }
}
