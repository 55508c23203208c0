import CommandBasics
import ConnectCore
import ConnectWorkerCore
import Foundation
import KafkaConfig
import KafkaWire
import Logging
import Synchronization

/// A worker's JVM, which starts on first use and again, with backoff, on the first use after it has
/// exited. At most one runs at a time (ADR 64).
final class JavaHost: Sendable {
    /// A plugin that the JVM has found.
    struct Plugin: Sendable {
        let className: String
        /// The type in the REST API: `source`, `converter` and so on.
        let type: String
        let version: String
    }

    /// One start of the JVM.
    private final class Launch: Sendable {
        let outcome = Mutex<Result<JavaProcess, any Error>?>(nil)
        let time = ContinuousClock.now

        var isOver: Bool {
            switch outcome.withLock({ $0 }) {
            case nil: false
            case .success(let process): process.exit != nil
            case .failure: true
            }
        }
    }

    private struct State {
        var launch: Launch?
        var supervisor: Task<Void, Never>?
        var delays = Backoff.connect(longest: 10_000)
        var starts = 0
        var exits = RecentExits()
        var plugins: [Plugin] = []
        /// Whether the last attempt to start a JVM has failed.
        var cannotStart = false
        var isClosed = false
    }

    /// How long the JVM may take to start. Scanning many plugins takes minutes.
    private static let startTimeout = Duration.seconds(600)
    /// How long a request may take, as in Kafka's REST API. It also limits a pause of the JVM.
    private static let requestTimeout = Duration.seconds(90)
    /// A JVM that has run this long resets the backoff.
    private static let stableAfter = Duration.seconds(30)
    /// How long a request that shows configs waits for the JVM to describe their plugins.
    private static let passwordsTimeout = Duration.seconds(60)
    /// The status with which the host reports that Apache Kafka lacks something that it uses.
    private static let incompatibleStatus = 501
    /// The number of the JVM's lines, or of missing items, in the error for a failed start.
    private static let quotedLines = 12

    let instances = JavaInstances()
    let passwords: JavaPasswords
    private let libraries: String
    private let settings: WorkerSettings
    private let start: HostMessage
    private let pingInterval: Duration
    private let offsets: any EncodedOffsets
    private let levels: LogLevels
    private let log: Logger
    private let state = Mutex(State())
    private let changes = AsyncCondition()

    /// Returns nil if Java plugins are not enabled. Starts nothing.
    init?(
        _ settings: WorkerSettings, _ mode: WorkerSettings.Mode, _ variables: ConfigVariables,
        offsets: any EncodedOffsets, workerID: String, clusterID: String, levels: LogLevels,
        log: Logger
    ) {
        guard let libraries = settings.javaLibraries else { return nil }
        self.libraries = libraries
        self.settings = settings
        self.offsets = offsets
        self.levels = levels
        self.log = log
        passwords = JavaPasswords(worker: settings.properties, log: log)
        // The session of a worker that hangs ends at the earliest this long after it has stopped.
        let lease =
            mode == .standalone
            ? Duration.zero : max(.seconds(2), settings.sessionTimeout - settings.heartbeatInterval)
        pingInterval = mode == .standalone ? .seconds(1) : min(.seconds(1), lease / 8)
        let properties = Self.properties(settings).merging(variables.providers) { $1 }
        start = HostMessage(
            "start",
            [
                "properties": APIBody.properties(properties),
                "distributed": .boolean(mode == .distributed), "workerId": .string(workerID),
                "clusterId": .string(clusterID), "leaseMs": .int64(lease.wholeMs),
                "interruptAfterMs": .int64(settings.stopTimeout.wholeMs),
                "builtIn": APIBody.properties(RecordPlugins.builtIn.classNames),
            ])
    }

    /// Returns the properties of Apache Kafka's `Worker`.
    private static func properties(_ settings: WorkerSettings) -> [String: String] {
        var properties = settings.properties
        // Native tasks use the worker's security settings, which Apache Kafka needs with a prefix.
        let clients = ClientConfigs.security(of: properties)
        for prefix in ["producer.", "consumer."] {
            for (name, value) in clients where properties[prefix + name] == nil {
                properties[prefix + name] = value
            }
        }
        // Apache Kafka must not abandon a task before this worker kills the JVM.
        properties["task.shutdown.graceful.timeout.ms"] = "\(Int32.max)"
        return properties
    }

