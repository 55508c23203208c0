import ConnectWorkerCore
import Foundation
import KafkaConfig
import KafkaText
public import Logging
import MartletClient

/// A distributed-mode worker, like Kafka's `connect-distributed.sh`. The workers of a group share
/// connectors, and store configs, source offsets and statuses in three topics.
///
///     let worker = try await DistributedWorker.start(
///         properties: try StandaloneWorker.properties(of: "worker.properties"))
///     await worker.stop()
public final class DistributedWorker: Sendable {
    private let cluster: WorkerCluster
    /// The worker's operations, which a worker without listeners has too.
    let api: ConnectAPI
    private let listeners: RESTListeners
    private let performer: Task<Void, Never>
    /// The URLs of the REST listeners: `http://HOST:PORT` or `https://…`.
    public let addresses: [String]
    /// Whether the advertised address is a loopback address, unreachable from other hosts.
    var isLocal: Bool { api.workerID.hasPrefix("localhost:") || api.workerID.hasPrefix("127.") }

    private init(
        _ api: ConnectAPI, _ cluster: WorkerCluster, _ listeners: RESTListeners
    ) {
        self.api = api
        self.cluster = cluster
        self.listeners = listeners
        addresses = listeners.urls
        performer = Task { await cluster.worker.run() }
    }

    /// Starts a worker, and returns once it has read the group's internal topics.
    ///
    /// - Parameters:
    ///   - properties: the worker config, as in Kafka's `connect-distributed.properties`.
    ///   - connectors: the available connector plugins.
    ///   - build: the program name and version that the REST API reports.
    ///   - hasAPI: whether to serve the REST API. Must be the same for all workers of a group.
    /// - Throws: `ConfigError` for an invalid property, `RunFailure` for an unusable topic or
    ///   address, `ClientError` if no broker responds.
    public static func start(
        properties: [String: String], connectors: [ConnectorPlugin] = StandaloneWorker.connectors,
        build: String = "martlet", levels: LogLevels = LogLevels(),
        hasAPI: Bool = true, log: Logger = Logger(label: "martlet.connect")
    ) async throws -> DistributedWorker {
        try await start(
            properties: properties, connectors: connectors, build: build, levels: levels,
            hasAPI: hasAPI, workerID: nil, foreignConnectors: [], declared: [], log: log)
    }

    /// - Parameters:
    ///   - workerID: the ID in statuses, or nil for the advertised address.
    ///   - foreignConnectors: the configs of connectors that run in other groups.
    ///   - declared: the configs that the caller is about to store.
    static func start(
        properties: [String: String], connectors: [ConnectorPlugin], build: String,
        levels: LogLevels, hasAPI: Bool, workerID: String?, foreignConnectors: [[String: String]],
        declared: [[String: String]], log: Logger
    ) async throws -> DistributedWorker {
        let (settings, variables) = try WorkerStart.settings(properties, .distributed, log)
        guard hasAPI || settings.exactlyOnceSources == .disabled else {
            throw ConfigError.invalidValue(
                name: "exactly.once.source.support", value: settings.exactlyOnceSources.rawValue,
                reason:
                    "Exactly-once source support requires the REST API for fencing tasks, which "
                    + "connect-mirror-maker does not have; run the mirror connectors in "
                    + "connect-distributed"
            )
        }
        try WorkerStart.checkConverters(settings)
        let responder = APIResponder(log)
        let listeners =
            hasAPI
            ? try WorkerStart.listen(settings, .distributed, responder, log) : RESTListeners()
        var opened: Admin?
        do {
            let clients = ClientConfigs(worker: settings.properties, connector: [:], log: log)
            let admin = try Admin(try clients.admin(clientID: "connect-worker"), logger: log)
            opened = admin
            let clusterID = try await WorkerStart.clusterID(admin, settings, log)
            let address = try settings.advertised(listeners.addresses)
            let workerID = workerID ?? address.workerID
            let offsets = try TopicOffsetStorage(
                settings.storageTopic("offset"), clients,
                clientID: "connect-\(settings.groupID)-offsets")
            let java = JavaHost(
                settings, .distributed, variables, offsets: offsets, workerID: workerID,
                clusterID: clusterID, levels: levels, log: log)
            let worker = Worker(
                WorkerEnvironment(
                    settings: settings, plugins: PluginTable(connectors: connectors),
                    catalog: .builtIn, offsets: offsets, variables: variables, java: java, log: log,
                    sourceEnded: { _ in }, foreignConnectors: foreignConnectors,
                    declared: DeclaredConfigs(declared)),
                cluster: ClusterCore(workerID: workerID))
            let cluster = try WorkerCluster(
                worker, offsets, clients, levels: levels,
                url: hasAPI ? "\(address.url)/" : WorkerCluster.noAddress)
            try await cluster.start(admin)
            let api = ConnectAPI(
                worker, cluster: cluster, admin: admin, levels: levels, workerID: workerID,
                clusterID: clusterID, build: build)
            responder.serve(api)
            responder.setReady()
            return DistributedWorker(api, cluster, listeners)
        } catch {
            listeners.close()
            await opened?.close()
            throw error
        }
    }

    /// Stops the REST API and all tasks. Other workers take over the tasks.
    public func stop() async {
        listeners.close()
        await cluster.stop()
        await performer.value
        await api.admin.close()
    }

    /// Runs a worker until SIGTERM or SIGINT, then shuts it down gracefully. Bootstraps the
    /// process's logging to standard error, with levels that the REST API controls.
    ///
    /// - Parameter ready: called with the addresses of the REST API.
    /// - Throws: the same errors as `start`.
    public static func run(
        properties: [String: String], connectors: [ConnectorPlugin] = StandaloneWorker.connectors,
        build: String = "martlet", whenReady ready: @Sendable ([String]) -> Void = { _ in }
    ) async throws {
        let levels = LogLevels()
        LoggingSystem.bootstrap { levels.handler(label: $0) }
        let worker = try await start(
            properties: properties, connectors: connectors, build: build, levels: levels)
        await WorkerStart.untilStopped(AsyncStream<Void>.makeStream()) { ready(worker.addresses) }
        await worker.stop()
    }
}
