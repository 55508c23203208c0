import Foundation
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
            at: Date())
        FileHandle.standardError.write(Data((line + "\n").utf8))
    }

    static func line(
        _ level: Logger.Level, _ message: String, _ metadata: Logger.Metadata, at time: Date
    ) -> String {
        var fields = [
            ("time", Date.ISO8601FormatStyle(includingFractionalSeconds: true).format(time)),
            ("level", names[level] ?? level.rawValue.uppercased()), ("message", message),
        ]
        fields += metadata.sorted { $0.key < $1.key }.map { ($0.key, "\($0.value)") }
        return "{" + fields.map { "\(quoted($0.0)):\(quoted($0.1))" }.joined(separator: ",") + "}"
    }

    /// Levels as Kafka names them.
    private static let names: [Logger.Level: String] = [
        .notice: "INFO", .warning: "WARN", .critical: "FATAL",
    ]

    private static func quoted(_ text: String) -> String {
        var out = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": out += "\\\""
            case "\\": out += "\\\\"
            case "\n": out += "\\n"
            case _ where scalar.value < 32:
                let digits = String(scalar.value, radix: 16)
                out += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
            default: out.unicodeScalars.append(scalar)
            }
        }
        return out + "\""
    }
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
