import KafkaWire

/// Records grouped by their key and their event time.
public struct WindowedStream<Key: Hashable & Sendable, Value: Sendable> {
    @usableFromInline let stream: Stream<Key, Value>
    @usableFromInline let windows: Windows
    /// Builds the steps that handle late records.
    @usableFromInline var late: ((Stream<Key, Value>) -> Void)?

    @inlinable init(stream: Stream<Key, Value>, windows: Windows) {
        self.stream = stream
        self.windows = windows
    }

    /// Sets a side output for the records that arrive after all their windows have closed.
    ///
    ///     clicks.windows(.tumbling(.seconds(60))).late { $0.to(lateClicks) }.count("minutes")
    ///
    /// - Parameter build: called with the stream of late records when an aggregation follows.
    @inlinable public func late(_ build: @escaping (Stream<Key, Value>) -> Void) -> WindowedStream {
        var windowed = self
        windowed.late = build
        return windowed
    }

    /// Counts the records of each key in each window. Except in sliding windows, tombstones count.
    ///
    /// - Parameter name: the name of the state store.
    @inlinable public func count(
        _ name: String, emit: Emission = .everyUpdate
    ) -> Table<Windowed<Key>, Int64> {
        guard stream.lacksRepartitionFormat, late == nil else {
            return aggregate(name, .int64, emit, .count)
        }
        return WindowedStream<Key, [UInt8]>(stream: stream.withoutValues, windows: windows)
            .count(name, emit: emit)
    }

    /// Combines the values of each key in each window into one. Tombstones are skipped.
    @inlinable public func reduce(
        _ name: String, emit: Emission = .everyUpdate,
        _ combine: @escaping @Sendable (Value, Value) throws -> Value
    ) -> Table<Windowed<Key>, Value> {
        aggregate(name, stream.value, emit, .reducing(combine))
    }

    /// Folds the values of each key in each window into a result. Tombstones are skipped.
    ///
    /// - Parameter merge: combines the results of two sessions that a record has connected. It is
    ///   first called with the initial value.
    @inlinable public func aggregate<Result>(
        _ name: String, as format: Format<Result>, emit: Emission = .everyUpdate,
        initial: @escaping @Sendable @autoclosure () -> Result,
        _ add: @escaping @Sendable (inout Result, Value) throws -> Void,
        merge: (@Sendable (Result, Result) throws -> Result)? = nil
    ) -> Table<Windowed<Key>, Result> {
        aggregate(name, format, emit, .adding(initial, add, merge: merge))
    }

    /// Folds the values and tombstones of each key in each window into a result. As in Kafka
    /// Streams, sliding windows skip tombstones.
    @inlinable public func aggregateIncludingTombstones<Result>(
        _ name: String, as format: Format<Result>, emit: Emission = .everyUpdate,
        initial: @escaping @Sendable @autoclosure () -> Result,
        _ add: @escaping @Sendable (Key, inout Result, Value?) throws -> Void,
        merge: (@Sendable (Result, Result) throws -> Result)? = nil
    ) -> Table<Windowed<Key>, Result> {
        var aggregation = Aggregation<Key, Value, Result>.folding(initial, merge: merge, add)
        aggregation.takesDeletions = true
        return aggregate(name, format, emit, aggregation)
    }

    @inlinable var keys: Format<Windowed<Key>> {
        switch windows.kind {
        case .hopping(let size, _): .windowed(stream.key, size: .milliseconds(size))
        case .sliding(let difference): .windowed(stream.key, size: .milliseconds(difference))
        case .sessions: .session(stream.key)
        }
    }

    @inlinable func aggregate<Result>(
        _ name: String, _ format: Format<Result>?, _ emit: Emission,
        _ aggregation: Aggregation<Key, Value, Result>
    ) -> Table<Windowed<Key>, Result> {
        let stream = stream.together
        let flow = stream.flow
        guard let format else {
            flow.report("\(name) stores values that have no format: call values(as:) before it")
            return .missing(flow, step: stream.step, key: keys)
        }
        if case .sessions = windows.kind, aggregation.merge == nil {
            flow.report("\(name) uses session windows, which can merge: pass a merge: function")
        }
        let input = stream.step
        let key = stream.key
        let windows = windows
        let suffix: WindowKeySuffix =
            if case .sessions = windows.kind { .session } else { .window }
        let lateRecords = late.map { _ in stream.sideBranch("late records") }
        let lateStep = lateRecords?.step
        let state: @Sendable (TaskContext) -> TimeOrderedStore<Key, Result> = { context in
            context.state(name) {
                // A sliding window that starts just after a record may need the window before it.
                TimeOrderedStore(key, format, suffix, retention: windows.retention.saturatingSum(1))
                {
                    windows.window(of: $0.time, $0.rank)
                }
            }
        }
        flow.declare(name, StateTopic.windowConfigs(retention: windows.retention))
        let step = flow.add(
            .step("aggregate in windows", name: name), inputs: [input], states: [name]
        ) { context, number in
            let results = WindowResults(
                name, windows, state(context), context.makeOutlet(of: number),
                onClose: emit == .onClose,
                context)
            let outlet = context.outlet(of: input, Key.self, Value.self)
            let late = lateStep.map { context.outlet(of: $0, Key.self, Value.self) }
            switch windows.kind {
            case .hopping(let size, let advance):
                let step = HoppingAggregate(aggregation, results, size: size, advance: advance)
                outlet.add { try step.receive($0, late: late) }
            case .sliding(let difference):
                let step = SlidingAggregate(aggregation, results, difference: difference)
                outlet.add { try step.receive($0, late: late) }
            case .sessions(let gap):
                let step = SessionAggregate(aggregation, results, gap: gap)
                outlet.add { try step.receive($0, late: late) }
            }
        }
        if let lateRecords { late?(lateRecords) }
        let table = Table(flow: flow, step: step, key: keys, value: format, states: [name]) {
            let state = state($0)
            return { key, _ in state.row(key.key, windows.moment(of: key.window)) }
        }
        return emit == .onCommit ? table.latestOnCommit() : table
    }
}

extension TimeOrderedStore {
    @inlinable func row(_ key: Key, _ moment: TimeAndRank) -> TableRow<Value>? {
        guard let series = existing(key), let index = series.index(of: moment) else { return nil }
        let entry = series.entries[index]
        return TableRow(value: entry.value, timestamp: entry.timestamp)
    }
}
