/// A lock that the host of the broker logic provides: a real mutex in production, a no-op in
/// simulation.
public protocol PartitionLock: AnyObject, Sendable {
    func enter()
    func leave()
    /// Takes the lock unless that would block. Returns whether it was taken.
    func tryEnter() -> Bool
}

extension PartitionLock {
    /// Returns `false`: a lock that does not support non-blocking acquisition is treated as held.
    public func tryEnter() -> Bool { false }

    /// Runs `body` with the lock held.
    @inlinable @inline(__always) package func locked<Value>(_ body: () -> Value) -> Value {
        enter()
        defer { leave() }
        return body()
    }
}
