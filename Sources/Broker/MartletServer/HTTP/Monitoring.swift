import BrokerCore
import BrokerMetrics
import KafkaConfig
import KafkaTLS
import MartletHTTPClient
import NIOCore
import NIOPosix

/// The OpenTelemetry collector to which a node periodically exports its metrics.
public struct OTLPSettings: Sendable {
    public var endpoint: HTTPEndpoint
    public var interval = TimeAmount.seconds(60)

    public init(endpoint: HTTPEndpoint) { self.endpoint = endpoint }

    /// - Throws: `NodeError` if the endpoint is not a valid URL.
    init?(_ config: BrokerConfig) throws(NodeError) {
        guard let text = config.text(.martletOtlpEndpoint), !text.isEmpty else { return nil }
        guard let endpoint = HTTPEndpoint(text) else {
            throw NodeError(
                "martlet.otlp.endpoint is '\(text)', which is not a valid URL: expected "
                    + "http://host:port/v1/metrics")
        }
        self.init(endpoint: endpoint)
        interval = .milliseconds(config.number(.martletOtlpIntervalMs))
    }
}

/// Exposes a running node's metrics and health over HTTP, and exports the metrics to a collector.
struct Monitoring: Sendable {
    /// The admin HTTP listener; `nil` if none is configured or its port could not be bound.
    let listener: AdminListener?
    private let exporter: OTLPExporter?

    init(
        _ configuration: ServerConfiguration, _ shell: NodeShell, _ clients: ClientListeners,
        _ certificates: NodeCertificates, _ denials: AccessDenials, _ pool: IOThreads,
        _ eventLoop: any EventLoop, _ log: EventLog
    ) {
        let expiry = CertificateExpiry(certificates, log)
        let listeners = (configuration.bindings + configuration.controllerBindings).map(\.name)
        let metrics: @Sendable (NamingScheme, MetricsDetail) -> [MetricFamily] = { scheme, detail in
            let directories = shell.view.directories.statuses().map(\.path)
            return shell.metrics(scheme, detail, listeners: listeners + clients.added.names)
                + shell.memory.metrics() + denials.metrics() + ProcessMetrics.families() + [
                    shell.peerFaults.metric(),
                    expiry.metrics(),
                    ProcessMetrics.devices(
                        of: directories,
                        label: scheme == .confluent ? "logdirectory" : "logDirectory"),
                ] + shell.tables.metrics()
        }
        let routes = NodeRoutes(
            metrics: metrics, clientMetrics: { shell.fold.clientMetrics() },
            isServing: { clients.isOpen }, hasController: { shell.hasController() },
            isInSync: {
                CatchUp.isInSync(shell.view.settings.nodeID.rawValue, in: shell.view.image)
            },
            clusterID: shell.view.settings.clusterID,
            isStalled: { !shell.view.stalledDirectories(now: Clock().monotonicNs).isEmpty },
            readableSince: { shell.lags.readableSince($0, in: $1) })
        listener = configuration.http.flatMap { Self.listen($0, routes, log) }
        let started = Clock().wallMs
        exporter = configuration.otlp.map { settings in
            OTLPExporter(
                to: settings.endpoint, every: settings.interval, on: eventLoop, pool: pool,
                log: log
            ) {
                OTLPMetrics(
                    metrics(.strimzi, .full) + shell.fold.clientMetrics(), .strimzi,
                    of: .init(shell.view.settings, startMs: started, nowMs: Clock().wallMs))
            }
        }
    }

    /// Opens the HTTP listener. Returns `nil` if the port cannot be bound; the node then runs
    /// without it.
    private static func listen(
        _ settings: HTTPSettings, _ routes: NodeRoutes, _ log: EventLog
    ) -> AdminListener? {
        do {
            return try AdminListener(settings, respond: routes.reply) {
                log.report(.http(.connectionLimitReached($0)))
            }
        } catch {
            let address = "\(settings.host):\(settings.port)"
            log.report(.http(.listenerNotOpened(address: address, reason: error.reason)))
            return nil
        }
    }

    func stop() throws {
        exporter?.stop()
        try listener?.close()
    }
}

extension OTLPMetrics.Origin {
    /// Builds the OTLP resource attributes that identify this node, with the period that the
    /// metrics cover: from the node's start until now.
    fileprivate init(_ node: BrokerSettings, startMs: Int64, nowMs: Int64) {
        self.init(
            attributes: [
                ("service.name", "martlet"), ("service.instance.id", "\(node.nodeID.rawValue)"),
                ("kafka.cluster.id", node.clusterID),
            ], startMs: startMs, nowMs: nowMs)
    }
}
