import ConnectWorker
import Foundation
import KafkaConfig
public import Logging
import MartletClient

/// One of several workers that share connectors, as Kafka's `connect-distributed.sh`: what is to
/// run, how far sources were read and how all of it goes is in three topics.
///
///     let worker = try await DistributedWorker.start(
///         properties: try StandaloneWorker.properties(of: "worker.properties"))
///     await worker.stop()
public final class DistributedWorker: Sendable {
    private let cluster: WorkerCluster
    private let api: ConnectAPI
    private let listeners: RESTListeners
    private let performer: Task<Void, Never>
    /// Where the REST API listens, `http://HOST:PORT` or `https://…`.
    public let addresses: [String]
    /// Whether only workers on this machine can reach it.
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

    /// Starts a worker, once it has read all that the others of its group share.
    ///
    /// - Parameters:
    ///   - properties: as Kafka's `connect-distributed.properties`.
    ///   - connectors: those that configs can name.
    ///   - build: program and version, which the REST API tells.
    ///   - hasAPI: whether there is a REST API at all. A group either has it in all workers or in
    ///     none.
    /// - Throws: `ConfigError` for a property that cannot be used, `RunFailure` for a topic or an
    ///   address that is not fit, `ClientError` when no broker answers.
    public static func start(
        properties: [String: String], connectors: [ConnectorPlugin] = StandaloneWorker.connectors,
        build: String = "martlet", levels: LogLevels = LogLevels(),
        hasAPI: Bool = true, log: Logger = Logger(label: "martlet.connect")
    ) async throws -> DistributedWorker {
        let variables = ConfigVariables(
            worker: properties, files: MachineFiles(),
            environment: ProcessInfo.processInfo.environment)
        let settings = try WorkerSettings(try variables.resolve(properties), .distributed)
        if !settings.unused.isEmpty {
            log.warning("no effect here: \(settings.unused.joined(separator: ", "))")
        }
        guard hasAPI || settings.exactlyOnceSources == .disabled else {
            throw ConfigError.invalidValue(
                name: "exactly.once.source.support", value: settings.exactlyOnceSources.rawValue,
                reason: "Workers without a REST API cannot fence each other's tasks: run the "
                    + "connectors of connect-mirror-maker in connect-distributed")
        }
        // Both converters are there.
        _ = try RecordPipeline([:], worker: settings.properties, .builtIn)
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
            let offsets = try TopicOffsetStorage(
                settings.storageTopic("offset"), clients,
                clientID: "connect-\(settings.groupID)-offsets")
            let worker = Worker(
                WorkerEnvironment(
                    settings: settings, plugins: PluginTable(connectors: connectors),
                    catalog: .builtIn, offsets: offsets, variables: variables, log: log,
                    sourceEnded: { _ in }),
                cluster: ClusterCore(workerID: address.name))
            let cluster = try WorkerCluster(
                worker, offsets, clients, levels: levels,
                url: hasAPI ? "\(address.url)/" : WorkerCluster.noAddress)
            try await cluster.start(admin)
            let api = ConnectAPI(
                worker, cluster: cluster, admin: admin, levels: levels, workerID: address.name,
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

    /// Has the group run connectors with these configs, whoever leads it.
    func keep(_ configs: [[String: String]]) {
        let (api, cluster) = (api, cluster)
        Task {
            for config in configs {
                let name = config["name"] ?? ""
                while cluster.worker.update({ $0.config(of: name) }) != config {
                    let isLeader = cluster.worker.updateCluster { cluster, _ in cluster.isLeader }
                    if isLeader {
                        let request = ConnectAPI.Request(name: name, config: config)
                        do throws(APIError) { _ = try await api.put(request, replaces: true) } catch
                        {
                            api.worker.environment.log.error(
                                "\(name) is not set up: \(error.message)")
                        }
                    }
                    try await Task.sleep(for: .milliseconds(500))
                }
            }
        }
    }

    /// Ends all tasks, which others take over, and the REST API.
    public func stop() async {
        listeners.close()
        await cluster.stop()
        await performer.value
        await api.admin.close()
    }

    /// Runs a worker until SIGTERM or SIGINT, and then ends it in order. Sets up the process's
    /// logging: to standard error, by the levels of the REST API.
    ///
    /// - Parameter ready: called with the addresses of the REST API.
    /// - Throws: as `start`.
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
