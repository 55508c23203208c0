import ConnectCore
import ConnectWorkerCore
import Logging

/// The read-only endpoints of `connect-mirror-maker`: a worker's health, metrics and statuses, for
/// all flows of the process. They show no configs. A connector is named like its keys in the file:
/// `east->west.MirrorSourceConnector`.
struct MirrorHealth: Sendable {
    /// The time between attempts to open the listeners.
    private static let listenInterval = Duration.seconds(5)

    let runners: [MirrorFlowRunner]

    /// Serves the endpoints until the calling task is cancelled. If the listeners cannot be opened,
    /// it logs the error and retries, and the flows are not affected.
    ///
    /// - Parameter properties: the worker properties that configure the listeners.
    func serve(_ properties: [String: String]) async {
        let log = Logger(label: "martlet.connect")
        let responder = APIResponder(log, mirror: self)
        var listeners: RESTListeners?
        var lastError: String?
        while !Task.isCancelled {
            do {
                if listeners == nil {
                    let settings = try WorkerStart.settings(properties, .distributed, log).0
                    let opened = try WorkerStart.listen(settings, .distributed, responder, log)
                    log.info("serving health and metrics on \(opened.urls.joined(separator: ", "))")
                    listeners = opened
                }
            } catch {
                if "\(error)" != lastError {
                    log.error("mirroring without health endpoints, and retrying: \(error)")
                }
                lastError = "\(error)"
            }
            _ = await result { try await Task.sleep(for: Self.listenInterval) }
        }
        listeners?.close()
    }

    /// - Throws: 404 for an unknown connector, 405 for any route but the health and the statuses.
    func reply(_ route: APIRoute) async throws -> ConnectAPI.Reply {
        switch route {
        case .health: return try await health()
        case .connectors(expand: []):
            return .init(body: .array(statuses().map { .string($0.name) }))
        case .connectors(expand: ["status"]):
            var all = ConnectMap()
            for (name, status) in statuses() { all[name] = .map(["status": status]) }
            return .init(body: .map(all))
        case .status(let name):
            guard let found = statuses().first(where: { $0.name == name }) else {
                throw APIError(404, "No status found for connector \(name)")
            }
            return .init(body: found.status)
        default:
            throw APIError(
                405,
                "connect-mirror-maker serves only GET /health, /metrics, /connectors?expand=status "
                    + "and /connectors/NAME/status; change its file and restart it")
        }
    }

    /// Returns the response of the first flow that is starting or unhealthy, as its worker would.
    private func health() async throws -> ConnectAPI.Reply {
        func problem(_ code: Int, _ status: String, _ message: String) -> ConnectAPI.Reply {
            .init(
                status: code, body: .map(["status": .string(status), "message": .string(message)]))
        }
        var reply = ConnectAPI.Reply()
        for runner in runners {
            let flow = "Flow \(runner.flow.name)"
            if let error = runner.failures.first?.error {
                return problem(500, "unhealthy", "\(flow): \(error)")
            }
            guard case .running(let api, _) = runner.state else {
                return problem(503, "starting", "\(flow) is still starting.")
            }
            reply = try await api.reply(.health, nil)
            guard reply.status == 200 else {
                let message = reply.body?.map?["message"]?.string ?? ""
                return problem(reply.status, "unhealthy", "\(flow): \(message)")
            }
        }
        return reply
    }

    /// Returns the statuses of the flows' connectors, on whichever processes they run.
    private func statuses() -> [(name: String, status: ConnectValue)] {
        var all: [(name: String, status: ConnectValue)] = []
        for runner in runners {
            var found: [String: ConnectorStatus] = [:]
            if case .running(let api, _) = runner.state {
                for name in api.worker.update({ $0.names }) {
                    found[name] = api.worker.updateCluster { cluster, _ in cluster.status(of: name)
                    }
                }
            }
            for (name, error) in runner.failures {
                found[name] = ConnectorStatus(
                    connector: .init(RunStatus(.failed, trace: error), workerID: runner.workerID),
                    tasks: found[name]?.tasks ?? [])
            }
            for (connector, status) in found.sorted(by: { $0.key < $1.key }) {
                let name = "\(runner.flow.name).\(connector)"
                all.append((name, APIBody.status(name, status, .source)))
            }
        }
        return all
    }

    /// Returns the metrics of all workers, each with the label `flow`.
    func metrics() async -> String {
        var lines: Set<String> = []
        for runner in runners {
            var text = runner.failures.map { name, _ in
                "kafka_connect_connector_status{connector=\"\(name)\",runtime=\"native\","
                    + "status=\"failed\"} 1.0\n"
            }.joined()
            if case .running(let api, _) = runner.state { text += await api.metrics() }
            let flow = runner.flow.name.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
            for line in text.split(separator: "\n") {
                let name = line.prefix { $0 != "{" && $0 != " " }
                let rest = line.dropFirst(name.count)
                let others = rest.first == "{" ? ",\(rest.dropFirst())" : "}\(rest)"
                lines.insert("\(name){flow=\"\(flow)\"\(others)\n")
            }
        }
        return lines.sorted().joined()
    }
}

extension MirrorFlowRunner {
    /// The connectors that have failed before a worker could run them, sorted.
    fileprivate var failures: [(name: String, error: String)] {
        switch state {
        case .starting(let error):
            error.map { error in MirrorFlows.connectorNames.sorted().map { ($0, error) } } ?? []
        case .running(_, let errors): errors.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        }
    }
}
