import KafkaText
import Synchronization
import ToolSupport

/// Prints the events of the verifiable producer and consumer, one JSON object per line. Any thread
/// may call it.
final class EventPrinter: Sendable {
    private let console: Mutex<SendableConsole>

    init(_ console: Console) { self.console = Mutex(SendableConsole(console)) }

    /// Prints an event with the current time, and flushes it.
    func print(_ name: String, _ fields: [(String, JSONValue)] = []) {
        let head: [(String, JSONValue)] = [
            ("timestamp", .integer(Clocks.wall)), ("name", .string(name)),
        ]
        let line = JSONValue.object(JSONObject(head + fields)).description
        console.withLock { $0.print([line]) }
    }
}

extension ParsedOptions {
    /// Returns the client configs in the file of `--command-config` or of its `deprecated` name.
    func clientConfigs(
        deprecated: String, _ console: Console
    ) throws(Failure) -> [String: String] {
        try forbid(deprecated, with: ["--command-config"])
        if has(deprecated) {
            console.error("Option \(deprecated) is deprecated. Use --command-config instead.")
        }
        guard let path = value("--command-config") ?? value(deprecated) else { return [:] }
        return try ClientOptions.properties(path)
    }
}
