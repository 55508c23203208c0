import KafkaWire

/// A state store that can be passed to `process`.
public protocol StateDeclaration: Sendable {
    /// The name of the store.
    var name: String { get }
}

/// The internal requirements of the library's store declarations.
@usableFromInline protocol DeclaredStore: Sendable {
    /// The configs of the changelog topic.
    var configs: [String: String] { get }
    /// The validation error for the store's parameters; `nil` if they are valid.
    var problem: String? { get }
    /// Creates the store in a task, unless it exists.
    func open(in context: TaskContext)
}

/// A custom key-value state store for `process`.
///
///     let seen = Store("seen", key: .utf8, value: .int64)
public struct Store<Key: Hashable & Sendable, Value: Sendable>: StateDeclaration {
    public let name: String
    @usableFromInline let key: Format<Key>
    @usableFromInline let value: Format<Value>
    /// In milliseconds; `nil` if entries do not expire.
    @usableFromInline var timeToLive: Int64?

    @inlinable public init(_ name: String, key: Format<Key>, value: Format<Value>) {
        self.name = name
        self.key = key
        self.value = value
    }

    /// Declares a store whose entries expire once stream time has advanced by `timeToLive` since
    /// they were last written. Steps never see an expired entry. Queries see it until a commit
    /// deletes it, which is due within another half of `timeToLive`.
    @inlinable public init(
        _ name: String, key: Format<Key>, value: Format<Value>, timeToLive: Duration
    ) {
        self.init(name, key: key, value: value)
        self.timeToLive = timeToLive.milliseconds
    }

    @inlinable func state(in context: TaskContext) -> KeyValueStore<Key, Value> {
        context.state(name) {
            let state = KeyValueStore(key, value)
            if let timeToLive { state.expire(after: timeToLive, in: context) }
            return state
        }
    }
}

extension Store: DeclaredStore {
    @usableFromInline var configs: [String: String] { StateTopic.tableConfigs }
    @usableFromInline var problem: String? {
        timeToLive.flatMap { $0 < 1 ? "timeToLive is \($0) ms, but must be at least 1 ms" : nil }
    }
    @usableFromInline func open(in context: TaskContext) { _ = state(in: context) }
}

extension KeyValueStore {
    /// Deletes expired rows at commits. Since that reads all rows, it happens at most once per half
    /// of `timeToLive`.
    @usableFromInline func expire(after timeToLive: Int64, in context: TaskContext) {
        var lastSweep = Int64.min
        context.atCommit { [unowned self, unowned context] in
            let now = context.streamTime
            guard now.saturatingDifference(lastSweep) > timeToLive / 2 else { return }
            lastSweep = now
            let expiredUpTo = now.saturatingDifference(timeToLive)
            forEach { row in if row.timestamp <= expiredUpTo { set(place(row.key), nil, now) } }
        }
    }
}

/// One task's instance of a `Store`.
public final class LiveStore<Key: Hashable & Sendable, Value: Sendable> {
    @usableFromInline let state: KeyValueStore<Key, Value>
    @usableFromInline let timeToLive: Int64?
    @usableFromInline unowned let context: TaskContext

    @inlinable init(
        _ state: KeyValueStore<Key, Value>, timeToLive: Int64?, _ context: TaskContext
    ) {
        self.state = state
        self.timeToLive = timeToLive
        self.context = context
    }

    /// The latest time of writing at which a row has expired.
    @inlinable var expiredUpTo: Int64 {
        guard let timeToLive else { return .min }
        return context.streamTime.saturatingDifference(timeToLive)
    }

    /// Accesses the value of a key. Assigning `nil` deletes the key.
    @inlinable public subscript(key: Key) -> Value? {
        get {
            guard let row = state.row(key), row.timestamp > expiredUpTo else { return nil }
            return row.value
        }
        set { state.set(state.place(key), newValue, max(0, context.streamTime)) }
    }

    /// The number of keys. For a store on disk, this reads every entry.
    @inlinable public var count: Int {
        var count = 0
        forEach { _, _ in count += 1 }
        return count
    }

    /// Calls `body` with every key and value, in unspecified order.
    @inlinable public func forEach(_ body: (Key, Value) throws -> Void) rethrows {
        let expiredUpTo = expiredUpTo
        try state.forEach { row in
            if row.timestamp > expiredUpTo, let value = row.value { try body(row.key, value) }
        }
    }

    /// Returns the entries in a range of keys, in the order of the serialized keys. As in Kafka
    /// Streams, negative integers therefore sort after positive ones.
    ///
    /// - Parameters:
    ///   - first: the smallest key to return; `nil` for no lower bound.
    ///   - last: the largest key to return; `nil` for no upper bound.
    ///   - limit: the maximum number of entries.
    /// - Throws: the key format's error if a key cannot be serialized.
    public func entries(
        from first: Key? = nil, through last: Key? = nil, limit: Int = .max
    ) throws -> [(key: Key, value: Value)] {
        let last = try last.map(state.keys.bytes)
        return try state.scan(
            from: try first.map(state.keys.bytes) ?? [], limit: limit, writtenAfter: expiredUpTo
        ) { last?.lexicographicallyPrecedes($0) != true }
    }

    /// Returns the entries whose serialized keys start with a serialized prefix, in that order.
    public func entries<Prefix>(
        withPrefix prefix: Prefix, as format: Format<Prefix>, limit: Int = .max
    ) throws -> [(key: Key, value: Value)] {
        let bytes = try format.bytes(prefix)
        return try state.scan(from: bytes, limit: limit, writtenAfter: expiredUpTo) {
            $0.starts(with: bytes)
        }
    }

    /// Returns the entries whose serialized keys start with the serialized key `prefix`.
    public func entries(
        withPrefix prefix: Key, limit: Int = .max
    ) throws -> [(key: Key, value: Value)] {
        try entries(withPrefix: prefix, as: state.keys, limit: limit)
    }
}
