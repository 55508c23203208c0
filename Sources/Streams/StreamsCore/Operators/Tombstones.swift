extension Stream {
    /// The operators whose functions are also called for tombstones, as in Kafka Streams.
    ///
    ///     orders.includingTombstones.filter { $0.value?.isOpen ?? true }
    ///
    /// Each returns an ordinary stream, so it applies to one operator only.
    @inlinable public var includingTombstones: StreamWithTombstones<Key, Value> {
        StreamWithTombstones(self)
    }
}

/// The operators of a stream for functions that handle tombstones. A tombstone is a record whose
/// value is `nil`, both as an argument and as a result.
public struct StreamWithTombstones<Key: Sendable, Value: Sendable> {
    @usableFromInline let stream: Stream<Key, Value>

    @inlinable init(_ stream: Stream<Key, Value>) { self.stream = stream }

    /// Keeps the records for which `isWanted` returns true.
    @inlinable public func filter(
        _ isWanted: @escaping @Sendable (Record<Key, Value?>) throws -> Bool
    ) -> Stream<Key, Value> {
        stream.values("filter", as: stream.value) { message, next in
            if try isWanted(next.context.nullableRecord(message)) { try next.send(message) }
        }
    }

    /// Splits the stream into the records for which `isFirst` returns true and the rest.
    @inlinable public func split(
        _ isFirst: @escaping @Sendable (Record<Key, Value?>) throws -> Bool
    ) -> (Stream<Key, Value>, Stream<Key, Value>) {
        stream.branches { message, context in try isFirst(context.nullableRecord(message)) }
    }

    /// Computes each new value from the record.
    @inlinable public func mapRecords<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Record<Key, Value?>) throws -> NewValue?
    ) -> Stream<Key, NewValue> {
        stream.values("mapValues", as: format) { message, next in
            let new = try transform(next.context.nullableRecord(message))
            try next.send(message.key, new, message.timestamp)
        }
    }

    /// Transforms each value.
    @inlinable public func mapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value?) throws -> NewValue?
    ) -> Stream<Key, NewValue> {
        mapRecords(as: format) { try transform($0.value) }
    }

    /// Transforms each value into zero or more values.
    @inlinable public func flatMapValues<NewValue>(
        as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value?) throws -> [NewValue?]
    ) -> Stream<Key, NewValue> {
        stream.values("flatMapValues", as: format) { message, next in
            for new in try transform(message.value) {
                try next.send(message.key, new, message.timestamp)
            }
        }
    }

    /// Assigns a new key to each record.
    ///
    /// - Parameter name: the name of the repartition topic, if a later step needs one.
    @inlinable public func rekey<NewKey>(
        _ name: String, as format: Format<NewKey>,
        _ newKey: @escaping @Sendable (Record<Key, Value?>) throws -> NewKey?
    ) -> Stream<NewKey, Value> {
        stream.rekeying("rekey", name, key: format, value: stream.value) { message, next in
            let key = try newKey(next.context.nullableRecord(message))
            try next.send(key, message.value, message.timestamp)
        }
    }

    /// Transforms each record into one with a new key and value.
    @inlinable public func map<NewKey, NewValue>(
        _ name: String, key: Format<NewKey>, value: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Record<Key, Value?>) throws -> (NewKey?, NewValue?)
    ) -> Stream<NewKey, NewValue> {
        stream.rekeying("map", name, key: key, value: value) { message, next in
            let (key, value) = try transform(next.context.nullableRecord(message))
            try next.send(key, value, message.timestamp)
        }
    }

    /// Transforms each record into zero or more records with new keys.
    @inlinable public func flatMap<NewKey, NewValue>(
        _ name: String, key: Format<NewKey>, value: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Record<Key, Value?>) throws -> [(NewKey?, NewValue?)]
    ) -> Stream<NewKey, NewValue> {
        stream.rekeying("flatMap", name, key: key, value: value) { message, next in
            for (key, value) in try transform(next.context.nullableRecord(message)) {
                try next.send(key, value, message.timestamp)
            }
        }
    }

    /// Calls `body` with each record and forwards the record unchanged.
    @inlinable public func peek(
        _ body: @escaping @Sendable (Record<Key, Value?>) throws -> Void
    ) -> Stream<Key, Value> {
        stream.values("peek", as: stream.value) { message, next in
            try body(next.context.nullableRecord(message))
            try next.send(message)
        }
    }

    /// Calls `body` with each record. This is a terminal step.
    @inlinable public func forEach(_ body: @escaping @Sendable (Record<Key, Value?>) throws -> Void)
    {
        _ = peek(body)
    }

    /// Writes each record to the topic that `topic` returns. That topic must exist.
    @inlinable public func to(
        value: Format<Value>? = nil,
        _ topic: @escaping @Sendable (Record<Key, Value?>) throws -> String
    ) {
        stream.route(value) { message, context in try topic(context.nullableRecord(message)) }
    }

    /// Adds a custom processing step, as `Stream.process` does.
    @inlinable public func process<NewKey, NewValue>(
        _ name: String, stores: any StateDeclaration..., key: Format<NewKey>? = nil,
        value: Format<NewValue>? = nil,
        _ begin:
            @escaping @Sendable (StepContext<NewKey, NewValue>) -> (Record<Key, Value?>) throws ->
            Void
    ) -> Stream<NewKey, NewValue> {
        stream.customStep(name, stores, key, value) { step in
            let body = begin(step)
            let context = step.context
            return { try body(context.nullableRecord($0)) }
        }
    }
}
