import ClientCore

/// A state of a task. Each change also goes to a changelog topic at the next commit, from which
/// another instance takes it up.
@usableFromInline protocol KeptState: AnyObject {
    /// Where the state is kept besides; `nil` when all of it is in memory.
    var shelf: StateShelf? { get set }
    /// The encoding of the changelog's keys; `nil` if each key has exactly one.
    var keyEncoding: KeyEncoding? { get }
    /// Returns whether the state has a value for a changelog key.
    func hasValue(for key: [UInt8]) throws -> Bool
    /// Gives what has changed since the last time to `log`.
    func flush(_ log: (_ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64) throws -> Void) throws
    /// Takes up a record of the changelog, in memory.
    func restore(key: [UInt8], value: [UInt8]?, timestamp: Int64) throws
    /// Puts a record of the changelog on the shelf.
    func keep(
        _ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64, on shelf: StateShelf) throws
    /// Bytes that it has in memory, about; known where it has a shelf.
    var memory: Int { get }
    /// Lets go of what can be read again, now that all changes are on the shelf.
    func trim()
    /// Lets go of all that the shelf has, for it has changed; nothing is uncommitted.
    func forget()
}

extension KeptState {
    @inlinable func keep(
        _ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64, on shelf: StateShelf
    ) { shelf.set(key, value, timestamp) }
}

/// What a task knows of a state, whatever its keys and values.
@usableFromInline final class TaskState {
    @usableFromInline let changelog: String
    @usableFromInline let object: AnyObject
    @usableFromInline let state: any KeptState

    /// Of the state: through the protocol these would be the ones for all types, which are slower.
    @usableFromInline let flushState: (Log) throws -> Void
    @usableFromInline let keep: Log
    @usableFromInline let trimState: () -> Void
    @usableFromInline typealias Log = ([UInt8], [UInt8]?, Int64) throws -> Void
    private var aliases: KeyAliases?

    @inlinable convenience init<State: KeptState>(_ state: State, changelog: String) {
        self.init(
            state, changelog: changelog, flush: { try state.flush($0) },
            keep: { if let shelf = state.shelf { try state.keep($0, $1, $2, on: shelf) } },
            trim: { state.trim() })
    }

    @usableFromInline init(
        _ state: any KeptState, changelog: String, flush: @escaping (Log) throws -> Void,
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
        if let encoding = state.keyEncoding {
            storage?.discard(name, unlessKeyEncodingIs: encoding.version)
            aliases = KeyAliases(encoding, shelf: storage?.aliasShelf(of: name))
        }
        state.shelf = storage?.shelf(of: name)
    }

    /// See `KeptState.trim()`.
    func trim() {
        trimState()
        aliases?.trim()
    }

    /// See `KeptState.forget()`.
    func forget() {
        state.forget()
        aliases?.trim()
    }

    /// Gives `send` the records of the changelog for what has changed.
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

    /// Takes up a record of the changelog.
    func restore(_ record: ConsumerRecord) throws {
        guard var key = record.key else { return }
        if let aliases {
            key = try aliases.restore(
                key, isTombstone: record.value == nil, timestamp: record.timestamp)
        }
        guard state.shelf == nil else { return try keep(key, record.value, record.timestamp) }
        try state.restore(key: key, value: record.value, timestamp: record.timestamp)
    }
}

/// Names of the topics that belong to an application, as Kafka Streams makes them up.
@usableFromInline enum InternalTopic {
    @inlinable static func changelog(of state: String, in topology: String) -> String {
        "\(topology)-\(state)-changelog"
    }
    @inlinable static func repartition(_ name: String, in topology: String) -> String {
        "\(topology)-\(name)-repartition"
    }
}
