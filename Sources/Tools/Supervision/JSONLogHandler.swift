import CommandLineSupport
import Foundation
import KafkaText
import Logging

/// Writes each event as a line of JSON to standard error: `time`, `level`, `message`, and the
/// event's fields.
struct JSONLogHandler: LogHandler {
    var logLevel = Logger.Level.info
    /// Events without a component are attributed to `root`.
    var metadata: Logger.Metadata = ["component": "root"]

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let line = Self.line(
            event.level, event.message.description, metadata.merging(event.metadata ?? [:]) { $1 },
            at: Clocks.wall)
        FileHandle.standardError.write(Data((line + "\n").utf8))
    }

    static func line(
        _ level: Logger.Level, _ message: String, _ metadata: Logger.Metadata, at time: Int64
    ) -> String {
        var fields = [
            ("time", ISOInstant(milliseconds: time).text(.milliseconds)),
            ("level", names[level] ?? level.rawValue.uppercased()), ("message", message),
        ]
        fields += metadata.sorted { $0.key < $1.key }.map { ($0.key, "\($0.value)") }
        return JSONValue.object(JSONObject(fields.map { ($0, .string($1)) })).description
    }

    /// Levels as Kafka names them.
    private static let names: [Logger.Level: String] = [
        .notice: "INFO", .warning: "WARN", .critical: "FATAL",
    ]
}

extension LoggingSystem {
    /// Sends this process's log to standard error, in the format that `martlet.log.format` names.
    package static func bootstrap(format: String?) {
        if format == "json" {
            bootstrap { _ in JSONLogHandler() }
        } else {
            bootstrap { StreamLogHandler.standardError(label: $0) }
        }
    }
}
