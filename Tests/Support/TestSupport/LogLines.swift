public import Logging
import Synchronization

/// The lines that an application has logged.
public final class LogLines: Sendable {
    private let lines = Mutex<[String]>([])
    private let onLine: @Sendable (String) -> Void

    /// Creates an empty log, which calls `onLine` in the task that logs a line.
    public init(onLine: @escaping @Sendable (String) -> Void = { _ in }) { self.onLine = onLine }

    /// A logger that appends to these lines.
    public var logger: Logger { Logger(label: "test") { _ in Handler(owner: self) } }

    /// Returns whether a line contains `text`.
    public func contain(_ text: String) -> Bool {
        lines.withLock { $0.contains { $0.contains(text) } }
    }

    private struct Handler: LogHandler {
        let owner: LogLines
        var metadata = Logger.Metadata()
        var logLevel = Logger.Level.info

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) {
            owner.lines.withLock { $0.append("\(event.message)") }
            owner.onLine("\(event.message)")
        }
    }
}
