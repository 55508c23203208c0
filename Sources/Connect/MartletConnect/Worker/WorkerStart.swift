import ConnectWorkerCore
import Foundation
import KafkaConfig
import KafkaTLS
import KafkaText
import Logging
import MartletClient
import MartletHTTPServer
import MartletSignals
import NIOSSL
import ServerTLS

/// The startup steps common to standalone and distributed workers.
enum WorkerStart {
    /// Resolves the variables in a worker's properties, parses them, and logs the unknown keys.
    static func settings(
        _ properties: [String: String], _ mode: WorkerSettings.Mode, _ log: Logger
    ) throws(ConfigError) -> (WorkerSettings, ConfigVariables) {
        let variables = ConfigVariables(
            worker: properties, files: LocalConfigFiles(),
            environment: ProcessInfo.processInfo.environment)
        let settings = try WorkerSettings(try variables.resolve(properties), mode)
        if !settings.unused.isEmpty {
            let keys = settings.unused.joined(separator: ", ")
            log.warning("these worker settings have no effect and are ignored: \(keys)")
        }
        if settings.javaLibraries == nil, settings.properties["plugin.path"] != nil {
            log.info("plugin.path has no effect without \(WorkerSettings.javaLibrariesKey)")
        }
        return (settings, variables)
    }

    /// Checks the default converters. With Java plugins, a connector that uses one that is not
    /// built in runs in the JVM.
    static func checkConverters(_ settings: WorkerSettings) throws(ConfigError) {
        guard settings.javaLibraries == nil else { return }
        _ = try RecordPipeline([:], worker: settings.properties, .builtIn)
    }

    /// Opens the listeners of the REST API, regular and admin.
    ///
    /// - Throws: `ConfigError` for authentication that cannot be set up, `RunFailure` for a port or
    ///   a certificate.
    static func listen(
        _ settings: WorkerSettings, _ mode: WorkerSettings.Mode, _ responder: APIResponder,
        _ log: Logger
    ) throws -> RESTListeners {
        let authenticator = try authenticator(settings)
        let admin = try settings.adminListeners()
        func guarded(_ scope: RESTGuard.Scope) -> RESTGuard {
            RESTGuard(
                api: responder, scope: scope, authenticator: authenticator,
                verifiesSignatures: mode == .distributed && settings.signsRequests,
                headerRules: settings.responseHeaders, crossOrigin: CrossOriginPolicy(settings))
        }
        var listeners = RESTListeners()
        do {
            try listeners.open(
                try settings.listeners(), of: "listeners", settings.restSecurity,
                guarded(admin == nil ? .all : .regular), log)
            try listeners.open(
                admin ?? [], of: "admin.listeners", settings.adminSecurity, guarded(.admin), log)
        } catch {
            listeners.close()
            throw error
        }
        return listeners
    }

    /// Loads the users of the REST API. Returns nil if it needs no authentication.
    static func authenticator(
        _ settings: WorkerSettings
    ) throws(ConfigError) -> BasicAuthenticator? {
        guard settings.usesBasicAuth else { return nil }
        return try BasicAuthenticator(
            environment: ProcessInfo.processInfo.environment, files: LocalConfigFiles())
    }

    /// Loads the certificates that `ssl.*` properties name.
    ///
    /// - Throws: `RunFailure` for those that cannot be read.
    static func tls(_ security: [String: String]) throws(RunFailure) -> ListenerTLS {
        do throws(ListenerTLSFailure) { return try ListenerTLS { security[$0] } } catch {
            throw RunFailure("cannot set up the REST API listeners: \(error)")
        }
    }

    static func clusterID(
        _ admin: Admin, _ settings: WorkerSettings, _ log: Logger
    ) async throws(RunFailure) -> String {
        let servers = settings.properties["bootstrap.servers"] ?? ""
        let reminder = Task {
            try await Task.sleep(for: .seconds(3))
            log.warning("no response yet from bootstrap.servers=\(servers); still trying")
        }
        defer { reminder.cancel() }
        do throws(ClientError) { return try await admin.describeCluster().clusterID } catch {
            await admin.close()
            throw RunFailure("cannot connect to bootstrap.servers=\(servers): \(error)")
        }
    }

    /// Waits for SIGTERM, SIGINT or an element of `ends`. A second signal terminates the process
    /// immediately.
    static func untilStopped(
        _ ends: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation),
        _ ready: () -> Void
    ) async {
        // Install the signal handlers only now. During startup, signals terminate the process,
        // since there is little to clean up.
        let watch = TerminationWatch { ends.continuation.yield() }
        defer { watch.cancel() }
        ready()
        for await _ in ends.stream { break }
    }
}

/// The open listeners of a REST API.
struct RESTListeners {
    private var listeners: [HTTPListener] = []
    /// The addresses of the regular listeners, with their bound ports.
    private(set) var addresses: [HTTPListenerAddress] = []

    /// Opens the REST listeners that the worker config key `key` lists.
    fileprivate mutating func open(
        _ requested: [HTTPListenerAddress], of key: String, _ security: [String: String],
        _ responder: RESTGuard, _ log: Logger
    ) throws(RunFailure) {
        var context: (@Sendable () -> NIOSSLContext)?
        if requested.contains(where: \.isEncrypted) {
            let tls = try WorkerStart.tls(security)
            context = { tls.context(log) }
        }
        for address in requested {
            let local = address.bindAddress
            do {
                let listener = try HTTPListener(
                    host: local.host, port: local.port, tls: address.isEncrypted ? context : nil,
                    responder, logger: log
                ) { log.warning("the REST request \($0) failed: \($1.reason)") }
                listeners.append(listener)
                guard responder.scope != .admin else { continue }
                addresses.append(
                    HTTPListenerAddress(
                        host: address.host, port: listener.port, isEncrypted: address.isEncrypted))
            } catch {
                throw RunFailure(
                    "the REST API cannot listen on \(local.address): \(error.reason). Choose "
                        + "another port in \(key)")
            }
        }
    }

    /// The listeners' URLs, in the form that a user would enter.
    var urls: [String] { addresses.map { $0.bindAddress.url } }

    func close() { for listener in listeners { try? listener.close() } }
}
