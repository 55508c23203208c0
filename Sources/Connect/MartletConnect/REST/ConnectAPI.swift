import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import MartletClient

/// Implements Kafka Connect's REST API for a worker.
final class ConnectAPI: Sendable {
    /// A response: its status, its body, and the location of a newly created connector.
    struct Reply: Sendable {
        var status = 200
        var body: ConnectValue?
        var location: String?
    }

    let worker: Worker
    /// Nil in standalone mode.
    let cluster: WorkerCluster?
    let admin: Admin
    let levels: LogLevels
    let workerID: String
    let clusterID: String
    /// The program name and version, reported in place of Kafka's commit id.
    let build: String
    /// Serializes config validation and changes.
    let mutex = AsyncMutex()

    init(
        _ worker: Worker, cluster: WorkerCluster? = nil, admin: Admin, levels: LogLevels,
        workerID: String, clusterID: String, build: String
    ) {
        self.worker = worker
        self.cluster = cluster
        self.admin = admin
        self.levels = levels
        self.workerID = workerID
        self.clusterID = clusterID
        self.build = build
    }

    /// - Parameter body: nil if the request has no body.
    func reply(_ route: APIRoute, _ body: ConnectValue?) async throws -> Reply {
        switch route {
        case .worker:
            return Reply(
                body: .map([
                    "version": .string(ConnectVersion.kafka), "commit": .string(build),
                    "kafka_cluster_id": .string(clusterID),
                ]))
        case .health: return health()
        case .plugins, .pluginConfig, .validate: return try await plugins(route, body)
        case .loggers, .logger, .setLogger: return try await loggers(route, body)
        case .offsets, .setOffsets, .deleteOffsets: return try await offsets(route, body)
        case .create, .setConfig, .patchConfig, .setTasks:
            return try await configure(route, body)
        case .fence(let name): return try await fence(name)
        case .setTarget, .restart, .restartTask, .delete, .resetTopics:
            return try await control(route)
        default: return try await read(route)
        }
    }

    // MARK: Queries

    /// Responds with 500, as Kafka's worker does, while the worker cannot do its work (KIP-1017).
    private func health() -> Reply {
        let problems = cluster?.problems ?? []
        guard problems.isEmpty else {
            let message = "The worker is not healthy: " + problems.joined(separator: "; ")
            return Reply(
                status: 500, body: .map(["status": "unhealthy", "message": .string(message)]))
        }
        return Reply(
            body: .map([
                "status": "healthy",
                "message": "The worker has started and is ready to handle requests.",
            ]))
    }

    private func read(_ route: APIRoute) async throws(APIError) -> Reply {
        switch route {
        case .connectors(let expand): return Reply(body: await connectors(expand))
        case .connector(let name):
            _ = try known(name)
            await worker.learnPasswords(of: [name])
            return Reply(body: info(name))
        case .config(let name):
            await worker.learnPasswords(of: [name])
            let config = try known(name)
            return Reply(
                body: APIBody.properties(worker.passwords(in: config, of: name).shown(config)))
        case .tasks(let name):
            await worker.learnPasswords(of: [name])
            return Reply(body: APIBody.tasks(name, try shownTasks(name)))
        case .status(let name):
            guard let body = status(name) else {
                throw APIError(404, "No status found for connector \(name)")
            }
            return Reply(body: body)
        case .taskStatus(let id):
            let tasks = assignedStatus(id.connector)?.tasks ?? []
            guard let task = tasks.first(where: { $0.number == id.number }) else {
                throw APIError(404, "No status found for task \(id)")
            }
            return Reply(body: APIBody.taskStatus(id.number, task.status))
        case .topics(let name):
            try checkTopicTracking()
            let found =
                cluster == nil
                ? worker.update { $0.topics(of: name) }
                : worker.updateCluster { cluster, _ in cluster.statuses.topics(of: name) }
            let topics = found.map { ConnectValue.string($0) }
            return Reply(body: .map([name: .map(["topics": .array(topics)])]))
        default: preconditionFailure("the route \(route) belongs to another handler")
        }
    }

    private func shownTasks(_ name: String) throws(APIError) -> [[String: String]] {
        let current = try known(name)
        let (applied, tasks) = worker.update {
            ($0.appliedConfig(of: name), $0.taskConfigs(of: name) ?? [])
        }
        let connector = applied ?? current
        return tasks.map { task in
            worker.passwords(in: task.merging(connector) { $1 }, of: name)
                .shown(task: task, of: connector)
        }
    }

    private func connectors(_ expand: [String]) async -> ConnectValue {
        if expand.contains("info") { await worker.learnPasswords(of: worker.update { $0.names }) }
        let names = worker.update { $0.names }
        guard !expand.isEmpty else { return .array(names.map { .string($0) }) }
        var all = ConnectMap()
        for name in names {
            var parts = ConnectMap()
            if expand.contains("status") { parts["status"] = status(name) }
            if expand.contains("info") { parts["info"] = info(name) }
            all[name] = .map(parts)
        }
        return .map(all)
    }

    func info(_ name: String) -> ConnectValue {
        let kind = worker.profile(of: name)?.kind
        return APIBody.connector(name, worker.update { $0 }, kind) {
            worker.passwords(in: $0, of: name)
        }
    }

