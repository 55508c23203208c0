import Synchronization

/// A cache that keeps values between requests and closes them after an idle timeout. A background
/// task checks for expiry while the table is not empty.
final class IdleTable<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    private struct Entry {
        let value: Value
        /// The number of requests that are using the value.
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

    /// Adds an unused value. Returns false if the key exists or the table is closed.
    func add(_ key: Key, _ value: Value) -> Bool {
        state.withLock { state in
            guard !state.isClosed, state.entries[key] == nil else { return false }
            state.entries[key] = Entry(value: value)
            watch(&state)
            return true
        }
    }

    /// Returns the value for a key, or nil. The value does not expire until `leave` is called.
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
            // The entry may have been removed or replaced since `enter`, so its use count can be 0.
            guard let uses = state.entries[key]?.uses else { return }
            state.entries[key]?.uses = max(0, uses - 1)
            state.entries[key]?.idleSince = .now
        }
    }

    /// Removes and closes a value. Returns false if the key has none.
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

    /// Closes all values and rejects further additions.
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

    /// Closes expired values. Returns the time until the next can expire, or nil if the table is
    /// empty.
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
