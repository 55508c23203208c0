/// A read-only view of a task's store, including uncommitted changes.
public struct StateView<Key: Hashable & Sendable, Value: Sendable> {
    @usableFromInline enum State {
        case latest(KeyValueStore<Key, Value>)
        case versioned(VersionedKeyValueStore<Key, Value>)
    }

    @usableFromInline let state: State

    @inlinable init(_ state: State) { self.state = state }

    /// The value of a key.
    @inlinable public subscript(key: Key) -> Value? {
        switch state {
        case .latest(let state): state.row(key)?.value
        case .versioned(let state): state.latest(key)?.value
        }
    }

    /// Calls `body` with every key and value, in unspecified order.
    @inlinable public func forEach(_ body: (Key, Value) throws -> Void) rethrows {
        switch state {
        case .latest(let state):
            try state.forEach { row in if let value = row.value { try body(row.key, value) } }
        case .versioned(let state):
            try state.forEach(body)
        }
    }
}

extension StreamTask {
    /// Returns a view of a table's or aggregate's store, or `nil` if the task has none with this
    /// name.
    ///
    /// - Throws: `StateStorageError` if the store has different key or value types.
    public func view<Key, Value>(of store: Store<Key, Value>) throws -> StateView<Key, Value>? {
        guard let object = states[store.name] else { return nil }
        if let state = object as? KeyValueStore<Key, Value> { return StateView(.latest(state)) }
        if let state = object as? VersionedKeyValueStore<Key, Value> {
            return StateView(.versioned(state))
        }
        throw Self.mismatch(store)
    }

    /// Returns a key's value as of `time`; `nil` if it had none or the task has no store with this
    /// name.
    ///
    /// - Throws: `StateStorageError` if the store has different key or value types or is not
    ///   versioned.
    public func value<Key, Value>(
        of key: Key, in store: Store<Key, Value>, asOf time: Int64
    ) throws -> Value? {
        guard let object = states[store.name] else { return nil }
        guard let state = object as? VersionedKeyValueStore<Key, Value> else {
            throw Self.mismatch(store)
        }
        return state.row(key, asOf: time)?.value
    }

    /// Returns a key's windowed results, oldest first, or `nil` if the task has no store with this
    /// name.
    ///
    /// - Throws: `StateStorageError` if the store has different key or value types or is not
    ///   windowed.
    public func windows<Key, Value>(
        of key: Key, in store: Store<Key, Value>
    ) throws -> [(window: Window, value: Value)]? {
        guard let object = states[store.name] else { return nil }
        guard let state = object as? TimeOrderedStore<Key, Value>, let span = state.span else {
            throw Self.mismatch(store)
        }
        return state.existing(key)?.entries.map { (span($0.at), $0.value) } ?? []
    }

    private static func mismatch<Key, Value>(_ store: Store<Key, Value>) -> StateStorageError {
        StateStorageError(
            "the state store \(store.name) does not map \(Key.self) to \(Value.self), or does "
                + "not support this query: use the types of the operator that writes it; window "
                + "and history queries need a windowed or versioned store")
    }
}
