public import ClientCore
public import CoreMetrics
import Foundation
public import Logging
import ServiceLifecycle
public import StreamsCore
import Synchronization

/// Runs a topology on Kafka 4.2 or later, sharing the work with all instances that use the same
/// topology name.
///
///     try await StreamsApplication(topology, bootstrap: "localhost:9092").runAsProgram()
///
/// The broker distributes the tasks among the instances. An instance that stops leaves the group,
/// and the others take over its tasks immediately, restoring state from the changelogs.
public final class StreamsApplication: Sendable {
    /// The topology to run. Patterns and changelog names are resolved when the application starts.
    var topology: Topology {
        get { resolved.withLock { $0 } }
        set { resolved.withLock { $0 = newValue } }
    }
    private let resolved: Mutex<Topology>
    let startup: Startup
    let settings: StreamsSettings
    let log: Logger
    let metrics: StreamsMetrics
    let control: ApplicationControl
    /// The tasks on this instance.
    let registry = TaskRegistry()
    /// The locations of the other instances' tasks.
    let peers = Peers()

    /// - Parameter metrics: the metrics backend; defaults to the one that the process bootstrapped.
    /// - Throws: `invalidSetting`.
    public init(
        _ topology: Topology, bootstrap: String, logger: Logger = Logger(label: "martlet.streams"),
        metrics: any MetricsFactory = MetricsSystem.factory,
        configure: (inout StreamsSettings) -> Void = { _ in }
    ) throws(ClientError) {
        var settings = StreamsSettings(
            network: .init(bootstrap: try BrokerAddress.list(bootstrap)))
        configure(&settings)
        guard settings.workers > 0 else {
            throw .invalidSetting(
                key: "num.stream.threads", value: "\(settings.workers)",
                reason: "must be at least 1")
        }
        resolved = Mutex(topology)
        self.settings = settings
        self.metrics = StreamsMetrics(topology.name, metrics)
        log = logger
        control = ApplicationControl(workers: settings.workers)
        startup = Startup(declared: topology, settings: settings, control: control, log: logger)
    }

    /// Runs until `stop` is called, the task is cancelled or its service group shuts down, then
    /// commits the work in progress. While the cluster is unreachable, it warns and retries.
    ///
    /// - Throws: `TaskFailure` for a record that cannot be processed; `TopologyError` for state of
    ///   Kafka Streams that cannot be taken over; `ClientError` for a non-retriable error, such as
    ///   an authentication failure.
    public func run() async throws {
        let listener = try listen()
        defer { close(listener) }
        try await withTaskCancellationOrGracefulShutdownHandler {
            guard let prepared = try await startup.prepare() else { return }
            topology = prepared
            try await runWorkers()
        } onCancelOrGracefulShutdown: {
            self.stop()
        }
    }

    private func runWorkers() async throws {
        let processID = UUID().uuidString
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { await self.followPatterns() }
            for await number in control.starts {
                group.addTask {
                    // An unstructured task lets the worker shut down cleanly even after
                    // cancellation.
                    do { try await Task { try await self.work(number, processID) }.value } catch {
                        self.stop()
                        throw error
                    }
                }
            }
        }
    }

    /// Makes `run` commit, leave the group and return.
    public func stop() { control.stop() }

    /// Makes this instance's tasks commit and suspend processing and timers until `resume`
    /// (KIP-834). They stay assigned and serve queries, and standbys keep updating.
    public func pause() { control.isPaused = true }

    /// Resumes processing after `pause`.
    public func resume() { control.isPaused = false }

    /// The target number of workers on this instance.
    public var workers: Int { control.workers }

    /// Adds a worker, which joins the group and receives a share of the tasks (KIP-663).
    public func addWorker() { control.addWorker() }

    /// Makes the newest worker commit and leave the group.
    ///
    /// - Returns: `false` if it is the only worker, which is kept.
    @discardableResult public func removeWorker() -> Bool { control.removeWorker() }
}
