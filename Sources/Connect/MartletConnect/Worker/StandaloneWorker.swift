import ConnectCore
public import ConnectWorker
import Foundation
import KafkaConfig
public import Logging
import MartletClient
import Synchronization

/// A worker of its own, as Kafka's `connect-standalone.sh`: it runs the connectors that it is
/// given, and those that come by its REST API.
///
///     let worker = try await StandaloneWorker.start(
///         properties: try StandaloneWorker.properties(of: "worker.properties"),
///         connectors: StandaloneWorker.connectors + [ConnectorPlugin(source: Thermometer.self)])
///     try await worker.add(file: "thermometer.json")
///     await worker.stop()
public final class StandaloneWorker: Sendable {
    private let worker: Worker
    private let api: ConnectAPI
    private let responder: APIResponder
    private let listeners: RESTListeners
    private let performer: Task<Void, Never>
    /// Where the REST API listens, `http://HOST:PORT` or `https://…`; empty without one.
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

    /// The connectors that come with Martlet.
    public static let connectors = [
        ConnectorPlugin(source: FileSource.self), ConnectorPlugin(sink: FileSink.self),
        ConnectorPlugin(source: MirrorSource.self), ConnectorPlugin(source: MirrorCheckpoints.self),
        ConnectorPlugin(source: MirrorHeartbeats.self),
    ]

    /// The properties of a worker's file.
    ///
    /// - Throws: `RunFailure` naming the file and what is wrong with it.
    public static func properties(of path: String) throws(RunFailure) -> [String: String] {
        try ConnectorFile.properties(path)
    }

    /// Starts a worker without connectors, once Kafka answers.
    ///
    /// - Parameters:
    ///   - properties: as Kafka's `connect-standalone.properties`.
    ///   - connectors: those that configs can name.
    ///   - build: program and version, which the REST API tells.
    ///   - hasAPI: whether there is a REST API at all.
    ///   - sourceEnded: called when a task has read all that its source will ever have.
    /// - Throws: `ConfigError` for a property that cannot be used, `RunFailure` for a file or an
    ///   address, `ClientError` when no broker answers.
    public static func start(
        properties: [String: String], connectors: [ConnectorPlugin] = StandaloneWorker.connectors,
        build: String = "martlet", levels: LogLevels = LogLevels(), hasAPI: Bool = true,
        log: Logger = Logger(label: "martlet.connect"),
        sourceEnded: @escaping @Sendable (TaskID) -> Void = { _ in }
    ) async throws -> StandaloneWorker {
        let variables = ConfigVariables(
            worker: properties, files: MachineFiles(),
            environment: ProcessInfo.processInfo.environment)
        let settings = try WorkerSettings(try variables.resolve(properties))
        if !settings.unused.isEmpty {
            log.warning("no effect here: \(settings.unused.joined(separator: ", "))")
        }
        let environment = WorkerEnvironment(
            settings: settings, plugins: PluginTable(connectors: connectors), catalog: .builtIn,
            offsets: try FileOffsetStorage(settings.offsetsFile), variables: variables, log: log,
            sourceEnded: sourceEnded)
        // Both converters are there.
        _ = try RecordPipeline([:], worker: settings.properties, environment.catalog)
        let responder = APIResponder(log)
        let listeners =
            hasAPI ? try WorkerStart.listen(settings, .standalone, responder, log) : RESTListeners()
        do {
            let clients = ClientConfigs(worker: settings.properties, connector: [:], log: log)
            let admin = try Admin(try clients.admin(clientID: "connect-worker"), logger: log)
            let api = ConnectAPI(
                Worker(environment), admin: admin, levels: levels,
                workerID: try settings.advertised(listeners.addresses).name,
                clusterID: try await WorkerStart.clusterID(admin, settings, log), build: build)
            responder.serve(api)
            return StandaloneWorker(api.worker, api, responder, listeners)
        } catch {
            listeners.close()
            throw error
        }
    }

    /// Runs a connector that a file describes, in JSON or properties. Returns once it has started.
    ///
    /// - Throws: `RunFailure` for a config that cannot be used, with all that is wrong.
    public func add(file: String) async throws(RunFailure) {
        let request = try ConnectorFile.connector(file)
        do throws(APIError) { _ = try await api.put(request, replaces: false) } catch {
            throw RunFailure("\(file): \(error.message)")
        }
    }

    /// Has `GET /health` say that all connectors were started that the worker begins with.
    public func setReady() { responder.setReady() }

    /// Ends all tasks, which store how far they are, and the REST API.
    public func stop() async {
        listeners.close()
        await worker.stop()
        await performer.value
        await api.admin.close()
    }
}
