import CProcessCalls
import ContainerImages
import Foundation
import KafkaText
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
        .value(
            "--configure-only", label: "file",
            help: "With --container: write the resulting configs to this file, and exit.",
            isHidden: true),
        .flag(
            "--configured",
            help: "With --container: apply no variables, as --configure-only wrote the file.",
            isHidden: true),
        .value(
            "--container-root", label: "directory",
            help: "With --container: the directory that contains the images' fixed paths.",
            isHidden: true),
        .daemon,
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        try options.rejectDaemon()
        let files = (options.value("--config").map { [$0] } ?? []) + options.operands
        guard files.count <= 1 else {
            throw Failure.usage("Specify at most one properties file; got \(files.count).")
        }
        let overrides = try options.overrides()
        let container = try container(options, config: files.first)
        if let container, let path = options.value("--configure-only") {
            for warning in container.warnings { console.error(warning) }
            try TextFile.write(path, PropertiesFile.write(container.entries), isSecret: true)
            return 0
        }
        // Each arena keeps about as much memory as its threads have ever needed at once. With
        // glibc's eight for each core, every idle I/O thread would keep that of its largest job.
        mt_limit_arenas(Int32(ProcessInfo.processInfo.activeProcessorCount) + 2)
        return try ServerLauncher.run(
            config: files.first, overrides: overrides, container: container, console)
    }

    /// Returns the configuration that `--container` selects; nil without that option.
    private static func container(
        _ options: ParsedOptions, config: String?
    ) throws(Failure) -> ContainerSetup? {
        guard options.has("--container") else {
            let dependent = ["--configure-only", "--configured", "--container-root"]
            guard let option = dependent.first(where: options.has) else { return nil }
            throw .usage("\(option) requires --container.")
        }
        guard let config else { throw .usage("--container requires --config.") }
        let file = try TextFile.properties(config)
        let environment = ProcessInfo.processInfo.environment
        if options.has("--configured") {
            return ContainerSetup(configured: file, environment: environment)
        }
        return try ContainerSetup(
            file: file, environment: environment, root: options.value("--container-root") ?? "")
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
