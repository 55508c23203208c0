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
            "A worker lists the built-in connectors and Java plugins at GET /connector-plugins."
        ),
        (["kafka-jmx"], "A node serves its metrics at http://NODE:9404/metrics instead of JMX."),
        (
            ["trogdor"],
            "Generate load with kafka-producer-perf-test and kafka-consumer-perf-test instead."
        ),
        (["kafka-mirror-maker"], "Use connect-mirror-maker instead."),
        (
            ["kafka-preferred-replica-election"],
            "Use kafka-leader-election --election-type preferred instead."
        ),
        (
            ["zookeeper-server-start", "zookeeper-server-stop", "zookeeper-shell"],
            "ZooKeeper is not supported; configure KRaft with process.roles instead."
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
