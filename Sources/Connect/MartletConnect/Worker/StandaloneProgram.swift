import ConnectCore
public import ConnectWorker
import Foundation
import Logging

/// What a program runs that is a worker and nothing else:
///
///     @main struct Thermometers {
///         static func main() async {
///             await StandaloneProgram.main([ConnectorPlugin(source: Thermometer.self)])
///         }
///     }
public struct StandaloneProgram: Sendable {
    /// Of the worker.
    public var properties: [String: String]
    /// Connectors to start with.
    public var files: [String]
    public var connectors: [ConnectorPlugin]
    /// Program and version, which the REST API tells.
    public var build = "martlet"
    public var hasAPI = true
    /// Whether it ends once a source has read all that there is.
    public var endsWithSource = false

    /// Runs a worker by the arguments of the process: its properties file, and a file for each
    /// connector. What goes wrong is told on standard error, with exit code 1.
    ///
    /// - Parameter connectors: those that configs can name, beside those that come with Martlet.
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
    ///   - arguments: the worker's properties file, and a file for each connector, as for
    ///     `connect-standalone.sh`.
    ///   - connectors: those that configs can name, beside those that come with Martlet.
    /// - Throws: `RunFailure` for a file that cannot be read.
    public init(
        _ arguments: some Collection<String>, connectors: [ConnectorPlugin] = []
    ) throws(RunFailure) {
        guard let worker = arguments.first else {
            throw RunFailure("give worker.properties, and then a file for each connector")
        }
        self.init(
            properties: try StandaloneWorker.properties(of: worker),
            files: Array(arguments.dropFirst()), connectors: connectors)
    }

    /// As above, with properties at hand.
    public init(
        properties: [String: String], files: [String], connectors: [ConnectorPlugin] = []
    ) {
        self.properties = properties
        self.files = files
        self.connectors = StandaloneWorker.connectors + connectors
    }

    /// Runs until SIGTERM or SIGINT, and then ends all tasks in order. Sets up the process's
    /// logging: to standard error, by the levels of the REST API.
    ///
    /// - Parameter ready: called with the addresses of the REST API once all connectors run.
    /// - Throws: as `StandaloneWorker.start` and `add`; nothing is left running then.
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
