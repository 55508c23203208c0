import HeapModule
import KafkaWire

/// Stores windowed results and emits them either immediately or when their windows close.
@usableFromInline final class WindowResults<Key: Hashable & Sendable, Result> {
    @usableFromInline typealias State = TimeOrderedStore<Key, Result>

    /// A window whose result has not been emitted yet.
    @usableFromInline struct Open: Comparable {
        @usableFromInline let window: Window
        @usableFromInline let key: Key

        @inlinable init(window: Window, key: Key) {
            self.window = window
            self.key = key
        }
        @inlinable static func == (a: Open, b: Open) -> Bool { a.window == b.window }
        @inlinable static func < (a: Open, b: Open) -> Bool {
            (a.window.end, a.window.start) < (b.window.end, b.window.start)
        }
    }

    @usableFromInline let state: State
    @usableFromInline let name: String
    @usableFromInline let windows: Windows
    @usableFromInline let next: Outlet<Windowed<Key>, Change<Result>>
    @usableFromInline let onClose: Bool
    @usableFromInline unowned let context: TaskContext
    @usableFromInline var open = Heap<Open>()
    /// The largest timestamp that this step has seen.
    @usableFromInline var streamTime = Int64.min

    @inlinable init(
        _ name: String, _ windows: Windows, _ state: State,
        _ next: Outlet<Windowed<Key>, Change<Result>>,
        onClose: Bool, _ context: TaskContext
    ) {
        self.name = name
        self.windows = windows
        self.state = state
        self.next = next
        self.onClose = onClose
        self.context = context
        // Kafka Streams emits final results at most once a second, so its changelog may end with
        // windows that have expired but are still to be emitted.
        if onClose { state.restoreMargin = 60_000 }
        context.atCommit { [unowned self, unowned context] in
            if streamTime > .min { context.marks[name] = closeTime }
        }
        context.afterRestore { [unowned self] in resume() }
        context.whenTimeMoves { [unowned self] time in
            guard streamTime > .min else { return }
            advance(to: time)
            try finish()
        }
    }

    /// Restores the stream time and the open windows after a restart.
    @inlinable func resume() {
        let mark = context.restoredMark(name)
        streamTime = mark.map { $0.saturatingSum(windows.closeDelay) } ?? streamTimeOfStore()
        guard onClose else { return }
        let emittedUpTo = mark ?? closeTime
        for (key, entry) in state.entries() {
            let window = windows.window(of: entry.at.time, entry.at.rank)
            if !windows.isClosed(window.end, at: emittedUpTo) { expect(window, key) }
        }
    }

    /// Advances the stream time to a record's timestamp.
    @inlinable func advance(to timestamp: Int64) { streamTime = max(streamTime, timestamp) }

    /// Returns whether a window with this end no longer accepts records.
    @inlinable func isClosed(_ end: Int64) -> Bool { windows.isClosed(end, at: closeTime) }

    @inlinable var closeTime: Int64 { streamTime.saturatingSum(-windows.closeDelay) }

    @inlinable func skip(_ cause: SkipCause) { context.skip(cause) }

    /// Stores a result, and emits it unless results are emitted on close.
    @inlinable func set(
        _ series: State.Series, _ window: Window, _ value: Result, _ timestamp: Int64
    ) throws {
        let moment = windows.moment(of: window)
        try set(series, window, moment, series.index(of: moment), value, timestamp)
    }

    /// - Parameter index: the index of the window's entry; `nil` for a new window.
    @inlinable func set(
        _ series: State.Series, _ window: Window, _ moment: TimeAndRank, _ index: Int?,
        _ value: Result, _ timestamp: Int64
    ) throws {
        var old: Result?
        if let index {
            old = series.entries[index].value
            state.update(series, index, value, timestamp)
        } else {
            state.set(series, moment, value, timestamp)
        }
        guard onClose else {
            return try update(Windowed(series.key, window), Change(new: value, old: old), timestamp)
        }
        if index == nil { expect(window, series.key) }
    }

    /// Removes a session that was merged into another.
    @inlinable func remove(_ series: State.Series, _ index: Int, _ window: Window) throws {
        let old = series.entries[index].value
        state.remove(series, index)
        guard !onClose else { return }
        try update(Windowed(series.key, window), Change(new: nil, old: old), window.end)
    }

    /// Emits an update. As in Kafka Streams, the updates of sessions have no headers.
    @inlinable func update(_ key: Windowed<Key>, _ change: Change<Result>, _ time: Int64) throws {
        guard case .sessions = windows.kind else { return try next.send(key, change, time) }
        try context.with(headers: []) { try next.send(key, change, time) }
    }

    /// Schedules a window's result to be emitted when it closes.
    @inlinable func expect(_ window: Window, _ key: Key) {
        open.insert(Open(window: window, key: key))
    }

    /// Emits the scheduled results of closed windows and drops expired entries.
    @inlinable func finish() throws {
        while let first = open.min, isClosed(first.window.end) { try close(first.window) }
        state.expire(streamTime)
    }

    /// Emits the results of all keys for the next window, in the order of the serialized keys.
    @inlinable func close(_ window: Window) throws {
        var keys: [Scheduled<Key>] = []
        while open.min?.window == window {
            let key = open.removeMin().key
            // A key that cannot be serialized fails when its result is stored or sent.
            keys.append(Scheduled(key, at: 0, order: (try? state.keys.bytes(key)) ?? []))
        }
        let moment = windows.moment(of: window)
        for key in keys.sorted() {
            // The session may have been merged into another.
            guard let row = state.row(key.item, moment) else { continue }
            try next.send(
                Windowed(key.item, window), Change(new: row.value, old: nil), row.timestamp)
        }
    }
}

extension Windows {
    /// How long after its end a window accepts records, in ms of event time.
    @inlinable var closeDelay: Int64 {
        if case .sessions(let gap) = kind { grace.saturatingSum(gap) } else { grace }
    }

    @inlinable func isClosed(_ end: Int64, at closeTime: Int64) -> Bool {
        switch kind {
        case .hopping: end <= closeTime
        // Sliding and session windows include their end.
        case .sliding, .sessions: end < closeTime
        }
    }

    @inlinable func window(of time: Int64, _ rank: Int64) -> Window {
        switch kind {
        case .hopping(let size, _): Window(start: time, end: time.saturatingSum(size))
        case .sliding(let difference): Window(start: time, end: time.saturatingSum(difference))
        case .sessions: Window(start: rank, end: time)
        }
    }

    /// Returns the position of a window's result in the store: its start time or, for a session,
    /// its end and start.
    @inlinable func moment(of window: Window) -> TimeAndRank {
        switch kind {
        case .hopping, .sliding: .init(time: window.start)
        case .sessions: .init(time: window.end, rank: window.start)
        }
    }
}
