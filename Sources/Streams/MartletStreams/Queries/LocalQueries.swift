import ClientCore
import KafkaWire
public import StreamsCore

/// Interactive queries on the state stores of this instance.
///
///     let words = Store("words", key: .utf8, value: .int64)
///     let count = try application.value(of: "swift", in: words)
///
/// Each instance serves its active tasks and its standbys, which lag by one commit or more. The
/// variants with `from:` route a query to the instance that owns the key.
extension StreamsApplication {
    /// Returns the value of a key in a table or aggregate, or `nil` if this instance has none.
    ///
    /// - Throws: `StateStorageError` if the store has different types.
    public func value<Key, Value>(
        of key: Key, in store: Store<Key, Value>
    ) throws -> Value? {
        for task in registry.all {
            if let value = try task.ask({ try $0.view(of: store)?[key] }) { return value }
        }
        return nil
    }

    /// Returns the value of a key in a versioned table at a time in ms since the epoch, or `nil` if
    /// this instance has none.
    ///
    /// - Throws: `StateStorageError` if the store has different types or is not versioned.
    public func value<Key, Value>(
        of key: Key, in store: Store<Key, Value>, asOf time: Int64
    ) throws -> Value? {
        for task in registry.all {
            if let value = try task.ask({ try $0.value(of: key, in: store, asOf: time) }) {
                return value
            }
        }
        return nil
    }

    /// Calls `body` with every key and value on this instance, in unspecified order.
    public func forEach<Key, Value>(
        in store: Store<Key, Value>, _ body: (Key, Value) throws -> Void
    ) throws {
        for task in registry.all { try task.ask { try $0.view(of: store)?.forEach(body) } }
    }

    /// Returns a key's windowed results, oldest first.
    ///
    /// - Throws: `StateStorageError` if the store has different types or is not windowed.
    public func windows<Key, Value>(
        of key: Key, in store: Store<Key, Value>
    ) throws -> [(window: Window, value: Value)] {
        for task in registry.all {
            let found = try task.ask { try $0.windows(of: key, in: store) } ?? []
            if !found.isEmpty { return found }
        }
        return []
    }

    /// The tasks on this instance.
    public var tasks: [TaskID] { registry.all.map(\.id) }
}
