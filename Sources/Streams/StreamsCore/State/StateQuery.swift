/// A serialized query on another instance's store. That instance knows the store but not the
/// caller's types.
package enum StateQuery: Equatable, Sendable {
    /// The latest value of a key.
    case value(key: [UInt8])
    /// The value of a key as of a time in ms since the epoch.
    case earlier(key: [UInt8], time: Int64)
    /// A key's windowed results.
    case windows(key: [UInt8])

    /// The serialized query: its kind (int8), a time (int64), then the key.
    package var bytes: [UInt8] {
        let (kind, time, key): (UInt8, Int64, [UInt8]) =
            switch self {
            case .value(let key): (0, 0, key)
            case .earlier(let key, let time): (1, time, key)
            case .windows(let key): (2, 0, key)
            }
        return [kind] + time.bigEndianBytes + key
    }

    /// - Throws: `FormatError` for a malformed query.
    package init(_ bytes: [UInt8]) throws(FormatError) {
        guard bytes.count >= 9 else {
            throw FormatError("a state query of \(bytes.count) bytes is too short")
        }
        let key = Array(bytes[9...])
        switch bytes[0] {
        case 0: self = .value(key: key)
        case 1: self = .earlier(key: key, time: bytes.span.integer(at: 1))
        case 2: self = .windows(key: key)
        default:
            throw FormatError(
                "unknown state query type \(bytes[0]); the querying instance runs a newer version")
        }
    }
}

/// The result of a query: at most one value, or one per window.
package struct StateQueryResult: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        /// For an unwindowed value, both bounds are its timestamp.
        package let window: Window
        package let value: [UInt8]

        package init(window: Window, value: [UInt8]) {
            self.window = window
            self.value = value
        }
    }

    package var entries: [Entry] = []

    package init(entries: [Entry]) { self.entries = entries }

    /// The serialized result. Each entry has the window's start and end (int64), the value's length
    /// (int32), and the value.
    package var bytes: [UInt8] {
        entries.reduce(into: []) { bytes, entry in
            bytes += entry.window.start.bigEndianBytes + entry.window.end.bigEndianBytes
            bytes += Int32(clamping: entry.value.count).bigEndianBytes + entry.value
        }
    }

    /// - Throws: `FormatError` for a malformed response.
    package init(_ bytes: [UInt8]) throws(FormatError) {
        var position = 0
        while position < bytes.count {
            guard bytes.count - position >= 20 else {
                throw FormatError("the response to a state query is truncated")
            }
            let span = bytes.span
            let window = Window(
                start: span.integer(at: position), end: span.integer(at: position + 8))
            let size = Int(span.integer(at: position + 16) as Int32)
            position += 20
            guard size >= 0, size <= bytes.count - position else {
                throw FormatError(
                    "the response to a state query declares an invalid value size of \(size) "
                        + "bytes")
            }
            entries.append(
                Entry(window: window, value: Array(bytes[position..<position + size])))
            position += size
        }
    }
}

/// A store that serves serialized queries.
protocol QueryableStore {
    /// Returns `nil` if this kind of store does not support the query.
    func answer(_ query: StateQuery) throws -> StateQueryResult?
}

private func queryResult<Value>(
    _ row: TableRow<Value>?, _ format: Format<Value>
) throws -> StateQueryResult {
    guard let row else { return StateQueryResult(entries: []) }
    let window = Window(start: row.timestamp, end: row.timestamp)
    return StateQueryResult(entries: [.init(window: window, value: try format.bytes(row.value))])
}

extension KeyValueStore: QueryableStore {
    func answer(_ query: StateQuery) throws -> StateQueryResult? {
        guard case .value(let key) = query else { return nil }
        return try queryResult(lookup(keys.value(key), nil), values)
    }
}

extension VersionedKeyValueStore: QueryableStore {
    func answer(_ query: StateQuery) throws -> StateQueryResult? {
        let row: TableRow<Value>?
        switch query {
        case .value(let key): row = latest(try keys.value(key))
        case .earlier(let key, let time): row = self.row(try keys.value(key), asOf: time)
        case .windows: return nil
        }
        return try queryResult(row, values)
    }
}

extension TimeOrderedStore: QueryableStore {
    func answer(_ query: StateQuery) throws -> StateQueryResult? {
        guard case .windows(let key) = query, let span else { return nil }
        let entries = existing(try keys.value(key))?.entries ?? ShortArray()
        return StateQueryResult(
            entries: try entries.map {
                .init(window: span($0.at), value: try values.bytes($0.value))
            })
    }
}

extension StreamTask {
    /// Runs a query on the named store.
    ///
    /// - Throws: `StateStorageError` if the task has no such store, or it does not support the
    ///   query.
    package func answer(_ query: StateQuery, in state: String) throws -> StateQueryResult {
        guard let object = states[state] as? any QueryableStore,
            let answer = try object.answer(query)
        else {
            throw StateStorageError(
                "task \(part.number)_\(partition) has no store \(state) that supports this "
                    + "query; window and history queries need a windowed or versioned store")
        }
        return answer
    }
}

extension Store {
    /// The store's key and value formats.
    package var formats: (key: Format<Key>, value: Format<Value>) { (key, value) }
}

extension Topology {
    /// Returns the subtopology that owns a store, or `nil` if no store has this name.
    package func part(keeping state: String) -> TopologyPart? {
        parts.first { $0.states.contains(state) }
    }
}
