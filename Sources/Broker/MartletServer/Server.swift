import BrokerCore
import ClusterController
import KafkaConfig
import KafkaReplication
import KafkaTLS
import KafkaWire
import ListeningSockets
import LogStorage
import Logging
import NIOCore
import NIOPosix
import PosixFiles
import RemoteLog

/// A node running in this process: a broker, a controller or both (`process.roles`).
///
/// On a single node, `start` returns once clients are accepted. A node of a cluster accepts clients
/// once it has found the others and caught up with the metadata (`whenServing`). `stop` returns
/// once all data is on disk and the directories are released.
public final class Server: Sendable {
    private let group: MultiThreadedEventLoopGroup
    /// The thread that accepts connections.
    private let acceptGroup: MultiThreadedEventLoopGroup
    private let pool: IOThreads
    private let shell: NodeShell
    /// The controller listeners' channels.
    private let channels: [any Channel]
    private let clients: ClientListeners
    private let maintenance: Maintenance
    private let monitoring: Monitoring

    /// The advertised client listeners, with the ports that were actually bound.
    public let listeners: [NodeOptions.Listener]
    /// The cluster's id.
    public let clusterID: String

    /// The number of I/O threads; `cleanerThreads` is the number of log cleaner threads.
    var ioThreads: Int { pool.count }
    var cleanerThreads: Int { maintenance.cleanerCount }

    private init(
        group: MultiThreadedEventLoopGroup, acceptGroup: MultiThreadedEventLoopGroup,
        pool: IOThreads,
        shell: NodeShell, channels: [any Channel], clients: ClientListeners,
        maintenance: Maintenance, monitoring: Monitoring,
        listeners: [NodeOptions.Listener], clusterID: String
    ) {
        self.group = group
        self.acceptGroup = acceptGroup
        self.pool = pool
        self.shell = shell
        self.channels = channels
        self.clients = clients
        self.maintenance = maintenance
        self.monitoring = monitoring
        self.listeners = listeners
        self.clusterID = clusterID
    }

    // MARK: Start

