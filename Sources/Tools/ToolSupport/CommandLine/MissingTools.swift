/// Apache Kafka scripts that Martlet has no equivalent for yet. Links with their names print an
/// error and a remedy, instead of the shell's "No such file or directory".
package enum MissingTools {
    /// Names without `.sh`, and what to do instead.
    private static let remedies: [(names: [String], remedy: String)] = [
        (
            ["connect-internal-topics"],
            "Workers create their internal topics at startup; run connect-distributed."
        ),
        (
            ["connect-plugin-path"],
            "Connectors are built into the binary; a worker lists them at GET /connector-plugins."
        ),
        (["kafka-server-stop"], "Stop a node with Ctrl-C, kill PID or systemctl stop martlet."),
        (
            ["kafka-share-groups", "kafka-console-share-consumer"],
            "Use consumer groups and kafka-consumer-groups instead."
        ),
        (["kafka-run-class"], "Martlet has no Java classes; 'martlet help' lists its commands."),
    ]

    /// All names, with and without `.sh`.
    package static var linkNames: [String] {
        remedies.flatMap(\.names).flatMap { [$0, $0 + ".sh"] }
    }

    /// Returns the error for an unsupported script, or nil for any other name.
    package static func failure(for name: String) -> Failure? {
        let plain = name.hasSuffix(".sh") ? String(name.dropLast(3)) : name
        return remedies.first { $0.names.contains(plain) }.map {
            Failure("Martlet does not provide \(plain).", remedy: $0.remedy)
        }
    }
}
