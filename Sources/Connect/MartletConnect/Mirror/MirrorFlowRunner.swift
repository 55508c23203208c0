import CommandBasics
import ConnectWorkerCore
import Foundation
import KafkaConfig
import Logging
import Synchronization

/// Keeps one flow of `connect-mirror-maker` running. It starts the flow's worker, stores the
/// connector configs, and restarts failed connectors and tasks, because no operator can.
final class MirrorFlowRunner: Sendable {
    /// The state of the flow in this process.
    enum State {
        /// The worker has not started, with the error of the last attempt, if any.
        case starting(error: String?)
        /// The worker runs. `errors` has the connectors whose config could not be stored.
        case running(ConnectAPI, errors: [String: String])
    }

    /// The interval at which configs and failures are checked.
    private static let interval = Duration.milliseconds(250)

    let flow: MirrorFlows.Flow
    /// `HOST/SOURCE->TARGET`, which identifies the worker in statuses, as in Kafka.
    let workerID: String
    private let log: Logger
    private let start: @Sendable () async throws -> DistributedWorker
    private let current = Mutex(State.starting(error: nil))

    /// - Parameter file: all flows of the file.
    init(_ flow: MirrorFlows.Flow, of file: MirrorFlows, build: String, levels: LogLevels) {
        var log = Logger(label: "martlet.connect")
        log[metadataKey: "flow"] = "\(flow.name)"
        let workerID = "\(ProcessInfo.processInfo.hostName)/\(flow.name)"
        self.flow = flow
        self.log = log
        self.workerID = workerID
        start = { [log] in
            try await DistributedWorker.start(
                properties: flow.worker, connectors: StandaloneWorker.connectors, build: build,
                levels: levels, hasAPI: false, workerID: workerID,
                foreignConnectors: file.allConnectors, declared: flow.connectors, log: log)
        }
    }

    var state: State { current.withLock { $0 } }

    /// Runs the flow until the calling task is cancelled, then stops its worker.
    ///
    /// - Parameter attempted: called once, with the error of the first start or nil.
    func run(attempted: @Sendable ((any Error)?) -> Void) async {
        var failures = 0
        while !Task.isCancelled {
            do {
                let worker = try await start()
                current.withLock { $0 = .running(worker.api, errors: [:]) }
                if failures == 0 {
                    attempted(nil)
                } else {
                    log.info("flow \(flow.name) has started")
                }
                await supervise(worker.api)
                return await unlessCancelled { await worker.stop() }
            } catch {
                if Task.isCancelled { return }
                failures += 1
                let problem = "cannot start flow \(flow.name): \(error)"
                current.withLock { $0 = .starting(error: problem) }
                log.error("\(problem)", metadata: ["event": "connector-failed"])
                if failures == 1 { attempted(error) }
                let delay = RestartSchedule.backoff.delay(after: failures)
                _ = await result { try await Task.sleep(for: .milliseconds(delay)) }
            }
        }
    }

    private func supervise(_ api: ConnectAPI) async {
        // A write to the config topic waits during an outage, and must delay neither restarts nor
        // the shutdown.
        let storing = Task { await storeConfigs(api) }
        defer { storing.cancel() }
        var schedule = RestartSchedule()
        repeat {
            let failed = api.worker.update { $0.failedRuns }
            for run in schedule.due(failed: failed, now: Clocks.monotonic) {
                let subject = run.task.map { "task \(TaskID(run.connector, $0))" }
                log.info("restarting the failed \(subject ?? "connector \(run.connector)")")
                api.worker.update {
                    $0.restart(
                        run.connector, connector: run.task == nil,
                        tasks: run.task.map { [$0] } ?? [])
                }
            }
        } while await pause()
    }

    /// Creates or updates the connectors until the config topic has had each of the configs. A
    /// worker writes them only while it is the leader.
    private func storeConfigs(_ api: ConnectAPI) async {
        let key = "name"
        var pending = flow.connectors.map { (name: $0[key] ?? "", config: $0) }
        var errors: [String: String] = [:]
        repeat {
            pending.removeAll { name, config in api.worker.update { $0.config(of: name) } == config
            }
            let isLeader = api.worker.updateCluster { cluster, _ in cluster.isLeader }
            let old = errors
            errors = [:]
            for (name, config) in pending where isLeader {
                let request = ConnectAPI.Request(
                    name: name, config: config, checksConnection: false)
                do throws(APIError) { _ = try await api.put(request, replaces: true) } catch {
                    let problem = "cannot configure connector \(name): \(error.message)"
                    errors[name] = problem
                    api.worker.environment.declared.reject(name)
                    if problem != old[name], !Task.isCancelled {
                        log.error("\(problem)", metadata: ["event": "connector-failed"])
                    }
                }
            }
            current.withLock { [errors] in $0 = .running(api, errors: errors) }
            if pending.isEmpty { return }
        } while await pause()
    }

    /// Waits for `interval`. Returns false if the task is cancelled.
    private func pause() async -> Bool {
        _ = await result { try await Task.sleep(for: Self.interval) }
        return !Task.isCancelled
    }
}
