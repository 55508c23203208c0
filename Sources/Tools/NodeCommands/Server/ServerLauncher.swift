import CommandLineSupport
import ContainerImages
import Foundation
import KafkaConfig
import KafkaTLS
import KafkaText
import Logging
import MartletServer
import Supervision

/// Starts the server from the command line.
enum ServerLauncher {
    /// Runs a node until it stops, and returns the process's exit code.
    ///
    /// SIGTERM and SIGINT shut the node down gracefully; a second signal terminates the process
    /// immediately. After a fatal failure the node stops itself, with exit code 1.
    ///
    /// - Parameter container: the configuration that Kafka's container images derive from the
    ///   environment. It replaces the file's, and formats new log directories as those images do.
    static func run(
        config: String?, overrides: [(key: String, value: String)],
        container: ContainerSetup? = nil, _ code: any AddOnCode.Type, _ console: Console
    ) throws -> Int32 {
        // Configure Swift's backtracer for the child processes, before any thread reads the
        // environment. Its prompt and its symbol lookup would delay the restart of a crashed child.
        setenv("SWIFT_BACKTRACE", "interactive=no,symbolicate=fast,warnings=suppressed", 0)
        let environment = ProcessInfo.processInfo.environment
        let file = try config.map { try TextFile.properties($0) }
        let settings = try BrokerConfig(
            file: container?.entries ?? file, environment: environment,
            overrides: overrides.map { .init(key: $0.key, value: $0.value) },
            files: ProvidedFiles())
        LoggingSystem.bootstrap(format: settings.text(.martletLogFormat))
        let logger = Logger(label: "martlet")
        let ignored = container?.warnings ?? KafkaVariables(environment).warningsIfIgnored
        for warning in ignored + settings.warnings { logger.warning("\(warning)") }
        var gateway = try GatewayAddOn(settings, isDefault: config == nil)
        let connect = try ConnectAddOn(settings, environment: environment, code)
        var configuration = try starting {
            try ServerConfiguration(
                settings, workingDirectory: FileManager.default.currentDirectoryPath)
        }
        let tables = try TableAddOn(
            settings, configuration.node, isDefault: config == nil, code, logger)
        configuration.node.writesTables = tables != nil
        gateway?.warehouse = tables?.warehouse
        for warning in try container?.writeClientFiles() ?? [] { logger.warning("\(warning)") }
        try container?.formatLogDirectories(of: settings, console)
        let signals = StopSignals()
        let server = try starting {
            try Server.start(configuration, logger: logger, failed: { signals.nodeFailed($0) })
        }
        server.whenServing { signals.nodeIsServing() }
        var addOns: [Supervisor] = []
        var writer: NodeTables?
        let failure = signals.wait {
            console.print("Martlet is ready: \(readyMessage(to: server))")
            if container != nil { console.print(ContainerSetup.readyLine) }
            let rest = gateway?.launch(settings, on: server, code, console)
            console.flush()
            addOns = [rest, connect?.launch(settings, on: server, code)].compactMap { $0 }
            writer = tables?.launch(settings, on: server, code)
        }
        if let failure { logger.critical("shutting down the node after a fatal error: \(failure)") }
        // Stop the add-ons first, because they commit their offsets to this node.
        Supervisor.stop(addOns + [writer?.detach()].compactMap { $0 })
        try server.stop()
        return failure == nil ? 0 : 1
    }
}

extension ServerLauncher {
    private static func starting<Value>(_ body: () throws -> Value) throws(Failure) -> Value {
        do { return try body() } catch {
            throw Failure("The node failed to start: \(error.reason)")
        }
    }

    private static func readyMessage(to server: Server) -> String {
        let addresses = server.listeners.map { "\(HostPort(host: $0.host, port: Int($0.port)))" }
        return addresses.isEmpty
            ? "a controller of the metadata quorum"
                + (server.hasController ? "" : ", waiting for the other voters")
            : "connect clients to \(addresses.joined(separator: ", "))"
    }
}
