import HeapModule
import KafkaWire

extension Table {
    /// Emits the latest change of each key once event time has advanced by `delay` since its first
    /// buffered change. This limits the update rate of frequently changing keys.
    ///
    /// - Parameter name: the name of the store that buffers the changes.
    @inlinable public func settled(_ name: String, after delay: Duration) -> Table {
        guard let value else {
            flow.report(
                "\(name) stores values that have no format: call mapValues(as:) before it")
            return self
        }
        if isVersioned {
            flow.report(
                "\(name) cannot suppress updates of a versioned table: remove the table's "
                    + "history, or call settled on an unversioned table")
        }
        let (input, keys, delay) = (step, key, delay.milliseconds)
        flow.declare(name, StateTopic.tableConfigs)
        let number = flow.add(.step("settle", name: name), inputs: [input], states: [name]) {
            context, number in
            let state = context.state(name) { KeyValueStore(keys, Format.held(value)) }
            let step = SettledChanges(state, delay: delay, context.makeOutlet(of: number))
            context.outlet(of: input, Key.self, Change<Value>.self).add { try step.receive($0) }
            context.whenTimeMoves { try step.send(before: $0) }
            context.afterRestore { step.resume() }
        }
        return Table(
            flow: flow, step: number, key: key, value: value, states: states, lookup: lookup)
    }
}

/// A buffered change, and the time at which its key was first buffered.
@usableFromInline struct HeldChange<Value: Sendable>: Sendable {
    @usableFromInline var change: Change<Value>
    @usableFromInline let since: Int64

    @inlinable init(change: Change<Value>, since: Int64) {
        self.change = change
        self.since = since
    }
}

extension Format {
    /// The format of a suppressed update: the time at which it was first buffered (int64), then the
    /// table change, which is empty if it has neither an old nor a new value.
    @inlinable static func held<Row>(_ row: Format<Row>) -> Format
    where Value == HeldChange<Row> {
        let changes = Format<Change<Row>>.change(row)
        return Format(
            write: { held, bytes in
                bytes += held.since.bigEndianBytes
                try changes.write(held.change, &bytes)
            },
            read: { bytes in
                guard bytes.count >= 8 else {
                    throw FormatError("a suppressed update is too short to contain its timestamp")
                }
                let change =
                    bytes.count == 8
                    ? Change(new: nil, old: nil) : try changes.read(bytes.extracting(8...))
                return HeldChange(change: change, since: bytes.integer(at: 0))
            })
    }
}

/// Buffers the latest change of each key until its delay has elapsed.
@usableFromInline final class SettledChanges<Key: Hashable, Value: Sendable> {
    @usableFromInline struct Waiting: Comparable {
        @usableFromInline let since: Int64
        @usableFromInline let number: Int
        @usableFromInline let key: Key

        @inlinable init(since: Int64, number: Int, key: Key) {
            self.since = since
            self.number = number
            self.key = key
        }
        @inlinable static func == (a: Waiting, b: Waiting) -> Bool { a.number == b.number }
        @inlinable static func < (a: Waiting, b: Waiting) -> Bool {
            (a.since, a.number) < (b.since, b.number)
        }
    }

    @usableFromInline let state: KeyValueStore<Key, HeldChange<Value>>
    @usableFromInline let delay: Int64
    @usableFromInline let next: Outlet<Key, Change<Value>>
    @usableFromInline var waiting = Heap<Waiting>()
    @usableFromInline var count = 0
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
        if var held = row.value {
            held.change.new = change.new
            state.set(row, held, message.timestamp)
        } else {
            state.set(
                row, HeldChange(change: change, since: message.timestamp), message.timestamp)
            wait(key, since: message.timestamp)
        }
        try send(before: message.timestamp)
    }

    @inlinable func wait(_ key: Key, since: Int64) {
        waiting.insert(Waiting(since: since, number: count, key: key))
        count += 1
    }

    /// Emits the changes whose delay has elapsed at this event time.
    @inlinable func send(before time: Int64) throws {
        streamTime = max(streamTime, time)
        while let first = waiting.min, first.since.saturatingSum(delay) <= streamTime {
            waiting.removeMin()
            guard let row = state.row(first.key), let held = row.value else { continue }
            state.set(row, nil, row.timestamp)
            try next.send(first.key, held.change, row.timestamp)
        }
    }

    /// Reschedules the buffered changes after a restart.
    @inlinable func resume() {
        state.forEach { row in if let held = row.value { wait(row.key, since: held.since) } }
    }
}
