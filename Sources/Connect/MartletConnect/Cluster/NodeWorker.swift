import ConnectCore
import ConnectWorkerCore
public import KafkaConfig
import KafkaText
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// A worker embedded in a node's process (`martlet.connect.enabled`). All such workers of a cluster
/// form one group.
public final class NodeWorker: Sendable {
    private struct State {
        var worker: DistributedWorker?
        var starting: Task<Void, Never>?
        var isStopping = false
    }

    /// The prefix of worker keys in the node's config file.
    static let prefix = "martlet.connect."
    private static let json = "org.apache.kafka.connect.json.JsonConverter"
    private static let defaults = [
        "group.id": "connect-cluster", "key.converter": json, "value.converter": json,
        "config.storage.topic": "connect-configs", "offset.storage.topic": "connect-offsets",
        "status.storage.topic": "connect-status",
    ]
    /// How long node shutdown waits for a worker that is still starting.
    private static let timeout = Duration.seconds(10)

    private let properties: [String: String]
    private let connectors: [ConnectorPlugin]
    private let build: String
    private let state = Mutex(State())
    private let hasStarted = AsyncStream<Void>.makeStream()

    /// - Parameters:
    ///   - node: the node's properties. Only those prefixed with `martlet.connect.` are used.
    ///   - connectors: the available connector plugins.
    ///   - build: the program name and version that the REST API reports.
    /// - Throws: `ConfigError` for the first invalid key, named as in the node's config file.
    public init(
        node: [String: String], connectors: [ConnectorPlugin], build: String
    ) throws(ConfigError) {
        properties = Self.workerProperties(node)
        self.connectors = connectors
        self.build = build
        do throws(ConfigError) {
            let settings = try Self.settings(properties)
            try Self.checkTLS(try settings.listeners(), of: "listeners", settings.restSecurity)
            try Self.checkTLS(
                try settings.adminListeners() ?? [], of: "admin.listeners", settings.adminSecurity)
            _ = try WorkerStart.authenticator(settings)
            try WorkerStart.checkConverters(settings)
            if let unknown = settings.unused.first.map({ String($0.trimmingPrefix(Self.prefix)) }) {
                throw .notAllowed(
                    name: unknown,
                    reason: "\(Self.prefix)\(unknown) is not a Connect worker setting")
            }
        } catch { throw error.under(Self.prefix) }
    }

    /// Returns the node's keys that have the prefix, but are not worker settings.
    ///
    /// - Throws: `ConfigError` for the first invalid key.
    package static func unknownKeys(node: [String: String]) throws(ConfigError) -> [String] {
        do throws(ConfigError) {
            return try settings(workerProperties(node)).unused.map {
                prefix + $0.trimmingPrefix(prefix)
            }
        } catch { throw error.under(prefix) }
    }

    private static func workerProperties(_ node: [String: String]) -> [String: String] {
        var given = node.under(prefix)
        given["enabled"] = nil
        for (name, value) in node where name.hasPrefix(WorkerSettings.javaPrefix) {
            given[String(name.dropFirst(prefix.count))] = nil
            given[name] = value
        }
        return defaults.merging(given) { $1 }
    }

    private static func settings(_ properties: [String: String]) throws(ConfigError)
        -> WorkerSettings
    {
        try WorkerSettings(
            ["bootstrap.servers": "localhost"].merging(properties) { $1 }, .distributed)
    }

    private static func checkTLS(
        _ listeners: [HTTPListenerAddress], of key: String, _ security: [String: String]
    ) throws(ConfigError) {
        guard let secure = listeners.first(where: \.isEncrypted) else { return }
        do throws(RunFailure) { _ = try WorkerStart.tls(security) } catch {
            throw .invalidValue(name: key, value: secure.url, reason: "\(error)")
        }
    }

    /// Starts the worker in the background, retrying indefinitely until the cluster responds.
    ///
    /// - Parameters:
    ///   - clients: the client properties for connecting to the node: `bootstrap.servers` and
    ///     authentication settings.
    ///   - ready: called with the addresses of the REST API.
    public func start(
        clients: [String: String], whenReady ready: @escaping @Sendable ([String]) -> Void
    ) {
        let levels = LogLevels()
        let log = Logger(label: "martlet.connect") { label in
            levels.handler(label: label, over: Logger(label: label).handler)
        }
        let properties = clients.merging(properties) { $1 }
        let starting = Task {
            defer { hasStarted.continuation.finish() }
            var delays = Backoff.connect(longest: 30_000)
            var random = SystemRandomNumberGenerator()
            while !Task.isCancelled {
                let outcome = await result {
                    try await self.worker(properties, levels, log)
                }
                if case .success(let worker) = outcome { return await take(worker, ready) }
                guard case .failure(let error) = outcome, !Task.isCancelled else { return }
                let delay = delays.next(using: &random)
                log.error("cannot start the Connect worker, retrying in \(delay) ms: \(error)")
                _ = await result { try await Task.sleep(for: .milliseconds(delay)) }
            }
        }
        state.withLock { $0.starting = starting }
    }

    private func take(
        _ worker: DistributedWorker, _ ready: @Sendable ([String]) -> Void
    ) async {
        let isLate = state.withLock { state in
            if !state.isStopping { state.worker = worker }
            return state.isStopping
        }
        if isLate { await worker.stop() } else { ready(worker.addresses) }
    }

    private func worker(
        _ given: [String: String], _ levels: LogLevels, _ log: Logger
    ) async throws -> DistributedWorker {
        let clients = ClientConfigs(worker: given, connector: [:], log: log)
        let admin = try Admin(clients.admin(clientID: "connect-node"), logger: log)
        let topics = NodeWorkerTopics(given, admin, log)
        let found = await result { try await topics.waitForBrokers() }
        await admin.close()
        let nodes = try found.get()
        let properties = topics.properties(brokers: nodes)
        let worker = try await DistributedWorker.start(
            properties: properties, connectors: connectors, build: build, levels: levels, log: log)
        if nodes > 1, worker.isLocal {
            let addresses = worker.addresses.joined(separator: ", ")
            log.warning(
                """
                Connect workers on other nodes cannot reach \(addresses); set \
                \(Self.prefix)listeners to an address of this host that they can reach
                """
            )
        }
        return worker
    }

    /// Stops the REST API and all tasks. Other workers take over the tasks.
    public func stop() async {
        let (worker, starting) = state.withLock { state in
            state.isStopping = true
            return (state.worker, state.starting)
        }
        if let worker { return await worker.stop() }
        guard let starting else { return }
        starting.cancel()
        let limit = Task {
            try await Task.sleep(for: Self.timeout)
            hasStarted.continuation.finish()
        }
        for await _ in hasStarted.stream {}
        limit.cancel()
    }
}
