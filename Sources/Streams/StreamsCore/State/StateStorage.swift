import KafkaWire

/// Persistent storage for a task's state stores, which may exceed memory and outlive the process.
///
/// Keys and values are bytes, and keys are ordered lexicographically. Only one task uses it at a
/// time.
public protocol StateStorage: AnyObject {
    /// Calls `body` with the value of a key, if it has one.
    func read(_ key: [UInt8], _ body: (Span<UInt8>) throws -> Void) throws
    /// Calls `body` with the entries from `first` on, in the order of their keys, until it returns
    /// `false`.
    func scan(
        from first: [UInt8], _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) throws -> Bool
    ) throws
    /// Applies the changes atomically, even across a crash.
    func write(_ changes: StateChanges) throws
    /// Removes the keys from `first` (inclusive) to `end` (exclusive).
    func remove(from first: [UInt8], to end: [UInt8]) throws
    /// Releases the storage's resources. Written data is available when it is reopened.
    func close()
}

/// Provides each task with its storage.
public protocol StateDirectory: Sendable {
    /// - Throws: `StateStorageError`.
    func open(_ task: TaskID, of application: String) throws -> any StateStorage
}

/// A storage failure. Uncommitted records are reprocessed.
public struct StateStorageError: Error, Equatable, CustomStringConvertible {
    public let description: String
    public init(_ description: String) { self.description = description }
}

/// An in-memory storage for tests.
public final class MemoryStorage: StateStorage {
    private var entries: [[UInt8]: [UInt8]] = [:]
    private var sorted: [[UInt8]]?

    public init() {}

    public func read(_ key: [UInt8], _ body: (Span<UInt8>) throws -> Void) throws {
        if let value = entries[key] { try body(value.span) }
    }

    public func scan(
        from first: [UInt8], _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) throws -> Bool
    ) throws {
        let keys = sorted ?? entries.keys.sorted { $0.lexicographicallyPrecedes($1) }
        sorted = keys
        let start = keys.partitionPoint { $0.lexicographicallyPrecedes(first) }
        for key in keys[start...] {
            guard let value = entries[key], try body(key.span, value.span) else { return }
        }
    }

    public func write(_ changes: StateChanges) throws {
        changes.forEachInOrder { key, value in entries[key.copy(from: 0)] = value?.copy(from: 0) }
        sorted = nil
    }

    public func remove(from first: [UInt8], to end: [UInt8]) throws {
        entries = entries.filter {
            $0.key.lexicographicallyPrecedes(first) || !$0.key.lexicographicallyPrecedes(end)
        }
        sorted = nil
    }

    public func close() {}
}
