import Synchronization

/// Things that are kept for the next request, and closed once nobody has used them for a while. A
/// task watches the time as long as there are any.
final class IdleTable<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    private struct Entry {
        let value: Value
        /// Requests that have it.
        var uses = 0
        var idleSince = ContinuousClock.now
    }
    private struct State {
        var entries: [Key: Entry] = [:]
        var watcher: Task<Void, Never>?
        var isClosed = false
    }
    private let state = Mutex(State())
    private let timeout: Duration
    private let close: @Sendable (Value) async -> Void

    init(timeout: Duration, close: @escaping @Sendable (Value) async -> Void) {
        self.timeout = timeout
        self.close = close
    }

    var count: Int { state.withLock { $0.entries.count } }

    /// Adds a value that nobody has yet; false where there is one under the key, or the table was
    /// closed.
    func add(_ key: Key, _ value: Value) -> Bool {
        state.withLock { state in
            guard !state.isClosed, state.entries[key] == nil else { return false }
            state.entries[key] = Entry(value: value)
            watch(&state)
            return true
        }
    }

    /// The value under a key, which stays until `leave`; nil without one.
    func enter(_ key: Key) -> Value? {
        state.withLock { state in
            state.entries[key]?.uses += 1
            return state.entries[key]?.value
        }
    }

    /// Like `enter`, but adds a value if the key has none; nil once the table is closed.
    func enter(_ key: Key, orAdd create: () -> Value) -> Value? {
        state.withLock { state in
            guard !state.isClosed else { return nil }
            var entry = state.entries[key] ?? Entry(value: create())
            entry.uses += 1
            state.entries[key] = entry
            watch(&state)
            return entry.value
        }
    }

    func leave(_ key: Key) {
        state.withLock { state in
            // The value that was entered may have been removed and replaced since.
            guard let uses = state.entries[key]?.uses else { return }
            state.entries[key]?.uses = max(0, uses - 1)
            state.entries[key]?.idleSince = .now
        }
    }

    /// Takes a value out and closes it; false without one.
    func remove(_ key: Key) async -> Bool {
        guard let entry = state.withLock({ $0.entries.removeValue(forKey: key) }) else {
            return false
        }
        await close(entry.value)
        return true
    }

    /// Removes the value under a key if `isStale` holds for it, and closes it in the background.
    func evict(_ key: Key, if isStale: (Value) -> Bool) {
        let value = state.withLock { state -> Value? in
            guard let entry = state.entries[key], isStale(entry.value) else { return nil }
            state.entries[key] = nil
            return entry.value
        }
        if let value { Task { await close(value) } }
    }

    /// Closes all values; there will be no others.
    func closeAll() async {
        let (entries, watcher) = state.withLock { state in
            defer {
                state.entries = [:]
                state.watcher = nil
                state.isClosed = true
            }
            return (state.entries, state.watcher)
        }
        watcher?.cancel()
        await close(entries.values.map(\.value))
    }

    private func close(_ values: [Value]) async {
        await withTaskGroup(of: Void.self) { group in
            for value in values { group.addTask { await self.close(value) } }
        }
    }

    // MARK: Time

    private func watch(_ state: inout State) {
        guard state.watcher == nil else { return }
        state.watcher = Task { [weak self, timeout] in
            var wait = timeout
            while true {
                do { try await Task.sleep(for: wait) } catch { return }
                guard let next = await self?.sweep() else { return }
                wait = next
            }
        }
    }

    /// Closes what has been idle for too long; gives the time until there may be more, nil when
    /// nothing is left.
    private func sweep() async -> Duration? {
        let now = ContinuousClock.now
        let timeout = timeout
        let (old, wait) = state.withLock { state -> ([Value], Duration?) in
            var old: [Value] = []
            var wait = timeout
            for (key, entry) in state.entries where entry.uses == 0 {
                let rest = timeout - (now - entry.idleSince)
                if rest <= .zero {
                    old.append(entry.value)
                    state.entries[key] = nil
                } else {
                    wait = min(wait, rest)
                }
            }
            guard state.entries.isEmpty else { return (old, wait) }
            state.watcher = nil
            return (old, nil)
        }
        await close(old)
        return wait
    }
}
