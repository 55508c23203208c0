import ConnectCore
public import ConnectWorkerCore
import Foundation
import Logging

/// The entry point of a program that only runs a standalone worker:
///
///     @main struct Thermometers {
///         static func main() async {
///             await StandaloneProgram.main([ConnectorPlugin(source: Thermometer.self)])
///         }
///     }
public struct StandaloneProgram: Sendable {
    /// The worker's properties.
    public var properties: [String: String]
    /// The config files of the initial connectors.
    public var files: [String]
    public var connectors: [ConnectorPlugin]
    /// The program name and version that the REST API reports.
    public var build = "martlet"
    public var hasAPI = true
    /// Whether the program exits once a source is exhausted.
    public var endsWithSource = false

    /// Runs a worker from the command line arguments: its properties file, then one file per
    /// connector. On failure, prints the error to standard error and exits with code 1.
    ///
    /// - Parameter connectors: the connector plugins to offer in addition to the built-in ones.
    public static func main(_ connectors: [ConnectorPlugin]) async {
        do {
            try await StandaloneProgram(CommandLine.arguments.dropFirst(), connectors: connectors)
                .run()
        } catch {
            FileHandle.standardError.write(Data("\(error)\n".utf8))
            exit(1)
        }
    }

    /// - Parameters:
    ///   - arguments: the worker's properties file, then one file per connector, as for
    ///     `connect-standalone.sh`.
    ///   - connectors: the connector plugins to offer in addition to the built-in ones.
    /// - Throws: `RunFailure` if a file cannot be read.
    public init(
        _ arguments: some Collection<String>, connectors: [ConnectorPlugin] = []
    ) throws(RunFailure) {
        guard let worker = arguments.first else {
            throw RunFailure(
                "expected a worker properties file, followed by one config file for each connector")
        }
        self.init(
            properties: try StandaloneWorker.properties(of: worker),
            files: Array(arguments.dropFirst()), connectors: connectors)
    }

    /// Creates a program from worker properties that are already loaded.
    public init(
        properties: [String: String], files: [String], connectors: [ConnectorPlugin] = []
    ) {
        self.properties = properties
        self.files = files
        self.connectors = StandaloneWorker.connectors + connectors
    }

    /// Runs until SIGTERM or SIGINT, then stops all tasks gracefully. Bootstraps the process's
    /// logging to standard error, with levels that the REST API controls.
    ///
    /// - Parameter ready: called with the addresses of the REST API once all connectors have
    ///   started.
    /// - Throws: the same errors as `StandaloneWorker.start` and `add`, after stopping the worker.
    public func run(
        whenReady ready: @Sendable ([String]) -> Void = { _ in }
    ) async throws {
        let levels = LogLevels()
        LoggingSystem.bootstrap { levels.handler(label: $0) }
        let ends = AsyncStream<Void>.makeStream()
        let worker = try await StandaloneWorker.start(
            properties: properties, connectors: connectors, build: build, levels: levels,
            hasAPI: hasAPI
        ) { _ in if endsWithSource { ends.continuation.yield() } }
        do {
            for file in files { try await worker.add(file: file) }
        } catch {
            await worker.stop()
            throw error
        }
        await WorkerStart.untilStopped(ends) {
            worker.setReady()
            ready(worker.addresses)
        }
        await worker.stop()
    }
}
