import ConnectCore
public import ConnectWorkerCore
import Foundation
import KafkaConfig
import KafkaText
public import Logging
import MartletClient
import Synchronization

/// A standalone-mode worker, like Kafka's `connect-standalone.sh`. It runs connectors that are
/// added from files or through its REST API.
///
///     let worker = try await StandaloneWorker.start(
///         properties: try StandaloneWorker.properties(of: "worker.properties"),
///         connectors: StandaloneWorker.connectors + [ConnectorPlugin(source: Thermometer.self)])
///     try await worker.add(file: "thermometer.json")
///     await worker.stop()
public final class StandaloneWorker: Sendable {
    private let worker: Worker
    let api: ConnectAPI
    private let responder: APIResponder
    private let listeners: RESTListeners
    private let performer: Task<Void, Never>
    /// The URLs of the REST listeners: `http://HOST:PORT` or `https://…`. Empty without a REST API.
    public let addresses: [String]

    private init(
        _ worker: Worker, _ api: ConnectAPI, _ responder: APIResponder, _ listeners: RESTListeners
    ) {
        self.worker = worker
        self.api = api
        self.responder = responder
        self.listeners = listeners
        addresses = listeners.urls
        performer = Task { await worker.run() }
    }

    /// The built-in connectors.
    public static let connectors = [
        ConnectorPlugin(source: FileSource.self), ConnectorPlugin(sink: FileSink.self),
        ConnectorPlugin(source: MirrorSource.self), ConnectorPlugin(source: MirrorCheckpoints.self),
        ConnectorPlugin(source: MirrorHeartbeats.self),
    ]

    /// Reads a worker's properties file.
    ///
    /// - Throws: `RunFailure` with the file name and the cause.
    public static func properties(of path: String) throws(RunFailure) -> [String: String] {
        try ConnectorFile.properties(path)
    }

    /// Starts a worker without connectors, and returns once a broker has responded.
    ///
    /// - Parameters:
    ///   - properties: the worker config, as in Kafka's `connect-standalone.properties`.
    ///   - connectors: the available connector plugins.
    ///   - build: the program name and version that the REST API reports.
    ///   - hasAPI: whether to serve the REST API.
    ///   - sourceEnded: called when a task's source is permanently exhausted.
    /// - Throws: `ConfigError` for an invalid property, `RunFailure` for an unusable file or
    ///   address, `ClientError` if no broker responds.
    public static func start(
        properties: [String: String], connectors: [ConnectorPlugin] = StandaloneWorker.connectors,
        build: String = "martlet", levels: LogLevels = LogLevels(), hasAPI: Bool = true,
        log: Logger = Logger(label: "martlet.connect"),
        sourceEnded: @escaping @Sendable (TaskID) -> Void = { _ in }
    ) async throws -> StandaloneWorker {
        let (settings, variables) = try WorkerStart.settings(properties, .standalone, log)
        let offsets = try FileOffsetStorage(settings.offsetsFile)
        try WorkerStart.checkConverters(settings)
        let responder = APIResponder(log)
        let listeners =
            hasAPI ? try WorkerStart.listen(settings, .standalone, responder, log) : RESTListeners()
        do {
            let clients = ClientConfigs(worker: settings.properties, connector: [:], log: log)
            let admin = try Admin(try clients.admin(clientID: "connect-worker"), logger: log)
            let workerID = try settings.advertised(listeners.addresses).workerID
            let clusterID = try await WorkerStart.clusterID(admin, settings, log)
            let environment = WorkerEnvironment(
                settings: settings, plugins: PluginTable(connectors: connectors), catalog: .builtIn,
                offsets: offsets, variables: variables,
                java: JavaHost(
                    settings, .standalone, variables, offsets: offsets, workerID: workerID,
                    clusterID: clusterID, levels: levels, log: log),
                log: log, sourceEnded: sourceEnded)
            let api = ConnectAPI(
                Worker(environment), admin: admin, levels: levels, workerID: workerID,
                clusterID: clusterID, build: build)
            responder.serve(api)
            return StandaloneWorker(api.worker, api, responder, listeners)
        } catch {
            listeners.close()
            throw error
        }
    }

    /// Creates a connector from a JSON or properties file, and waits until it has started.
    ///
    /// - Throws: `RunFailure` listing all errors of an invalid config.
    public func add(file: String) async throws(RunFailure) {
        var request = try ConnectorFile.connector(file)
        request.checksConnection = false
        do throws(APIError) { _ = try await api.put(request, replaces: false) } catch {
            throw RunFailure("\(file): \(error.message)")
        }
    }

    /// Makes `GET /health` report healthy. Call it once the initial connectors have started.
    public func setReady() { responder.setReady() }

    /// Stops the REST API and all tasks, which store their offsets first.
    public func stop() async {
        listeners.close()
        await worker.stop()
        await performer.value
        await api.admin.close()
    }
}
