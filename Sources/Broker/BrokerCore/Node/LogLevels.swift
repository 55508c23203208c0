public import BrokerMetrics
import PartitionCells

/// The minimum levels at which a node's events are logged. The logger reads them, and operators
/// change them (`configs --entity-type broker-loggers`).
public final class LogLevels: @unchecked Sendable {
    // Sendable: `levels` is accessed only with `lock` held.
    private let lock: any PartitionLock
    private var levels: EventLevels

    /// - Parameter lock: a lock used only by this object.
    public init(_ levels: EventLevels = EventLevels(), lock: any PartitionLock) {
        self.levels = levels
        self.lock = lock
    }

    /// The current levels.
    public var value: EventLevels {
        get {
            lock.enter()
            defer { lock.leave() }
            return levels
        }
        set {
            lock.enter()
            levels = newValue
            lock.leave()
        }
    }
}