    /// How long a connector or task may take to stop before the JVM is killed.
    var stopLimit: Duration { settings.stopTimeout + settings.flushTimeout }

    /// The number of JVMs that have been started.
    var starts: Int { state.withLock { $0.starts } }

    /// The number of JVMs that have exited or failed to start within `RecentExits.windowMs`.
    var recentExits: Int { state.withLock { $0.exits.count(at: Clocks.monotonic) } }

    /// The JVM, if it is ready. This does not start one.
    var running: JavaProcess? {
        guard case .success(let process) = state.withLock({ $0.launch })?.outcome.withLock({ $0 })
        else { return nil }
        return process.exit == nil ? process : nil
    }

    /// The plugins that the last JVM found, with the versions of a class in ascending order.
    var plugins: [Plugin] { state.withLock { $0.plugins } }

    /// Whether `plugin.path` names a jar, or a directory that is not empty.
    var hasPluginFiles: Bool {
        (settings.properties["plugin.path"] ?? "").commaSeparated.contains { path in
            FileManager.default.enumerator(atPath: path)?.nextObject() != nil
                || path.hasSuffix(".jar") && FileManager.default.fileExists(atPath: path)
        }
    }

    /// Returns the latest version of the connector with this class name or alias, if a JVM has
    /// found it.
    func connector(_ name: String) -> Plugin? {
        plugins.last { plugin in
            ConnectorKind(rawValue: plugin.type) != nil
                && [name, name + "Connector"].contains {
                    plugin.className == $0 || plugin.className.hasSuffix("." + $0)
                }
        }
    }

    /// Returns the JVM once it is ready, and starts it if necessary.
    ///
    /// - Throws: `JavaProcess.Exit` if it was killed during its start, `RunFailure` with the remedy
    ///   if it cannot start, or `CancellationError`.
    func process() async throws -> JavaProcess {
        let launch = try state.withLock { state in
            guard !state.isClosed else { throw RunFailure("the worker is shutting down") }
            if let launch = state.launch, !launch.isOver { return launch }
            var random = SystemRandomNumberGenerator()
            let isEarly =
                state.launch.map { $0.time.duration(to: .now) < Self.stableAfter } ?? false
            if !isEarly { state.delays.reset() }
            let launch = Launch()
            let delay = isEarly ? state.delays.next(using: &random) : 0
            state.launch = launch
            state.supervisor = Task { await self.supervise(launch, after: .milliseconds(delay)) }
            return launch
        }
        while true {
            await changes.wait(Self.startTimeout) { launch.outcome.withLock { $0 != nil } }
            try Task.checkCancellation()
            if let outcome = launch.outcome.withLock({ $0 }) { return try outcome.get() }
        }
    }

    /// Sends a request to the JVM, which starts if necessary, and returns the result.
    ///
    /// - Throws: `APIError` with the host's status, or 500 if the JVM is not available.
    func call(_ op: String, _ fields: ConnectMap) async throws(APIError) -> ConnectValue {
        do {
            return try await process().call(HostMessage(op, fields), timeout: Self.requestTimeout)
        } catch { throw error as? APIError ?? APIError(500, "\(error)") }
    }

    /// Has the JVM describe the plugins of some configs, and starts it if that is necessary. This
    /// waits for a limited time, and not at all for a JVM that has failed to start before.
    func learnPasswords(of configs: [[String: String]]) async {
        guard !passwords.unknownClasses(in: configs).isEmpty else { return }
        await withTaskGroup { group in
            group.addTask {
                // The supervisor logs why a JVM does not start. The values then stay hidden.
                guard let process = try? await self.process() else { return }
                await self.passwords.learn(configs, from: process)
            }
            group.addTask {
                await self.changes.wait(Self.passwordsTimeout) {
                    self.state.withLock { $0.cannotStart }
                }
            }
            await group.next()
            group.cancelAll()
        }
    }

    /// Ends the JVM, and waits for its exit. Call it after all connectors and tasks have stopped.
    func close() async {
        let supervisor = state.withLock { state in
            state.isClosed = true
            return state.supervisor
        }
        supervisor?.cancel()
        await supervisor?.value
    }

    // MARK: Supervision

