import ConnectCore
import ConnectWorkerCore
import KafkaText
import KafkaWire
import MartletClient

/// Zombie fencing (KIP-618). Before the tasks of an exactly-once source start, the leader fences
/// the producers of earlier tasks, which may still run on any worker.
extension WorkerCluster {
    /// Returns the offset storage and the fencing steps that an exactly-once source task needs
    /// before it writes, or nil if exactly-once support is not enabled.
    ///
    /// - Parameter config: the connector config, with its variables resolved.
    func takeover(
        _ id: TaskID, run: UInt64, _ config: [String: String]
    ) async throws -> TaskTakeover? {
        guard settings.exactlyOnceSources == .enabled else { return nil }
        return TaskTakeover(
            offsets: try await ownTopics.storage(for: config),
            fenceEarlierTasks: { try await self.fenceEarlierTasks(of: id.connector) },
            isConfirmed: { try await self.confirms(run: run) })
    }

    /// Reads the config topic to the end, and returns whether the task instance should still run.
    /// Retries indefinitely.
    func confirms(run: UInt64) async throws -> Bool {
        try await retrying("read the config topic") { try await configs.refresh() }
        return worker.update { $0.isWanted(run: run) }
    }

    /// Retries indefinitely until all earlier tasks are fenced.
    func fenceEarlierTasks(of name: String) async throws {
        try await retrying("fence the previous tasks of connector \(name)") {
            try await requestFencing(name)
        }
    }

    private func requestFencing(_ name: String) async throws {
        let isLeader = worker.updateCluster { cluster, _ in cluster.isLeader }
        if isLeader { return try await fence(name) }
        try await sendToLeader("PUT", "connectors/\(PercentEncoding.encode(name))/fence")
    }

    /// Fences a source's earlier tasks, unless they were fenced since its task configs last
    /// changed. Runs on the leader.
    ///
    /// - Throws: `APIError` 409 if the task configs change again during fencing, or `ClientError`.
    func fence(_ name: String) async throws {
        try await configs.refresh()
        // Handle one fencing request per connector at a time, or a second request would fence a new
        // task that the first one allowed to start.
        try await fencingMutex(of: name).take {
            // Every task calls this, and a refresh is slow while a replica is unreachable.
            if worker.updateCluster({ cluster, _ in cluster.fencing(of: name) == nil }) { return }
            try await configs.refresh()
            let round = worker.updateCluster { cluster, _ in cluster.fencing(of: name) }
            guard let round else { return }
            if round.fenced > 0 {
                log.info("fencing \(round.fenced) previous tasks of connector \(name)")
                try await fence(name, tasks: round.fenced)
                try await configs.refresh()
            }
            let latest = worker.updateCluster { cluster, _ in cluster.fencing(of: name) }
            guard latest?.generation == round.generation else {
                throw APIError(
                    409,
                    "Fencing failed because new task configurations were generated for the "
                        + "connector"
                )
            }
            try await write(.fencing(name, tasks: round.recorded))
        }
    }

    private func fence(_ name: String, tasks: Int) async throws {
        let config = worker.update { $0.config(of: name) } ?? [:]
        if worker.environment.variables.keyForJava(in: config) != nil {
            // Only the JVM can resolve the connector's client settings.
            _ = try await worker.environment.javaHost().call(
                "fence", ["config": .hostConfig(config), "tasks": .int64(Int64(tasks))])
            return
        }
        let clients = ClientConfigs(
            worker: settings.properties,
            connector: try worker.environment.resolve(config), log: log)
        let ids = (0..<tasks).map { TaskID(name, $0).transactionalID(group: settings.groupID) }
        // Connect to the cluster that the tasks produce to.
        let admin = try Admin(
            clients.ofProducer.admin(clientID: "connector-worker-adminclient-\(name)"), logger: log)
        let outcome = await result { try await admin.fenceProducers(ids) }
        await admin.close()
        for (id, fenced) in try outcome.get() {
            do throws(ClientError) { try fenced.get() } catch {
                throw RunFailure("cannot fence the producer with transactional id \(id): \(error)")
            }
        }
    }
}
