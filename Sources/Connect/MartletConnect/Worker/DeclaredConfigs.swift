import ConnectWorkerCore

/// The connector configs of a program's file, which replace the stored ones when it starts.
///
/// Until they have, the worker holds back those connectors and their tasks. They would otherwise
/// run briefly with the previous file's settings, and copy or skip records that they must not.
struct DeclaredConfigs: Sendable {
    /// How long the stored configs are held back. Only the group's leader can replace them, which
    /// may be a process with another file.
    private static let timeout = Duration.seconds(60)
    private static let interval = Duration.milliseconds(50)

    private let configs: [[String: String]]
    private let deadline = ContinuousClock.now + timeout

    init(_ configs: [[String: String]]) { self.configs = configs }

    /// Waits while a connector's stored `config` is about to be replaced. Returns whether it has
    /// been.
    func waitForReplacement(
        of config: [String: String], _ name: String, in worker: Worker
    ) async throws -> Bool {
        guard let declared = declared(name), declared != config else { return false }
        while .now < deadline {
            if worker.update({ $0.config(of: name) }) != config { return true }
            try await Task.sleep(for: Self.interval)
        }
        return false
    }

    /// Waits while a task's config stems from a connector config that is replaced, or is about to
    /// be. Such a task is cancelled once the new task configs are applied.
    func waitWhileOutdated(_ id: TaskID, run: UInt64, in worker: Worker) async throws {
        guard let declared = declared(id.connector) else { return }
        while worker.update({ core in
            guard core.isWanted(run: run) else { return true }
            return core.appliedConfig(of: id.connector) != declared
                && (core.config(of: id.connector) == declared || .now < deadline)
        }) {
            try await Task.sleep(for: Self.interval)
        }
    }

    private func declared(_ name: String) -> [String: String]? {
        configs.first { $0["name"] == name }
    }
}