    /// Runs one JVM until it has exited.
    private func supervise(_ launch: Launch, after delay: Duration) async {
        let outcome = await result { () -> JavaProcess in
            try await Task.sleep(for: delay)
            return try await startProcess()
        }
        state.withLock { $0.cannotStart = (try? outcome.get()) == nil }
        launch.outcome.withLock { $0 = outcome }
        changes.announce()
        switch outcome {
        case .failure(let error):
            recordExit("cannot run Java plugins: \(error)")
        case .success(let process):
            do { try await ping(process) } catch {
                let reason = Task.isCancelled ? "the worker is shutting down" : "it has hung"
                process.kill(because: reason, cause: .signal)
            }
            await process.waitForExit()
            if let exit = process.exit { recordExit("\(exit)") }
        }
    }

    /// Logs and counts the end of a JVM, unless the worker is shutting down.
    private func recordExit(_ message: String) {
        guard !Task.isCancelled else { return }
        log.error("\(message)", metadata: ["event": "jvm-exited"])
        state.withLock { $0.exits.record(at: Clocks.monotonic) }
    }

    private func startProcess() async throws -> JavaProcess {
        let command = try JavaCommand(
            libraries: libraries, options: settings.javaOptions,
            environment: ProcessInfo.processInfo.environment)
        let secrets = Secrets(settings.properties, resolved: settings.properties)
        let process = try JavaProcess(command, secrets, instances, passwords, log: log) {
            [offsets] in
            try await offsets.respond($0)
        }
        state.withLock { $0.starts += 1 }
        do {
            let found = try await process.call(start, timeout: Self.startTimeout).array ?? []
            let plugins = found.compactMap(\.map).map {
                Plugin(
                    className: $0["class"]?.string ?? "", type: $0["type"]?.string ?? "",
                    version: $0["version"]?.string ?? "")
            }
            state.withLock { $0.plugins = plugins }
            passwords.forgetAbsent()
            log.info("the JVM is ready, and has found \(plugins.count) plugins")
            return process
        } catch {
            process.kill(because: "it did not start")
            await process.waitForExit()
            throw Self.startFailure(error, command, output: process.output)
        }
    }

    private static func startFailure(
        _ error: any Error, _ command: JavaCommand, output lines: [String]
    ) -> any Error {
        var missing = HostCompilation.missingItems(in: lines)
        if let error = error as? APIError, error.status == incompatibleStatus {
            missing = [error.message]
        }
        guard missing.isEmpty else {
            return RunFailure(
                "Apache Kafka \(command.kafkaVersion) in \(WorkerSettings.javaLibrariesKey) lacks "
                    + "what Martlet uses: \(missing.prefix(quotedLines).joined(separator: "; ")). "
                    + "Check that the directory has all of its jars, or use Apache Kafka "
                    + JavaCommand.testedKafka)
        }
        let java = command.arguments[0]
        let output = lines.prefix(quotedLines).joined(separator: "\n")
        if let error = error as? APIError {
            return RunFailure(
                "Apache Kafka's runtime did not start. Check the worker's config, and repair or "
                    + "remove any plugin in plugin.path that this error names: \(error.message)")
        }
        guard let exit = error as? JavaProcess.Exit, !exit.wasKilled else { return error }
        if output.contains("jdk.compiler") {
            return RunFailure(
                "\(java) lacks the module jdk.compiler. Install a JDK rather than a JRE, such as "
                    + "openjdk-17-jdk-headless, or set JAVA_HOME to one")
        }
        return RunFailure(
            "\(exit) during its start. Check that \(java) is version 17 or later, that "
                + "\(WorkerSettings.javaOptionsKey) is valid, and that "
                + "\(WorkerSettings.javaLibrariesKey) has all of Apache Kafka's jars. Its output:\n"
                + output)
    }

    /// Renews the JVM's lease, sends it the log levels and times the trials of its instances, until
    /// it exits or does not respond.
    private func ping(_ process: JavaProcess) async throws {
        while true {
            let changed = levels.all.filter { $0.level.changedMs != nil }
                .sorted { ($0.name == "root" ? "" : $0.name) < ($1.name == "root" ? "" : $1.name) }
                .map { ConnectValue.array([.string($0.name), .string($0.level.name)]) }
            _ = try await process.call(
                HostMessage("ping", ["levels": .array(changed)]), timeout: Self.requestTimeout)
            instances.advance()
            try await Task.sleep(for: pingInterval)
        }
    }
}

extension Duration {
    fileprivate var wholeMs: Int64 { Int64(clamping: attoseconds / 1_000_000_000_000_000) }
}
