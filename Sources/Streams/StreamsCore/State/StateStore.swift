import ClientCore

/// A task's state store. Each change is written to a changelog topic at the next commit, from which
/// another instance can restore it.
@usableFromInline protocol StateStore: AnyObject {
    /// The store's key range in the task's on-disk storage; `nil` if the store is entirely in
    /// memory.
    var keyspace: StoreKeyspace? { get set }
    /// Re-encodes changelog keys as the key format writes them now; `nil` if each key has exactly
    /// one encoding.
    var keyEncoding: KeyEncoding? { get }
    /// Returns whether the state has a value for a changelog key.
    func hasValue(for key: [UInt8]) throws -> Bool
    /// Passes the changes since the last flush to `log`.
    func flush(_ log: (_ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64) throws -> Void) throws
    /// Applies a changelog record in memory.
    func restore(key: [UInt8], value: [UInt8]?, timestamp: Int64) throws
    /// Writes a changelog record to the store's on-disk storage.
    func keep(
        _ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64, on keyspace: StoreKeyspace) throws
    /// The approximate memory use in bytes. Only tracked for a store on disk.
    var memory: Int { get }
    /// Evicts cached entries that exceed the memory budget. Call it once all changes can be read
    /// back from the storage.
    func trim()
    /// Drops all cached entries because restoration has changed the store on disk. There must be no
    /// uncommitted changes.
    func forget()
}

extension StateStore {
    @inlinable func keep(
        _ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64, on keyspace: StoreKeyspace
    ) { keyspace.set(key, value, timestamp) }
}

/// A type-erased state store.
@usableFromInline final class AnyStateStore {
    @usableFromInline let changelog: String
    @usableFromInline let object: AnyObject
    @usableFromInline let state: any StateStore

    /// The store's specialized methods. Calls through the protocol would use the slower generic
    /// versions.
    @usableFromInline let flushState: (Log) throws -> Void
    @usableFromInline let keep: Log
    @usableFromInline let trimState: () -> Void
    @usableFromInline typealias Log = ([UInt8], [UInt8]?, Int64) throws -> Void
    private var aliases: KeyAliases?
    /// The store's name, once it is open.
    private(set) var name = ""
    /// Whether the changelog may have records of Kafka Streams' `suppress`.
    @usableFromInline var takesOverSuppression = false

    @inlinable convenience init<State: StateStore>(_ state: State, changelog: String) {
        self.init(
            state, changelog: changelog, flush: { try state.flush($0) },
            keep: { if let keyspace = state.keyspace { try state.keep($0, $1, $2, on: keyspace) } },
            trim: { state.trim() })
    }

    @usableFromInline init(
        _ state: any StateStore, changelog: String, flush: @escaping (Log) throws -> Void,
        keep: @escaping Log, trim: @escaping () -> Void
    ) {
        self.changelog = changelog
        self.state = state
        self.keep = keep
        object = state
        flushState = flush
        trimState = trim
    }

    /// Connects the state to the task's storage, if there is one. Call it before any other method.
    func open(_ name: String, in storage: TaskStorage?) {
        self.name = name
        if let encoding = state.keyEncoding {
            storage?.discard(name, unlessKeyEncodingIs: encoding.version)
            aliases = KeyAliases(encoding, keyspace: storage?.aliasKeyspace(of: name))
        }
        state.keyspace = storage?.keyspace(of: name)
    }

    /// Evicts cached entries that exceed the memory budget, after a commit.
    func trim() {
        trimState()
        aliases?.trim()
    }

    /// Drops all cached entries, after restoration has changed the store on disk.
    func forget() {
        state.forget()
        aliases?.trim()
    }

    /// Passes the changelog records for the pending changes to `send`.
    func flush(to partition: Int32, _ send: (ProducerRecord) throws -> Void) throws {
        func log(_ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64) throws {
            if value == nil, let aliases {
                for alias in aliases.takeAliases(of: key) { try write(alias, nil, timestamp) }
            }
            try write(key, value, timestamp)
        }
        func write(_ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64) throws {
            try send(
                ProducerRecord(
                    topic: changelog, partition: partition, key: key, value: value,
                    timestamp: timestamp))
        }
        for (key, timestamp) in aliases?.takePartialDeletions() ?? []
        where try !state.hasValue(for: key) {
            try log(key, nil, timestamp)
        }
        try flushState { key, value, timestamp in
            try log(key, value, timestamp)
            try keep(key, value, timestamp)
        }
    }

    /// Applies a changelog record.
    func restore(_ record: ConsumerRecord) throws {
        guard var key = record.key else { return }
        if let aliases {
            key = try aliases.restore(
                key, isTombstone: record.value == nil, timestamp: record.timestamp)
        }
        let (value, timestamp) =
            takesOverSuppression
            ? try JavaSuppression.convert(record) : (record.value, record.timestamp)
        guard state.keyspace == nil else { return try keep(key, value, timestamp) }
        try state.restore(key: key, value: value, timestamp: timestamp)
    }
}

/// The names of an application's internal topics, following Kafka Streams' convention.
@usableFromInline enum InternalTopic {
    @inlinable static func changelog(of state: String, in topology: String) -> String {
        "\(topology)-\(state)-changelog"
    }
    @inlinable static func repartition(_ name: String, in topology: String) -> String {
        "\(topology)-\(name)-repartition"
    }
}
