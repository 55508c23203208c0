import HeapModule
import KafkaWire

extension Table {
    /// Emits the latest change of each key once event time has advanced by `delay` since its first
    /// buffered change. This limits the update rate of frequently changing keys. Joins with the
    /// result see only the values that it has emitted.
    ///
    /// - Parameter name: the name of the store that buffers the changes.
    @inlinable public func settled(_ name: String, after delay: Duration) -> Table {
        guard let value else {
            flow.report(
                "\(name) stores values that have no format: call mapValues(as:) before it")
            return self
        }
        if history != nil {
            flow.report(
                "\(name) cannot suppress updates of a versioned table: remove the table's "
                    + "history, or call settled on an unversioned table")
        }
        let input = step
        let keys = key
        let delay = delay.milliseconds
        let parent = lookup
        let state: @Sendable (TaskContext) -> KeyValueStore<Key, HeldChange<Value>> = { context in
            context.state(name) { KeyValueStore(keys, Format.held(value)) }
        }
        flow.declare(name, StateTopic.tableConfigs)
        let number = flow.add(.step("settle", name: name), inputs: [input], states: [name]) {
            context, number in
            let step = SettledChanges(state(context), delay: delay, context.makeOutlet(of: number))
            context.outlet(of: input, Key.self, Change<Value>.self).add { try step.receive($0) }
            context.states[name]?.takesOverSuppression = true
            context.whenTimeMoves { try step.send(before: $0) }
            context.atCommit { [unowned context] in
                if step.streamTime > .min { context.marks[name] = step.streamTime }
            }
            context.afterRestore { [unowned context] in
                try step.resume(at: context.restoredMark(name))
            }
        }
        return Table(flow: flow, step: number, key: key, value: value, states: states + [name]) {
            context in
            let buffer = state(context)
            let parent = parent(context)
            return { key, _ in
                guard let held = buffer.row(key)?.value else { return try parent(key, nil) }
                // As in Kafka Streams, the timestamp of the last emitted value is not kept.
                return held.change.old.map { TableRow(value: $0, timestamp: -1) }
            }
        }
    }
}

/// A buffered change, and the time at which its key was first buffered.
@usableFromInline struct HeldChange<Value: Sendable>: Sendable {
    @usableFromInline var change: Change<Value>
    @usableFromInline let since: Int64
    /// The origin of the latest change.
    @usableFromInline var origin: RecordOrigin

    @inlinable init(change: Change<Value>, since: Int64, origin: RecordOrigin) {
        self.origin = origin
        self.change = change
        self.since = since
    }
}

extension Format {
    /// The format of a suppressed update: the byte 0x80, its origin with the time at which it was
    /// first buffered, then the table change, which is empty if it has neither an old nor a new
    /// value. Version 0.1.0 wrote only the time (int64) before the change.
    @inlinable static func held<Row>(_ row: Format<Row>) -> Format
    where Value == HeldChange<Row> {
        let changes = Format<Change<Row>>.change(row)
        return Format(
            write: { held, bytes in
                bytes.append(0x80)
                held.origin.write(timestamp: held.since, &bytes)
                try changes.write(held.change, &bytes)
            },
            read: { bytes in
                guard bytes.count >= 8 else {
                    throw FormatError("a suppressed update is too short to contain its timestamp")
                }
                var origin: RecordOrigin = RecordOrigin()
                var since: Int64 = bytes.integer(at: 0)
                var start = 8
                if bytes[0] == 0x80 {
                    var rest = bytes.copy(from: 1)[...]
                    (origin, since) = try RecordOrigin.read(&rest)
                    start = bytes.count - rest.count
                }
                let change =
                    bytes.count == start
                    ? Change(new: nil, old: nil) : try changes.read(bytes.extracting(start...))
                return HeldChange(change: change, since: since, origin: origin)
            })
    }
}

/// Buffers the latest change of each key until its delay has elapsed.
@usableFromInline final class SettledChanges<Key: Hashable, Value: Sendable> {
    @usableFromInline let state: KeyValueStore<Key, HeldChange<Value>>
    @usableFromInline let delay: Int64
    @usableFromInline let next: Outlet<Key, Change<Value>>
    @usableFromInline var waiting = Heap<Scheduled<Key>>()
    @usableFromInline var streamTime = Int64.min

    @inlinable init(
        _ state: KeyValueStore<Key, HeldChange<Value>>, delay: Int64,
        _ next: Outlet<Key, Change<Value>>
    ) {
        self.state = state
        self.delay = delay
        self.next = next
    }

    @inlinable func receive(_ message: Message<Key, Change<Value>>) throws {
        guard let key = message.key, let change = message.value else { return }
        let row = state.place(key)
        let origin = next.context.origin
        if var held = row.value {
            held.change.new = change.new
            held.origin = origin
            state.set(row, held, message.timestamp)
        } else {
            try wait(key, since: message.timestamp)
            let held = HeldChange(change: change, since: message.timestamp, origin: origin)
            state.set(row, held, message.timestamp)
        }
        try send(before: message.timestamp)
    }

    @inlinable func wait(_ key: Key, since: Int64) throws {
        waiting.insert(Scheduled(key, at: since, order: try state.keys.bytes(key)))
    }

    /// Emits the changes whose delay has elapsed at this event time.
    @inlinable func send(before time: Int64) throws {
        streamTime = max(streamTime, time)
        while let first = waiting.min, first.time.saturatingSum(delay) <= streamTime {
            waiting.removeMin()
            guard let row = state.row(first.item), let held = row.value else { continue }
            state.set(row, nil, row.timestamp)
            try next.context.with(held.origin) {
                try next.send(first.item, held.change, row.timestamp)
            }
        }
    }

    /// Reschedules the buffered changes after a restart.
    @inlinable func resume(at time: Int64?) throws {
        streamTime = time ?? .min
        try state.forEach { row in if let held = row.value { try wait(row.key, since: held.since) }
        }
    }
}
