/// A record passed between steps. Its value is `nil` for a tombstone.
@usableFromInline struct Message<Key, Value> {
    @usableFromInline var key: Key?
    @usableFromInline var value: Value?
    @usableFromInline var timestamp: Int64

    @inlinable init(key: Key?, value: Value?, timestamp: Int64) {
        self.key = key
        self.value = value
        self.timestamp = timestamp
    }
}

/// The output of a processing step within one task, which passes each record to the downstream
/// steps.
@usableFromInline final class Outlet<Key, Value> {
    @usableFromInline let context: TaskContext
    /// The first receiver, which is the only one for most steps.
    @usableFromInline var receiver: ((Message<Key, Value>) throws -> Void)?
    @usableFromInline var others: [(Message<Key, Value>) throws -> Void] = []

    @inlinable init(_ context: TaskContext) { self.context = context }

    /// Registers `receive` to be called with each message.
    @inlinable func add(_ receive: @escaping (Message<Key, Value>) throws -> Void) {
        if receiver == nil { receiver = receive } else { others.append(receive) }
    }

    /// Passes a message to each receiver. The fault rule handles an error where it occurs, so that
    /// skipping a record in one step does not affect other branches or other results.
    @inlinable func send(_ message: Message<Key, Value>) throws {
        guard let receiver else { return }
        do { try receiver(message) } catch { try context.handle(error) }
        guard !others.isEmpty else { return }
        for receive in others {
            do { try receive(message) } catch { try context.handle(error) }
        }
    }

    @inlinable func send(_ key: Key?, _ value: Value?, _ timestamp: Int64) throws {
        try send(Message(key: key, value: value, timestamp: timestamp))
    }

    /// Counts a skipped record.
    @inlinable func skip(_ cause: SkipCause) { context.skip(cause) }
}

/// An update of a table's key.
@usableFromInline struct Change<Value> {
    @usableFromInline var new: Value?
    @usableFromInline var old: Value?
    /// `false` for an out-of-order update of a versioned table, where the key already has a later
    /// value.
    @usableFromInline var isLatest: Bool

    @inlinable init(new: Value?, old: Value?, isLatest: Bool = true) {
        self.new = new
        self.old = old
        self.isLatest = isLatest
    }
}

extension Change: Sendable where Value: Sendable {}