    private func status(
        _ name: String, restarting: (connector: Bool, tasks: [Int]) = (false, [])
    ) -> ConnectValue? {
        guard let status = assignedStatus(name) else { return nil }
        let profile = worker.profile(of: name)
        var body = APIBody.status(name, status, profile?.kind, restarting: restarting).map ?? [:]
        // Without Java plugins, the response has only Kafka's fields.
        if let runtime = profile?.runtime, runtime == .java || worker.environment.java != nil {
            body["runtime"] = .string(runtime.rawValue)
        }
        return .map(body)
    }

    /// Returns the status of a connector and its tasks, on whichever workers they run.
    private func assignedStatus(_ name: String) -> ConnectorStatus? {
        guard cluster == nil else {
            return worker.updateCluster { cluster, _ in cluster.status(of: name) }
        }
        let version = worker.profile(of: name)?.version
        let workerID = workerID
        func placed(_ status: RunStatus) -> AssignedStatus {
            AssignedStatus(status, workerID: workerID, version: version)
        }
        return worker.update { $0.status(of: name) }.map { status in
            ConnectorStatus(
                connector: placed(status.connector),
                tasks: status.tasks.enumerated().map { ($0, placed($1)) })
        }
    }

    /// Returns the connector's native plugin, or nil if it is not available.
    func plugin(_ name: String) -> ConnectorPlugin? {
        worker.update { $0.config(of: name) }.flatMap { config in
            try? worker.environment.plugins.connector(config)
        }
    }

    /// Returns a connector's config. Throws 404 if the connector does not exist.
    func known(_ name: String) throws(APIError) -> [String: String] {
        guard let config = worker.update({ $0.config(of: name) }) else {
            throw APIError(404, "Connector \(name) not found")
        }
        return config
    }

    private func checkTopicTracking(reset: Bool = false) throws(APIError) {
        let settings = worker.environment.settings
        guard settings.tracksTopics else { throw APIError(403, "Topic tracking is disabled.") }
        guard !reset || settings.resetsTopics else {
            throw APIError(403, "Topic tracking reset is disabled.")
        }
    }

    // MARK: Actions

    /// Writes a config change to the config topic. In standalone mode, applies it directly and
    /// waits until the resulting starts and stops have finished.
    func make(_ change: ConnectWorkerCore.ConfigChange, _ name: String) async throws(APIError) {
        if let cluster {
            try await mappingErrors { try await cluster.write(change) }
        } else {
            _ = await worker.settle(name) { $0.apply(change) }
        }
    }

    func mappingErrors(_ body: () async throws -> Void) async throws(APIError) {
        do { try await body() } catch {
            throw APIError(500, "Cannot write to the internal Connect topics: \(error)")
        }
    }

    private func control(_ route: APIRoute) async throws(APIError) -> Reply {
        switch route {
        case .setTarget(let name, let target):
            _ = try known(name)
            if target == .stopped || cluster != nil {
                try await make(.target(name, target), name)
            } else {
                worker.update { $0.apply(.target(name, target)) }
            }
            return Reply(status: target == .stopped ? 204 : 202)
        case .delete(let name):
            _ = try known(name)
            try await make(.removed(name), name)
            return Reply(status: 204)
        case .resetTopics(let name):
            try checkTopicTracking(reset: true)
            worker.update { $0.resetTopics(of: name) }
            cluster?.forgetTopics(of: name)
            return Reply(status: 202)
        case .restartTask(let id):
            _ = try known(id.connector)
            let tasks = worker.update { $0.taskConfigs(of: id.connector) ?? [] }
            guard tasks.indices.contains(id.number) else {
                throw APIError(404, "Task \(id) not found")
            }
            _ = await worker.settle(id.connector) {
                $0.restart(id.connector, connector: false, tasks: [id.number])
            }
            return Reply(status: 204)
        case .restart(let name, let includesTasks, let onlyFailed):
            return try await restart(name, includesTasks, onlyFailed)
        default: preconditionFailure("the route \(route) belongs to another handler")
        }
    }

    private func fence(_ name: String) async throws -> Reply {
        _ = try known(name)
        // A worker that has not started its JVM may not know the kind of a Java connector.
        guard let profile = worker.profile(of: name),
            profile.kind == .source || profile.kind == nil && profile.runtime == .java
        else {
            throw APIError(400, "Connector \(name) is not a source connector")
        }
        guard let cluster, worker.environment.settings.exactlyOnceSources == .enabled else {
            throw APIError(
                400, "This worker does not have exactly-once source support enabled.")
        }
        try await cluster.fence(name)
        return Reply(status: 204)
    }

    private func restart(
        _ name: String, _ includesTasks: Bool, _ onlyFailed: Bool
    ) async throws(APIError) -> Reply {
        guard let status = assignedStatus(name) else {
            throw APIError(404, "Connector \(name) not found")
        }
        let plan = status.restartPlan(includesTasks: includesTasks, onlyFailed: onlyFailed)
        guard includesTasks || onlyFailed else {
            let failure = await worker.settle(name) {
                $0.restart(name, connector: true, tasks: [])
            }
            if let failure { throw APIError(500, failure) }
            return Reply(status: 204)
        }
        let body = self.status(name, restarting: plan)
        if let cluster {
            try await mappingErrors {
                try await cluster.write(
                    .restart(name, includesTasks: includesTasks, onlyFailed: onlyFailed))
            }
        } else {
            worker.update { $0.restart(name, connector: plan.connector, tasks: plan.tasks) }
        }
        return Reply(status: 202, body: body)
    }
}
