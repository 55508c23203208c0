import ConnectCore
import ConnectWorkerCore
import Foundation
import KafkaConfig
import Logging
import MartletSignals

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
    /// - Parameter ready: called with the names of the running flows, once each flow's worker has
    ///   started or failed to. A flow that failed is retried while the others run.
    /// - Throws: the same errors as `DistributedWorker.start`, after stopping all workers, if a
    ///   worker's config is invalid or no enabled flow can start.
    public func run(whenReady ready: @Sendable ([String]) -> Void = { _ in }) async throws {
        let levels = LogLevels()
        LoggingSystem.bootstrap { levels.handler(label: $0) }
        let runners = flows.flows.map {
            MirrorFlowRunner($0, of: flows, build: build, levels: levels)
        }
        let events = AsyncStream<Event>.makeStream()
        let watch = TerminationWatch { events.continuation.yield(.signal) }
        defer { watch.cancel() }
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            for runner in runners {
                group.addTask {
                    await runner.run { events.continuation.yield(.attempted(runner.flow.name, $0)) }
                }
            }
            if let properties = flows.listenerProperties {
                group.addTask { await MirrorHealth(runners: runners).serve(properties) }
            }
            try await wait(for: events.stream, ready)
        }
    }

    private enum Event {
        /// A flow's first attempt to start has ended, with its error if it failed.
        case attempted(String, (any Error)?)
        case signal
    }

    /// Returns at the first signal, and throws if the process cannot do its work.
    private func wait(for events: AsyncStream<Event>, _ ready: ([String]) -> Void) async throws {
        let all = flows.flows.map(\.name)
        let enabled = flows.flows.filter(\.isEnabled).map(\.name)
        let essential = enabled.isEmpty ? all : enabled
        var attempts = 0
        var failed: Set<String> = []
        if all.isEmpty { ready([]) }
        for await event in events {
            guard case .attempted(let name, let error) = event else { return }
            if let error {
                failed.insert(name)
                if error is ConfigError || failed.isSuperset(of: essential) { throw error }
            }
            attempts += 1
            if attempts == all.count { ready(all.filter { !failed.contains($0) }) }
        }
    }
}
