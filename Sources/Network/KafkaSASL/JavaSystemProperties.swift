import KafkaText

/// The `-Dname=value` options that Kafka's start scripts pass to the JVM from `KAFKA_OPTS`.
public struct JavaSystemProperties: Sendable {
    private var values = UTF8Dictionary<String>()

    /// Reads `KAFKA_OPTS`. As in Kafka's scripts, whitespace separates options, quotes have no
    /// meaning, and the last value of a repeated name wins.
    public init(environment: [String: String]) {
        let options = (environment["KAFKA_OPTS"] ?? "").utf8.split { $0 <= UInt8(ascii: " ") }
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
        for prefix in ["=", "file://", "file:"] { path.trimPrefix(prefix) }
        return String(path)
    }
}
