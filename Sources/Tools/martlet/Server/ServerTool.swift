import ToolSupport

/// `martlet server`, `kafka-server-start.sh`.
enum ServerTool: Tool {
    static let name = "server"
    static let kafkaNames = ["kafka-server-start"]
    static let summary = "Start a node."
    static let allowsOperands = true
    static let options: [OptionSpec] = [
        .value(
            "--config", "-c", label: "file",
            help: "The node's server.properties, which may also be given without this option, "
                + "as in Kafka. Without a file, starts a combined node on localhost:9092 with "
                + "its data in ./data."),
        .value(
            "--override", label: "key=value",
            help: "A config that overrides the file. May be repeated.", isRepeatable: true),
        .flag(
            "--container",
            help: "Apply KAFKA_* and KAFKA_CFG_* variables and format new log directories, as "
                + "Kafka's container images do. The entry point of Martlet's image passes it."),
        .daemon,
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        try options.rejectDaemon()
        let files = (options.value("--config").map { [$0] } ?? []) + options.operands
        guard files.count <= 1 else {
            throw Failure.usage("Specify at most one properties file; got \(files.count).")
        }
        var overrides: [(key: String, value: String)] = []
        for text in options.values("--override") {
            let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2, !parts[0].isEmpty else {
                throw Failure.usage("--override expects key=value, not '\(text)'.")
            }
            overrides.append((String(parts[0]).trimmed, String(parts[1]).trimmed))
        }
        let isContainer = options.has("--container")
        guard !isContainer || !files.isEmpty else {
            throw Failure.usage("--container requires --config.")
        }
        return try ServerLauncher.run(
            config: files.first, overrides: overrides, isContainer: isContainer, console)
    }
}

extension OptionSpec {
    /// The `-daemon` flag of Kafka's start scripts, which is parsed only to be rejected.
    static let daemon = OptionSpec.flag(
        "-daemon", help: "Not supported: use a service manager.", isHidden: true)
}

extension ParsedOptions {
    /// Throws if `-daemon` is given.
    func rejectDaemon() throws(Failure) {
        guard has("-daemon") else { return }
        throw Failure(
            "-daemon is not supported.", remedy: "Run martlet under systemd, nohup or '&'.")
    }
}
