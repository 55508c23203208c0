import HeapModule
import KafkaWire

extension Stream where Key: Hashable {
    /// Joins each record with a versioned table after a grace period, so that the join also sees
    /// table updates that arrive up to that much later than the record (KIP-923).
    ///
    /// Records are joined in timestamp order, once the stream's event time has advanced by `grace`.
    /// A record that is already older than that is joined immediately.
    ///
    /// - Parameter name: the name of the buffer, whose store is `<name>-Buffer`.
    @inlinable public func join<Other, Joined>(
        _ name: String, _ table: Table<Key, Other>, grace: Duration,
        as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Value, Other) throws -> Joined
    ) -> Stream<Key, Joined> {
        delayed(name, by: grace, history: table.history).join(table, as: format, combine)
    }

    /// Performs a join with a grace period that passes `nil` for a missing row.
    @inlinable public func leftJoin<Other, Joined>(
        _ name: String, _ table: Table<Key, Other>, grace: Duration,
        as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Value, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        delayed(name, by: grace, history: table.history).leftJoin(table, as: format, combine)
    }

    /// Adds the step that buffers records for a join with a table that retains `history` ms.
    @inlinable func delayed(_ name: String, by grace: Duration, history: Int64?) -> Stream {
        let stream = together
        let grace = grace.milliseconds
        let store = "\(name)-Buffer"
        let subject = "the join \(name) has a grace period of \(grace) ms"
        if grace < 0 {
            flow.report("\(subject), but it must not be negative")
        } else if let history, history < grace {
            flow.report(
                "\(subject), but its table's history is \(history) ms: shorten the grace period "
                    + "or lengthen the history")
        } else if history == nil {
            flow.report(
                "\(subject), but its table is not versioned: create the table with a history: "
                    + "of at least that length")
        }
        guard let values = stream.value else {
            flow.report("\(name) stores values that have no format: call values(as:) before it")
            return stream
        }
        flow.declare(store, StateTopic.tableConfigs)
        let input = stream.step
        let keys = stream.key
        let number = flow.add(.step("buffer", name: name), inputs: [input], states: [store]) {
            context, number in
            let state = context.state(store) {
                KeyValueStore<BufferKey<Key>, BufferedValue<Value>>(
                    .buffer(keys), .buffered(values))
            }
            let buffer = GraceBuffer(state, grace: grace, context.makeOutlet(of: number))
            context.outlet(of: input, Key.self, Value.self).add { try buffer.receive($0) }
            context.whenTimeMoves { try buffer.advance(to: $0) }
            context.atCommit { [unowned context] in
                if buffer.streamTime > .min { context.marks[store] = buffer.streamTime }
            }
            context.afterRestore { [unowned context] in
                try buffer.resume(at: context.restoredMark(store))
            }
        }
        return stream.emitted(by: number)
    }
}

/// The key of a buffered record. The sequence number separates records with equal keys and times.
@usableFromInline struct BufferKey<Key: Hashable & Sendable>: Hashable, Sendable {
    @usableFromInline let key: Key
    @usableFromInline let time: Int64
    @usableFromInline let sequence: Int32

    @inlinable init(_ key: Key, time: Int64, sequence: Int32) {
        self.key = key
        self.time = time
        self.sequence = sequence
    }
}

/// The value of a buffered record, with its origin.
@usableFromInline struct BufferedValue<Value: Sendable>: Sendable {
    @usableFromInline let value: Value
    @usableFromInline let timestamp: Int64
    @usableFromInline let origin: RecordOrigin

    @inlinable init(_ value: Value, _ timestamp: Int64, _ origin: RecordOrigin) {
        self.value = value
        self.timestamp = timestamp
        self.origin = origin
    }
}

