import Foundation
public import Logging
import Synchronization

/// Log levels that can be changed while the worker runs.
///
///     let levels = LogLevels()
///     LoggingSystem.bootstrap { levels.handler(label: $0) }
///
/// A level applies to all loggers whose labels start with its name, and the longest matching name
/// wins. `root` applies to all loggers.
public final class LogLevels: Sendable {
    struct Level: Sendable {
        /// The level's name in log4j.
        let name: String
        /// The time of the last change in milliseconds since the epoch, or nil if never changed.
        let changedMs: Int64?
        /// Nil for OFF.
        let level: Logger.Level?
    }

    private static let root = "root"
    private static let names: [String: Logger.Level?] = [
        "OFF": nil, "FATAL": .critical, "ERROR": .error, "WARN": .warning, "INFO": .info,
        "DEBUG": .debug, "TRACE": .trace, "ALL": .trace,
    ]

    private let levels: Mutex<[String: Level]>

    /// Creates levels with all loggers at INFO.
    public init() {
        levels = Mutex([Self.root: Level(name: "INFO", changedMs: nil, level: .info)])
    }

    /// All levels, sorted by logger name.
    var all: [(name: String, level: Level)] {
        levels.withLock { $0.sorted { $0.key < $1.key }.map { ($0.key, $0.value) } }
    }

    /// Sets a level by its log4j name. Returns the loggers whose level changed, or nil if the level
    /// is unknown.
    func set(_ logger: String, _ name: String) -> [String]? {
        guard let level = Self.names[name.uppercased()] else { return nil }
        let logger = logger.isEmpty || logger.lowercased() == Self.root ? Self.root : logger
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        let new = Level(name: name.uppercased(), changedMs: now, level: level)
        return levels.withLock { levels in
            let covered = levels.keys.filter { logger == Self.root || $0.hasPrefix(logger) }
            let changed = Set(covered + [logger]).filter { levels[$0]?.name != new.name }
            for name in changed { levels[name] = new }
            return changed.sorted()
        }
    }

    /// Returns a logger's minimum level, or nil if it is off.
    private func minimumLevel(_ label: String) -> Logger.Level? {
        levels.withLock { levels in
            let name = levels.keys.filter { $0 != Self.root && label.hasPrefix($0) }
                .max { $0.count < $1.count }
            return levels[name ?? Self.root]?.level
        }
    }

    /// Returns a handler that filters by these levels and writes to standard error.
    public func handler(label: String) -> any LogHandler {
        handler(label: label, over: StreamLogHandler.standardError(label: label))
    }

    /// Returns a handler that filters by these levels and forwards to `base`.
    func handler(label: String, over base: any LogHandler) -> any LogHandler {
        Handler(label: label, levels: self, base: base)
    }

    private struct Handler: LogHandler {
        let label: String
        let levels: LogLevels
        var base: any LogHandler
        /// A level that the program set for this logger only.
        var own: Logger.Level?

        var logLevel: Logger.Level {
            get { own ?? levels.minimumLevel(label) ?? .critical }
            set { own = newValue }
        }
        var metadata: Logger.Metadata {
            get { base.metadata }
            set { base.metadata = newValue }
        }
        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { base[metadataKey: key] }
            set { base[metadataKey: key] = newValue }
        }

        func log(event: LogEvent) {
            if own != nil || levels.minimumLevel(label) != nil { base.log(event: event) }
        }
    }
}
