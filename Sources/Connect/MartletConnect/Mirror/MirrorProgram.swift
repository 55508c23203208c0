import ConnectCore
import ConnectWorkerCore
import Foundation
import KafkaConfig
import Logging

/// The equivalent of `connect-mirror-maker.sh`. Runs all replication flows of a config file, each
/// in its own worker. Processes with the same file share the work.
public struct MirrorProgram: Sendable {
    private let flows: MirrorFlows
    /// The program name and version.
    public var build = "martlet"

    /// - Parameters:
    ///   - file: the path of `mm2.properties`.
    ///   - clusters: the target clusters whose flows to run, or empty for all.
    /// - Throws: `RunFailure` if the file cannot be read, `ConfigError` if it defines no flows or
    ///   sets an unsupported key.
    public init(file: String, clusters: [String] = []) throws {
        flows = try MirrorFlows(try ConnectorFile.properties(file), targets: clusters)
        for config in flows.flows.flatMap(\.connectors) {
            if let first = MirrorSettings.keys.rejections(in: config).first { throw first.error }
        }
    }

    /// Runs until SIGTERM or SIGINT, then shuts down all workers gracefully. Bootstraps the
    /// process's logging to standard error.
    ///
    /// - Parameter ready: called with the flow names once their workers have started.
    /// - Throws: the same errors as `DistributedWorker.start`, after stopping all workers.
    public func run(whenReady ready: @Sendable ([String]) -> Void = { _ in }) async throws {
        let levels = LogLevels()
        LoggingSystem.bootstrap { levels.handler(label: $0) }
        var workers: [DistributedWorker] = []
        do {
            for flow in flows.flows {
                var log = Logger(label: "martlet.connect")
                log[metadataKey: "flow"] = "\(flow.name)"
                let worker = try await DistributedWorker.start(
                    properties: flow.worker, build: build, levels: levels, hasAPI: false, log: log)
                workers.append(worker)
                worker.keep(flow.connectors)
            }
        } catch {
            for worker in workers { await worker.stop() }
            throw error
        }
        let names = flows.flows.map(\.name)
        await WorkerStart.untilStopped(AsyncStream<Void>.makeStream()) { ready(names) }
        await withTaskGroup(of: Void.self) { group in
            for worker in workers { group.addTask { await worker.stop() } }
        }
    }
}
