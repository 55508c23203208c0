import BlockingAdmin
import KafkaText

extension ClusterSnapshot {
    /// The responses of Connect workers.
    struct ConnectState {
        /// The URLs that were specified but did not respond, with the reasons.
        var unreachable: [(url: String, reason: String)] = []
        /// The URLs of the workers that report problems, with their messages.
        var unhealthy: [(url: String, reason: String)] = []
        /// The connectors and their tasks.
        var runs: [ConnectRun] = []
        /// The series of `ConnectQueries.metrics`, by the ID of their worker.
        var metrics: [String: [MetricSample]] = [:]
    }
}

/// Checks of Connect.
extension ClusterSnapshot {
    /// The largest number of exits in ten minutes that is not a restart loop, as in the alerts.
    private static let maxRecentExits = 2.0

    /// Returns a finding for each specified worker that does not respond, and for each
    /// connector or task that no worker runs.
    func unreachableWorkers() -> [Finding] {
        connect.unreachable.map {
            Finding(subject: "worker \($0.url)", cause: "it does not respond: \($0.reason)")
        }
            + connect.runs.filter(\.isUnassigned).map { run in
                Finding(
                    subject: "connector \(run.connector)",
                    cause: (run.task.map { "task \($0)" } ?? "it") + " is assigned to no worker"
                        + (run.worker.map { ", and last ran on \($0)" } ?? ""),
                    effect: "it copies no records",
                    remedy:
                        "start its worker, or wait until scheduled.rebalance.max.delay.ms has "
                        + "passed and another takes it over")
            }
    }

    /// Returns a finding for each worker that reports problems.
    func unhealthyWorkers() -> [Finding] {
        connect.unhealthy.map { Finding(subject: "worker \($0.url)", cause: $0.reason) }
    }

    /// Returns a finding for each failed connector.
    func failedConnectors() -> [Finding] {
        connect.runs.filter { $0.task == nil && $0.state == "FAILED" }.map {
            finding($0, "it has failed", command: restarting($0))
        }
    }

    /// Returns a finding for each failed task.
    func failedTasks() -> [Finding] {
        connect.runs.compactMap { run in
            guard let task = run.task, run.state == "FAILED" else { return nil }
            return finding(run, "task \(task) has failed", command: restarting(run))
        }
    }

    /// Returns a finding for each stalled task.
    func stalledTasks() -> [Finding] {
        connect.runs.compactMap { run in
            guard let task = run.task, run.isStalled else { return nil }
            return finding(run, "task \(task) makes no progress", command: nil)
        }
    }

    /// Returns a finding for each running connector whose status has an error.
    func retryingConnectors() -> [Finding] {
        connect.runs.filter { $0.task == nil && $0.isRetrying }.map {
            finding($0, "it cannot find or prepare all of its work", command: nil)
        }
    }

    /// Returns a finding for each running task whose status has an error.
    func retryingTasks() -> [Finding] {
        connect.runs.compactMap { run in
            guard let task = run.task, run.isRetrying else { return nil }
            return finding(run, "task \(task) has an error", command: nil)
        }
    }

    /// Returns a finding for each task in a restart loop.
    func restartingTasks() -> [Finding] {
        loops(ConnectQueries.taskExits).map { worker, exits, labels in
            Finding(
                subject: "connector \(labels["connector"] ?? "?")",
                cause: "task \(labels["task"] ?? "?") has failed or lost its JVM \(exits) in the "
                    + "last ten minutes, on worker \(worker)")
        }
    }

    /// Returns a finding for each worker whose JVM is in a restart loop.
    func restartingJVMs() -> [Finding] {
        loops(ConnectQueries.jvmExits).map { worker, exits, _ in
            Finding(
                subject: "worker \(worker)",
                cause: "its JVM has exited \(exits) in the last ten minutes")
        }
    }

    /// Returns the series of a gauge of recent exits that are above the limit.
    private func loops(
        _ metric: String
    ) -> [(worker: String, exits: String, labels: [String: String])] {
        connect.metrics.sorted { $0.key < $1.key }.flatMap { worker, samples in
            samples.filter { $0.name == metric && $0.value > Self.maxRecentExits }.map {
                (worker, Formatting.count(Int64(exactly: $0.value) ?? .max, "time"), $0.labels)
            }
        }
    }

    private func finding(_ run: ConnectRun, _ cause: String, command: String?) -> Finding {
        Finding(
            subject: "connector \(run.connector)",
            cause: cause + (run.worker.map { " on worker \($0)" } ?? "")
                + (run.error.map { ": \($0)" } ?? ""), command: command)
    }

    /// Returns nil for MirrorMaker, whose worker IDs end in their flow, and which has no such API.
    private func restarting(_ run: ConnectRun) -> String? {
        guard !run.url.isEmpty, run.worker?.contains("->") != true else { return nil }
        let path = "/connectors/\(PercentEncoding.encode(run.connector))/restart"
        let url = run.url + path + "?includeTasks=true&onlyFailed=true"
        return "curl -X POST \(Formatting.quoted(url))"
    }
}
