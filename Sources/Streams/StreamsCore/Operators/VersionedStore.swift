/// A state store for `process` that keeps the timestamped history of each key's values.
///
///     let prices = VersionedStore("prices", key: .utf8, value: .int64, history: .seconds(86_400))
public struct VersionedStore<Key: Hashable & Sendable, Value: Sendable>: StateDeclaration {
    public let name: String
    @usableFromInline let key: Format<Key>
    @usableFromInline let value: Format<Value>
    @usableFromInline let history: Int64

    /// - Parameter history: how long old values are retained, in event time. Updates that arrive
    ///   later than that are dropped.
    @inlinable public init(
        _ name: String, key: Format<Key>, value: Format<Value>, history: Duration
    ) {
        self.name = name
        self.key = key
        self.value = value
        self.history = history.milliseconds
    }

    @inlinable func state(in context: TaskContext) -> VersionedKeyValueStore<Key, Value> {
        context.state(name) { VersionedKeyValueStore(key, value, history: history) }
    }
}

extension VersionedStore: DeclaredStore {
    @usableFromInline var configs: [String: String] {
        StateTopic.versionedConfigs(history: history)
    }
    @usableFromInline var problem: String? {
        history < 0 ? "the history is \(history) ms, but must not be negative" : nil
    }
    @usableFromInline func open(in context: TaskContext) { _ = state(in: context) }
}

/// One task's instance of a `VersionedStore`. Times are in ms since the epoch.
public final class LiveVersionedStore<Key: Hashable & Sendable, Value: Sendable> {
    @usableFromInline let state: VersionedKeyValueStore<Key, Value>

    @inlinable init(_ state: VersionedKeyValueStore<Key, Value>) { self.state = state }

    /// The latest value of a key.
    @inlinable public subscript(key: Key) -> Value? { state.latest(key)?.value }

    /// Returns a key's value as of `time`; `nil` if it had none or the time is outside the history.
    @inlinable public func get(_ key: Key, asOf time: Int64) -> Value? {
        state.row(key, asOf: time)?.value
    }

    /// Sets a key's value from `time` until its next version.
    ///
    /// - Parameter value: `nil` deletes the key.
    /// - Returns: whether the time is within the store's history. If not, the store is unchanged.
    @discardableResult
    @inlinable public func set(_ value: Value?, for key: Key, from time: Int64) -> Bool {
        state.put(key, value, from: time) != nil
    }
}

extension StepContext {
    /// Returns one of the step's versioned stores.
    ///
    /// - Precondition: the store was passed to `process`.
    @inlinable
    public subscript<StoreKey, Kept>(
        store: VersionedStore<StoreKey, Kept>
    ) -> LiveVersionedStore<StoreKey, Kept> {
        require(store.name)
        return LiveVersionedStore(store.state(in: context))
    }
}
