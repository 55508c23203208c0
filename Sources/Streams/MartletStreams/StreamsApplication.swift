public import ClientCore
public import CoreMetrics
import Foundation
public import Logging
import MartletClient
import ProcessSignals
public import StreamsCore

/// Runs a topology on a cluster of Kafka 4.2 or later, together with all other instances that have
/// the topology's name.
///
///     try await StreamsApplication(topology, bootstrap: "localhost:9092").runAsProgram()
///
/// The broker shares the tasks out among the instances. An instance that stops leaves the group,
/// and others go on with its tasks at once; states come back from their changelogs.
public final class StreamsApplication: Sendable {
    let topology: Topology
    let settings: StreamsSettings
    let log: Logger
    let metrics: StreamsMetrics
    let orders: Orders
    /// The tasks that run here.
    let registry = TaskRegistry()
    /// Where the others run.
    let peers = Peers()

    /// - Parameter metrics: where metrics go; what the process has been given by default.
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
                reason: "at least one has to work")
        }
        self.topology = topology
        self.settings = settings
        self.metrics = StreamsMetrics(topology.name, metrics)
        log = logger
        orders = Orders(workers: settings.workers)
    }

    /// Works until `stop` is called or the task is cancelled; what was begun is committed then.
    ///
    /// - Throws: `TaskFailure` for a record that cannot be processed; `ClientError` for what a
    ///   retry does not change, such as a login that fails.
    public func run() async throws {
        let listener = try listen()
        defer { close(listener) }
        let processID = UUID().uuidString
        await setStandbys()
        try await withTaskCancellationHandler {
            try await withThrowingDiscardingTaskGroup { group in
                for await number in orders.starts {
                    group.addTask {
                        // A task of its own: what is under way ends in order, also when cancelled.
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

    /// The same for a program that does nothing else: Ctrl-C and SIGTERM stop it in order.
    public func runAsProgram() async throws {
        let watch = TerminationWatch { self.stop() }
        defer { watch.cancel() }
        try await run()
    }

    /// Has `run` commit, leave the group and return.
    public func stop() { orders.stop() }

    /// Has the tasks of this instance commit and then process nothing, timers included, until
    /// `resume` (KIP-834). They stay here and answer queries, and copies are kept in step.
    public func pause() { orders.isPaused = true }

    /// Ends a `pause`.
    public func resume() { orders.isPaused = false }

    /// How many workers this instance is to have.
    public var workers: Int { orders.workers }

    /// Has one more member join the group, which gives it its share of the tasks (KIP-663).
    public func addWorker() { orders.addWorker() }

    /// Has the newest worker commit and leave the group.
    ///
    /// - Returns: `false` where it is the only one, which stays.
    @discardableResult public func removeWorker() -> Bool { orders.removeWorker() }

    /// Asks the coordinator for standbys: its default is none.
    private func setStandbys() async {
        guard let standbys = settings.standbys,
            topology.parts.contains(where: { !$0.changelogs.isEmpty })
        else { return }
        let (group, key) = (ConfigResource.group(topology.name), "streams.num.standby.replicas")
        do throws(ClientError) {
            let admin = try Admin(AdminSettings(network: settings.network), logger: log)
            defer { Task { await admin.close() } }
            let known = try await admin.describeConfigs([group], names: [key])[group]?.get()
            // The operator's choice stays.
            guard let entry = known?.first, entry.source != .group, entry.value != "\(standbys)"
            else { return }
            _ = try await admin.alterConfigs([group: [key: .set("\(standbys)")]])[group]?.get()
        } catch {
            log.notice(
                "no standby copies of states: \(key) of the group cannot be set: \(error)")
        }
    }

    /// Runs a worker, and another one after a failure that may pass.
    private func work(_ number: Int, _ processID: String) async throws {
        var mustStop: Bool { !orders.wants(worker: number) }
        while !mustStop {
            let worker = try StreamsWorker(self, processID: processID, number: number)
            do { return try await worker.run() } catch let error as ClientError {
                guard error.mayPass else { throw error }
                log.warning("worker \(number) begins anew: \(error)")
                if !mustStop { try await Task.sleep(for: settings.network.reconnectBackoffMax) }
            } catch let error as FormatPending {
                // It came up where no record can wait: within a step, or in a state.
                log.notice("worker \(number) begins anew: \(error)")
                if !mustStop { try await Task.sleep(for: settings.network.reconnectBackoffMax) }
            }
        }
    }
}

extension ClientError {
    /// Whether a new producer and member may do better.
    fileprivate var mayPass: Bool {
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