extension Format {
    /// Kafka Streams' format for a buffer's keys: a zero byte, the timestamp (int64), the key and
    /// the sequence number (int32).
    @usableFromInline static func buffer<Key>(_ keys: Format<Key>) -> Format
    where Value == BufferKey<Key> {
        Format(
            encodingVersion: keys.encodingVersion,
            write: { key, bytes in
                bytes.append(0)
                bytes.append(bigEndian: key.time)
                try keys.write(key.key, &bytes)
                bytes.append(bigEndian: key.sequence)
            },
            read: { bytes in
                guard bytes.count >= 13, bytes[0] == 0 else {
                    throw FormatError("the data (\(bytes.count) bytes) is not a join buffer's key")
                }
                return BufferKey(
                    try keys.read(bytes.extracting(9..<bytes.count - 4)),
                    time: bytes.integer(at: 1), sequence: bytes.integer(at: bytes.count - 4))
            })
    }

    /// Kafka Streams' format for a buffer's values: the record context, two unused fields, the
    /// value, and an unused time (int64).
    @usableFromInline static func buffered<Row>(_ rows: Format<Row>) -> Format
    where Value == BufferedValue<Row> {
        Format(
            write: { buffered, bytes in
                buffered.origin.write(timestamp: buffered.timestamp, &bytes)
                for field in [nil, nil, try rows.bytes(buffered.value)] {
                    bytes.append(field: field)
                }
                bytes.append(bigEndian: Int64(0))
            },
            read: { bytes in
                var rest = bytes.copy(from: 0)[...]
                let (origin, timestamp) = try RecordOrigin.read(&rest)
                for _ in 0..<2 { _ = try rest.removeNullableField() }
                let value = try rows.value(try rest.removeLengthPrefixedField())
                return BufferedValue(value, timestamp, origin)
            })
    }
}

/// Delays records by a grace period, and emits them in timestamp order.
@usableFromInline final class GraceBuffer<Key: Hashable & Sendable, Value: Sendable> {
    @usableFromInline let state: KeyValueStore<BufferKey<Key>, BufferedValue<Value>>
    @usableFromInline let grace: Int64
    @usableFromInline let next: Outlet<Key, Value>
    @usableFromInline var waiting = Heap<Scheduled<BufferKey<Key>>>()
    @usableFromInline var sequence: Int32 = 0
    /// The largest timestamp that was buffered.
    @usableFromInline var streamTime = Int64.min

    @inlinable init(
        _ state: KeyValueStore<BufferKey<Key>, BufferedValue<Value>>, grace: Int64,
        _ next: Outlet<Key, Value>
    ) {
        self.state = state
        self.grace = grace
        self.next = next
    }

    @inlinable func receive(_ message: Message<Key, Value>) throws {
        let time = message.timestamp
        guard let key = message.key, let value = message.value,
            time >= streamTime.saturatingDifference(grace)
        else { return try next.send(message) }
        sequence = (sequence &+ 1) & .max
        let bufferKey = BufferKey(key, time: time, sequence: sequence)
        try wait(bufferKey)
        state.set(state.place(bufferKey), BufferedValue(value, time, next.context.origin), time)
        try advance(to: time)
    }

    @inlinable func wait(_ key: BufferKey<Key>) throws {
        waiting.insert(Scheduled(key, at: key.time, order: try state.keys.bytes(key)))
    }

    /// Emits the records whose grace period has passed at this event time.
    @inlinable func advance(to time: Int64) throws {
        streamTime = max(streamTime, time)
        while let first = waiting.min, first.time <= streamTime.saturatingDifference(grace) {
            waiting.removeMin()
            guard let row = state.row(first.item), let buffered = row.value else { continue }
            state.set(row, nil, first.time)
            try next.context.with(buffered.origin) {
                try next.send(first.item.key, buffered.value, first.time)
            }
        }
    }

    /// Reschedules the buffered records after a restart.
    @inlinable func resume(at time: Int64?) throws {
        streamTime = time ?? .min
        try state.forEach { row in
            sequence = max(sequence, row.key.sequence)
            streamTime = max(streamTime, row.key.time)
            try wait(row.key)
        }
    }
}
