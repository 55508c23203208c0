import BrokerCore
import BrokerMetrics
import KafkaText
import Logging
import NIOConcurrencyHelpers
import NIOCore

/// Writes the node's events to its log, filtered by level and rate-limited.
final class EventLog: @unchecked Sendable {
    // Sendable: `filter` is guarded by `lock`.
    private let lock = NIOLock()
    private var filter = EventFilter()
    private let logger: Logger
    private let clock = Clock()
    /// Whether the log is machine-readable, in which case every field is emitted by name.
    private let isStructured: Bool
    /// The minimum level of logged events, per component.
    let levels: LogLevels

    /// - Parameter logger: its level is the default for components that have no level of their own.
    init(_ logger: Logger, isStructured: Bool) {
        levels = LogLevels(EventLevels(EventLevel(logger.logLevel)), lock: PartitionMutex())
        var logger = logger
        logger.logLevel = .trace
        self.logger = logger
        self.isStructured = isStructured
    }

    /// Logs an event. May be called from any thread.
    func report(_ event: NodeEvent) {
        let words = event.words
        let levels = levels.value
        let now = clock.monotonicMs
        guard let leftOut = lock.withLock({ filter.admit(words, levels, now: now) }) else { return }
        var metadata: Logger.Metadata = [:]
        if isStructured {
            metadata = ["event": "\(words.name)", "component": "\(words.component.rawValue)"]
        }
        // A plain-text log omits the fields that already appear in the message.
        for field in words.fields where isStructured || !words.text.contains(field.value) {
            metadata[field.name] = "\(field.value)"
        }
        if leftOut > 0 { metadata["suppressed"] = "\(leftOut)" }
        logger.log(level: Logger.Level(words.level), "\(words.text)", metadata: metadata)
    }

    /// Logs that a connection is closed because of the client's behavior.
    func connectionClosed(_ id: ConnectionID, _ reason: String, isRoutine: Bool = false) {
        report(.connection(.closed(id.rawValue, reason: reason, isRoutine: isRoutine)))
    }

    /// Logs a transport-level failure of a connection.
    func connectionError(_ id: ConnectionID, _ reason: String) {
        report(.connection(.failed(id.rawValue, reason: reason)))
    }

    /// Logs at debug level that the client reset a connection, which must not be closed yet.
    func connectionReset(_ channel: any Channel) {
        let peer = channel.remoteAddress
        let address = HostPort(host: peer?.ipAddress ?? "unknown", port: peer?.port ?? 0)
        report(.connection(.reset(address: address.description)))
    }
}

extension Logger.Level {
    fileprivate init(_ level: EventLevel) {
        self =
            switch level {
            case .trace: .trace
            case .debug: .debug
            case .info: .info
            case .warn: .warning
            case .error: .error
            case .fatal: .critical
            }
    }
}

extension EventLevel {
    fileprivate init(_ level: Logger.Level) {
        self =
            switch level {
            case .trace: .trace
            case .debug: .debug
            case .info, .notice: .info
            case .warning: .warn
            case .error: .error
            case .critical: .fatal
            }
    }
}
