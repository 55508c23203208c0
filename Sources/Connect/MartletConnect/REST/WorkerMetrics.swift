import ConnectCore
import ConnectWorkerCore

/// `GET /metrics`: the worker's connectors and tasks in Prometheus's text format.
extension ConnectAPI {
    private typealias Sample = (name: String, labels: [(String, String)], value: Double)

    /// How long a scrape waits for the JVM.
    private static let javaTimeout = Duration.seconds(5)

    /// Returns the states of this worker's connectors and tasks, and Apache Kafka's metrics of
    /// those in the JVM. It does not start a JVM.
    func metrics() async -> String {
        var samples = [("martlet_connect_worker_info", [("id", workerID)], 1)] + states()
        samples.append(
            ("martlet_connect_worker_problems", [], Double(cluster?.problems.count ?? 0)))
        if let java = worker.environment.java {
            let found = await javaSamples(java)
            samples += found ?? []
            samples.append(("martlet_connect_java_up", [], found == nil ? 0 : 1))
            samples.append(("martlet_connect_java_starts_total", [], Double(java.starts)))
            samples.append(("martlet_connect_java_recent_exits", [], Double(java.recentExits)))
        }
        return samples.map { sample in
            let labels = sample.labels.map { name, value in
                let escaped = value.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
                    .replacing("\n", with: "\\n")
                return "\(Self.identifier(name))=\"\(escaped)\""
            }
            let set = labels.isEmpty ? "" : "{\(labels.joined(separator: ","))}"
            return "\(Self.identifier(sample.name))\(set) \(sample.value)\n"
        }.sorted().joined()
    }

    private func states() -> [Sample] {
        worker.update { $0.names }.flatMap { name -> [Sample] in
            guard let runtime = worker.profile(of: name)?.runtime else { return [] }
            let labels = [("connector", name), ("runtime", runtime.rawValue)]
            return worker.update { core in
                guard let status = core.status(of: name) else { return [] }
                let shown = { (status: RunStatus) in
                    labels + [("status", status.state.rawValue.lowercased())]
                }
                let tasks = status.tasks.enumerated().filter { core.owns(TaskID(name, $0.offset)) }
                    .flatMap { number, task -> [Sample] in
                        let own = [("task", "\(number)")]
                        let id = TaskID(name, number)
                        let exits = worker.taskExits.count(of: id)
                        let missed = worker.missedRecords.withLock { $0[id] ?? 0 }
                        var progress: [Sample] = []
                        if let isDone = worker.caughtUp.withLock({ $0[id] }) {
                            progress = [("martlet_mirror_caught_up", labels + own, isDone ? 1 : 0)]
                        }
                        return progress + [
                            ("kafka_connect_connector_task_status", shown(task) + own, 1),
                            (
                                "martlet_connect_task_retrying", labels + own,
                                task.isRetrying ? 1 : 0
                            ),
                            ("martlet_connect_task_stalled", labels + own, task.isStalled ? 1 : 0),
                            (
                                "martlet_connect_task_missed_records_total", labels + own,
                                Double(missed)
                            ),
                            ("martlet_connect_task_recent_exits", labels + own, Double(exits)),
                        ]
                    }
                guard core.owns(name) else { return tasks }
                let isRetrying = status.connector.isRetrying
                return tasks + [
                    ("kafka_connect_connector_status", shown(status.connector), 1),
                    ("martlet_connect_connector_retrying", labels, isRetrying ? 1 : 0),
                ]
            }
        }
    }

    /// Returns nil if no JVM is running or it does not respond.
    private func javaSamples(_ java: JavaHost) async -> [Sample]? {
        guard let process = java.running else { return nil }
        do {
            let found = try await process.call(HostMessage("metrics"), timeout: Self.javaTimeout)
            return found.array?.compactMap(\.map).compactMap { metric in
                guard let group = metric["group"]?.string, let name = metric["name"]?.string,
                    case .float64(let value) = metric["value"]
                else { return nil }
                let labels = (metric["tags"]?.strings ?? [:]).sorted { $0.key < $1.key }
                return (
                    "kafka_connect_\(group.replacing("-metrics", with: ""))_\(name)",
                    labels.map { ($0.key, $0.value) }, value
                )
            }
        } catch {
            worker.environment.log.warning("cannot read the JVM's metrics: \(error)")
            return nil
        }
    }

    private static func identifier(_ name: String) -> String {
        String(name.map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "_" })
    }
}
