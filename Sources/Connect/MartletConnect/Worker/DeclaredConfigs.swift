import ConnectWorkerCore
import Synchronization

/// The connector configs of a program's file, which replace the stored ones when it starts.
///
/// Until they have, the worker holds back those connectors and their tasks. They would otherwise
/// run briefly with the previous file's settings, and copy or skip records that they must not. Only
/// the group's leader can replace a config, so a follower runs the stored one.
final class DeclaredConfigs: Sendable {
    /// How long after its start a worker holds back stored configs.
    private static let timeout = Duration.seconds(60)
    private static let interval = Duration.milliseconds(50)
    /// The wait from which a task's status has the reason.
    private static let reportDelay = Duration.seconds(5)

    private let configs: [[String: String]]
    private let deadline = ContinuousClock.now + timeout
    /// The connectors whose declared config could not be stored.
    private let rejected = Mutex<Set<String>>([])

    init(_ configs: [[String: String]]) { self.configs = configs }

    /// Lets a connector run with its stored config, because the declared one could not be stored.
    func reject(_ name: String) { rejected.withLock { _ = $0.insert(name) } }

    /// Waits while a connector's stored `config` is about to be replaced. Returns whether it has
    /// been.
    func waitForReplacement(
        of config: [String: String], _ name: String, in worker: Worker
    ) async throws -> Bool {
        guard let declared = declared(name), declared != config else { return false }
        while mayReplace(name, worker) {
            if worker.update({ $0.config(of: name) }) != config { return true }
            try await Task.sleep(for: Self.interval)
        }
        return false
    }

    /// Waits while a task's config stems from a connector config that is replaced, or is about to
    /// be. Such a task is cancelled once the new task configs are applied.
    func waitWhileOutdated(_ id: TaskID, run: UInt64, in worker: Worker) async throws {
        guard let declared = declared(id.connector) else { return }
        var reportAt: ContinuousClock.Instant? = .now + Self.reportDelay
        while isOutdated(id, run: run, declared, worker) {
            if let due = reportAt, due <= .now {
                reportAt = nil
                let trace = "The task is waiting until its connector has applied the edited file"
                worker.update { $0.taskIsRetrying(run: run, trace) }
            }
            try await Task.sleep(for: Self.interval)
        }
        if reportAt == nil { worker.update { $0.taskIsRetrying(run: run, nil) } }
    }

    private func isOutdated(
        _ id: TaskID, run: UInt64, _ declared: [String: String], _ worker: Worker
    ) -> Bool {
        let mayReplace = mayReplace(id.connector, worker)
        return worker.update { core in
            guard core.isWanted(run: run) else { return true }
            return core.appliedConfig(of: id.connector) != declared
                && (core.config(of: id.connector) == declared || mayReplace)
        }
    }

    private func mayReplace(_ name: String, _ worker: Worker) -> Bool {
        .now < deadline && !rejected.withLock { $0.contains(name) }
            && worker.updateCluster { cluster, _ in cluster.isLeader }
    }

    private func declared(_ name: String) -> [String: String]? {
        configs.first { $0["name"] == name }
    }
}
