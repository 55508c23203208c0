import CProcessCalls
import CommandLineSupport
import ContainerImages
import Foundation
import KafkaText

/// Returns the tools that start and stop a node.
package func serverTools<AddOns: AddOnCode>(_: AddOns.Type) -> [any Tool.Type] {
    [ServerTool<AddOns>.self, ServerStopTool.self]
}

/// `martlet server`, `kafka-server-start.sh`.
private enum ServerTool<AddOns: AddOnCode>: Tool {
    static var name: String { ServerCommand.name }
    static var kafkaNames: [String] { [ServerCommand.kafkaName] }
    static var summary: String { "Start a node." }
    static var allowsOperands: Bool { true }
    static var options: [OptionSpec] { ServerCommand.options }

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        try ServerCommand.run(invocation.options, AddOns.self, console)
    }
}

/// The command line of a node.
enum ServerCommand {
    static let name = "server"
    static let kafkaName = "kafka-server-start"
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

    /// Runs a node until it stops, and returns the exit code.
    static func run(_ options: ParsedOptions, _ code: any AddOnCode.Type, _ console: Console) throws
        -> Int32
    {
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
            config: files.first, overrides: overrides, container: container, code, console)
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
