public import ClientCore
public import CoreMetrics
import Foundation
public import Logging
import MartletClient
import ProcessSignals
public import StreamsCore

/// Runs a topology on Kafka 4.2 or later, sharing the work with all instances that use the same
/// topology name.
///
///     try await StreamsApplication(topology, bootstrap: "localhost:9092").runAsProgram()
///
/// The broker distributes the tasks among the instances. An instance that stops leaves the group,
/// and the others take over its tasks immediately, restoring state from the changelogs.
public final class StreamsApplication: Sendable {
    let topology: Topology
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
        self.topology = topology
        self.settings = settings
        self.metrics = StreamsMetrics(topology.name, metrics)
        log = logger
        control = ApplicationControl(workers: settings.workers)
    }

    /// Runs until `stop` is called or the task is cancelled, then commits the work in progress.
    ///
    /// - Throws: `TaskFailure` for a record that cannot be processed; `ClientError` for a
    ///   non-retriable error, such as an authentication failure.
    public func run() async throws {
        let listener = try listen()
        defer { close(listener) }
        let processID = UUID().uuidString
        await setStandbys()
        try await withTaskCancellationHandler {
            try await withThrowingDiscardingTaskGroup { group in
                for await number in control.starts {
                    group.addTask {
                        // An unstructured task lets the worker shut down cleanly even after
                        // cancellation.
                        do { try await Task { try await self.work(number, processID) }.value } catch
                        {
                            self.stop()
                            throw error
                        }
                    }
                }
            }
        } onCancel: {
            stop()
        }
    }

    /// Like `run`, for a standalone program: Ctrl-C and SIGTERM trigger a clean shutdown.
    public func runAsProgram() async throws {
        let watch = TerminationWatch { self.stop() }
        defer { watch.cancel() }
        try await run()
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

    /// Sets the group's standby count, since the coordinator's default is zero.
    private func setStandbys() async {
        guard let standbys = settings.standbys,
            topology.parts.contains(where: { !$0.changelogs.isEmpty })
        else { return }
        let (group, key) = (ConfigResource.group(topology.name), "streams.num.standby.replicas")
        do throws(ClientError) {
            let admin = try Admin(AdminSettings(network: settings.network), logger: log)
            defer { Task { await admin.close() } }
            let known = try await admin.describeConfigs([group], names: [key])[group]?.get()
            // Never override a value set by the operator.
            guard let entry = known?.first, entry.source != .group, entry.value != "\(standbys)"
            else { return }
            _ = try await admin.alterConfigs([group: [key: .set("\(standbys)")]])[group]?.get()
        } catch {
            log.notice(
                "cannot enable standby replicas through the group config \(key): \(error)")
        }
    }

    /// Runs a worker, and replaces it after a transient failure.
    private func work(_ number: Int, _ processID: String) async throws {
        var mustStop: Bool { !control.wants(worker: number) }
        while !mustStop {
            let worker = try StreamsWorker(self, processID: processID, number: number)
            do { return try await worker.run() } catch let error as ClientError {
                guard error.isTransient else { throw error }
                log.warning("restarting worker \(number) after an error: \(error)")
                if !mustStop { try await Task.sleep(for: settings.network.reconnectBackoffMax) }
            } catch let error as FormatPending {
                // A format had to wait for a schema inside a processor or a store, where the record
                // cannot be retried. Restart from the committed offsets.
                log.notice("restarting worker \(number) after an error: \(error)")
                if !mustStop { try await Task.sleep(for: settings.network.reconnectBackoffMax) }
            }
        }
    }
}

extension ClientError {
    /// Whether restarting the worker, with a new producer and group member, may clear the error.
    fileprivate var isTransient: Bool {
        switch self {
        case .fenced, .transactionAborted, .logTruncated: return true
        case .broker(let error, _):
            switch error {
            case .unknownMemberID, .staleMemberEpoch, .fencedMemberEpoch, .illegalGeneration,
                .invalidProducerEpoch, .invalidTxnState, .producerFenced, .unknownProducerID:
                return true
            default: return isRetriable
            }
        default: return isRetriable
        }
    }
}