    /// Starts a node.
    ///
    /// The ports are bound first, so that a port conflict is reported before any data is touched.
    /// Controller listeners serve immediately, and client listeners once the node is ready.
    ///
    /// - Parameter failed: called at most once, on any thread, when the node fails fatally (its
    ///   metadata log or all of its directories have failed). The caller must then stop the node.
    /// - Throws: `NodeError` with the cause and the remedy.
    public static func start(
        _ configuration: ServerConfiguration, logger: Logger,
        failed: @escaping @Sendable (String) -> Void = { _ in }
    ) throws -> Server {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: configuration.networkThreads)
        let acceptGroup = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let pool = IOThreads(count: configuration.ioThreads)
        do {
            return try start(configuration, logger, group, acceptGroup, pool, failed)
        } catch {
            try? group.syncShutdownGracefully()
            try? acceptGroup.syncShutdownGracefully()
            pool.stop()
            throw error
        }
    }

    /// Returns where a controller runs. Call it after the start, which may format the directory.
    private static func site(of options: NodeOptions) -> SiteMarker? {
        FileStamp(options.metadataDirectory + "/meta.properties").flatMap {
            options.site(inode: $0.inode)
        }
    }

    private static func start(
        _ configuration: ServerConfiguration, _ logger: Logger,
        _ group: MultiThreadedEventLoopGroup, _ acceptGroup: MultiThreadedEventLoopGroup,
        _ pool: IOThreads, _ failed: @escaping @Sendable (String) -> Void
    ) throws -> Server {
        let log = EventLog(logger, isStructured: configuration.logsFields)
        report(configuration, to: log)
        let security = try NodeSecurity(configuration, pool, log)
        let acceptor = Acceptor(
            group: group, acceptGroup: acceptGroup,
            brokerListeners: configuration.bindings.map(\.name),
            frameLimit: configuration.limits.frameBytes, logins: configuration.logins,
            settings: configuration.connections, certificates: security.certificates, log: log)
        var options = configuration.node
        let clients = try ClientListeners(
            configuration.bindings, acceptor,
            added: AddedListeners(acceptor, security.certificates, log))
        for (index, port) in clients.ports.enumerated() where options.listeners[index].port == 0 {
            options.listeners[index].port = UInt16(port)
        }
        var channels: [any Channel] = []
        for binding in configuration.controllerBindings {
            let channel = try acceptor.bind(binding)
            channels.append(channel)
            options.setControllerPort(Self.port(of: channel), of: binding.name)
        }
        let tasks = MaintenanceThread()
        let files = DescriptorRecovery(
            PosixFileSystem(), report: { log.report($0) },
            becameScarce: { tasks.request(.descriptors) })
        var environment = makeSurroundings(files, log)
        let denials = AccessDenials(log)
        try observe(&environment, denials, configuration.auditLog, pool, log)
        let stores = try NodeStores(configuration.stores, options, environment)
        if let stores { environment.stores = stores.locations }
        let controller = try NodeStart.start(
            options, settings: configuration.controllerSettings, environment: environment,
            seed: .random(in: 0 ... .max), clock: { Clock().now })
        environment.site = site(of: options)
        try security.start(with: controller)
        let view = controller.currentView
        let shell = NodeShell(
            view: view, environment: environment, files: files, pool: pool, log: log,
            security: security, maintenance: tasks, memoryMax: configuration.connections.memoryMax,
            clients: clients,
            nodeFailed: {
                clients.nodeFailed($0)
                failed($0)
            })
        shell.prepare(Array(group.makeIterator()), configuration.limits)
        acceptor.open(shell)
        if options.isBroker, options.quorum != nil {
            try shell.watchLoops(from: acceptGroup.next())
        }
        // Start monitoring first, so that metrics are available as soon as the node serves.
        let monitoring = Monitoring(
            configuration, shell, clients, security.certificates, denials, pool, group.next(), log)
        shell.start(controller, options, stores, configuration.intervals)
        for channel in channels { acceptor.accept(on: channel) }
        do {
            if !options.isBroker { try clients.open() }
        } catch {
            try monitoring.stop()
            throw error
        }
        let maintenance = Maintenance(
            shell: shell, environment: environment, pool: pool, intervals: configuration.intervals)
        let server = Server(
            group: group, acceptGroup: acceptGroup, pool: pool, shell: shell, channels: channels,
            clients: clients, maintenance: maintenance, monitoring: monitoring,
            listeners: options.listeners, clusterID: view.settings.clusterID)
        if options.isAlone { try server.awaitService() }
        return server
    }

    /// Logs the listeners that are open to anyone, and the settings that have no effect.
    private static func report(_ configuration: ServerConfiguration, to log: EventLog) {
        let open = configuration.openListeners
        if !open.isEmpty { log.report(.connection(.openListeners(open))) }
        let irrelevant = configuration.source?.irrelevantKeys ?? []
        if !irrelevant.isEmpty { log.report(.config(.irrelevant(irrelevant))) }
        for warning in configuration.stores.warnings { log.report(.store(.configured(warning))) }
    }

    /// Sets the receiver of authorization decisions.
    ///
    /// - Parameter auditPath: the audit log's file; `nil` for none.
    private static func observe(
        _ environment: inout NodeEnvironment, _ denials: AccessDenials, _ auditPath: String?,
        _ pool: IOThreads, _ log: EventLog
    ) throws {
        let audit = try auditPath.map { try AuditLog($0, pool, log) }
        environment.auditsGrants = audit != nil
        environment.audit = { event in
            denials.note(event)
            audit?.note(event)
        }
    }

    /// The port of the admin HTTP listener; `nil` if there is none.
    public var httpPort: Int? { monitoring.listener?.port }

    /// Whether the node is the active controller or in contact with it.
    package var hasController: Bool { shell.hasController() }

    /// The node's file, overridden by the dynamic TLS and SASL configs in effect; `nil` for a node
    /// that was configured in code.
    package var securityConfig: BrokerConfig? { shell.securityConfig }

    /// The tables that are assigned to this node now.
    package var tables: [TableAssignment] {
        let view = shell.view
        return view.image.tables(ofBroker: view.settings.nodeID.rawValue)
    }

    /// Connects the supervisor of the table writer to this node.
    package func watchTables(_ observer: any TableObserver) { shell.tables.attach(observer) }

    private func awaitService() throws {
        do throws(NodeError) {
            try clients.waitUntilOpen()
        } catch {
            try stop()
            throw error
        }
    }

    /// Runs `action` once clients can connect, or immediately if they already can. It is never run
    /// if the node stops first.
    public func whenServing(_ action: @escaping @Sendable () -> Void) { clients.whenOpen(action) }

    private static func port(of channel: any Channel) -> UInt16 {
        UInt16(channel.localAddress?.port ?? 0)
    }

    private static func makeSurroundings(
        _ fileSystem: any FileSystem, _ log: EventLog
    ) -> NodeEnvironment {
        NodeEnvironment(
            fileSystem: fileSystem, makeLock: { PartitionMutex() },
            logLevels: log.levels, report: { log.report($0) })
    }

    // MARK: Stop

    /// Shuts down cleanly: hands over leaderships, closes the connections, stops the event loops,
    /// then syncs and closes the logs.
    public func stop() throws {
        shell.leave()
        maintenance.stop()
        try monitoring.stop()
        try clients.close()
        for channel in channels { try channel.close().wait() }
        shell.detachLoops()
        try group.awaitPendingAccepts(of: acceptGroup.next())
        try group.syncShutdownGracefully()
        try acceptGroup.syncShutdownGracefully()
        // Let the I/O threads deliver their results before the controller stops.
        maintenance.stopCleaners()
        shell.validators.stop()
        pool.stop()
        shell.stop { $0.stop() }
    }
}

extension NodeOptions {
    /// Records the port that was bound for a controller listener configured with port 0.
    fileprivate mutating func setControllerPort(_ port: UInt16, of listener: String) {
        if controllerListener.name == listener, controllerListener.port == 0 {
            controllerListener.port = port
        }
        if let index = otherControllerListeners.firstIndex(where: {
            $0.name == listener && $0.port == 0
        }) {
            otherControllerListeners[index].port = port
        }
        guard let own = quorum?.listeners else { return }
        for index in own.indices where own[index].name == listener && own[index].endpoint.port == 0
        {
            quorum?.listeners[index].endpoint.port = port
        }
    }
}
