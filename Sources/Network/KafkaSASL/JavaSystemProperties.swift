import KafkaText

/// The `-Dname=value` options that Kafka's start scripts pass to the JVM from `KAFKA_OPTS`.
public struct JavaSystemProperties: Sendable {
    private var values = UTF8Dictionary<String>()

    /// Reads `KAFKA_OPTS`, and the variables that Java reads before it (`JAVA_TOOL_OPTIONS`) and
    /// Kafka's scripts pass after it (`EXTRA_ARGS`). As in those scripts, whitespace separates
    /// options, quotes have no meaning, and the last value of a repeated name wins.
    public init(environment: [String: String]) {
        values["user.home"] = environment["HOME"]
        values["user.name"] = environment["USER"]
        values["user.dir"] = environment["PWD"]
        let options = ["JAVA_TOOL_OPTIONS", "KAFKA_OPTS", "EXTRA_ARGS"].flatMap { variable in
            Array((environment[variable] ?? "").utf8).split { $0 <= UInt8(ascii: " ") }
        }
        for option in options where option.starts(with: "-D".utf8) {
            let name = option.dropFirst(2).prefix { $0 != UInt8(ascii: "=") }
            let value = option[name.endIndex...].dropFirst()
            values[String(decoding: name, as: UTF8.self)] = String(decoding: value, as: UTF8.self)
        }
    }

    /// The value of a property, or nil if it is not set.
    public subscript(name: String) -> String? { values[name] }

    /// The path in `java.security.auth.login.config`, without the `=` or `file:` that Java allows
    /// before it. Nil if the property is not set.
    public var jaasFilePath: String? {
        guard var path = self["java.security.auth.login.config"]?[...] else { return nil }
        path.trimPrefix("=")
        return Self.path(ofFileURL: String(path)) ?? String(path)
    }

    /// Returns the path of `file:/path` or `file:///path`, or `nil` for any other text.
    package static func path(ofFileURL url: String) -> String? {
        guard url.lowercased().hasPrefix("file:") else { return nil }
        return String(url.dropFirst("file:".count).trimmingPrefix("//"))
    }
}
