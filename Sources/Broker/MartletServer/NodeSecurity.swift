import BrokerCore
import BrokerMetrics
import KafkaConfig
import KafkaWire
import Synchronization

/// The TLS and SASL settings that a node uses for new connections: its file, overridden by the
/// dynamic configs in the metadata log (KIP-226).
///
/// A change is applied completely or not at all, and a node that cannot apply one stops.
final class NodeSecurity: Sendable {
    let certificates: NodeCertificates
    let checks: CredentialVerifiers
    let links: LinkSecurity
    /// The node's static configuration; `nil` for a node that was configured in code, and so has
    /// neither TLS nor SASL.
    private let file: BrokerConfig?
    private let isAlone: Bool
    private let log: EventLog
    private let state: Mutex<State>

    private struct State {
        var logins: SaslOptions
        var config: BrokerConfig?
        var addedListeners: [ListenerEndpoint] = []
        /// The dynamic TLS and SASL configs that were last tried, and the error if they could not
        /// be applied.
        var attempted = DynamicSecurityConfigs()
        var failure: NodeError?
        /// The end offset of the local metadata log at startup. Metadata images before it are
        /// ignored, because their TLS and SASL configs are outdated.
        var startOffset = Offset.zero
        /// Whether a failure to apply dynamic TLS or SASL configs stops the node. It is false while
        /// a broker catches up, because it then replays values that may have been replaced since,
        /// and accepts no clients yet.
        var isCurrent: Bool
        var hasFailed = false
    }

    /// Loads the key stores and trust stores that the node's configuration file names.
    ///
    /// - Throws: `NodeError` for an unusable store or a missing Kerberos library.
    init(
        _ configuration: ServerConfiguration, _ pool: IOThreads, _ log: EventLog
    ) throws(NodeError) {
        certificates = try NodeCertificates(configuration)
        checks = try CredentialVerifiers(configuration.logins, pool, log)
        links = LinkSecurity(configuration.source, pool, log)
        file = configuration.source
        isAlone = configuration.node.isAlone
        self.log = log
        state = Mutex(
            State(
                logins: configuration.logins, config: configuration.source,
                isCurrent: !configuration.node.isBroker))
    }

    /// The SASL settings in effect.
    var logins: SaslOptions { state.withLock { $0.logins } }

    /// The listeners that the dynamic configs in effect add.
    var addedListeners: [ListenerEndpoint] { state.withLock { $0.addedListeners } }

    /// The node's file, overridden by the dynamic TLS and SASL configs in effect.
    var config: BrokerConfig? { state.withLock { $0.config } }

    /// Applies the dynamic TLS and SASL configs stored in the local metadata log. Call it before
    /// any connection is accepted or opened.
    ///
    /// - Throws: `NodeError` naming the keys, after stopping `controller`.
    func start(with controller: NodeController) throws(NodeError) {
        let (configs, endOffset) = controller.localSecurityConfigs
        let failure = state.withLock { state in
            state.startOffset = endOffset
            apply(configs, &state)
            return state.failure
        }
        guard let failure else { return }
        controller.stop()
        throw failure
    }

    /// The result of applying the dynamic TLS and SASL configs of new metadata (`follow`).
    enum Outcome {
        case unchanged
        /// Event loops must switch to these SASL settings.
        case changed(SaslOptions)
        /// The configs cannot be applied, so the node must stop. Returned at most once.
        case failed(NodeError)
    }

    /// Applies the dynamic TLS and SASL configs in the node's newly published metadata.
    ///
    /// - Parameter startsServing: whether the broker has caught up and is about to accept clients.
    func follow(_ view: BrokerView, startsServing: Bool) -> Outcome {
        state.withLock { state in
            state.isCurrent = state.isCurrent || startsServing
            guard !state.hasFailed, startsServing || view.imageOffset + 1 >= state.startOffset
            else { return .unchanged }
            let isApplied = apply(view.controller.brokerConfigs.security, &state)
            if let failure = state.failure, state.isCurrent {
                state.hasFailed = true
                return .failed(failure)
            }
            return isApplied ? .changed(state.logins) : .unchanged
        }
    }

    /// Returns the reason why an AlterConfigs request that results in `configs` must be rejected,
    /// or `nil`. It blocks while it reads the stores and tries a handshake.
    func validate(_ configs: DynamicSecurityConfigs, beside listeners: AddedListeners) -> String? {
        guard let file else { return nil }
        do throws(NodeError) {
            let settings = try SecuritySettings(file, overriddenBy: configs, isAlone: isAlone)
            try listeners.validate(settings.addedListeners)
            let isRepeated = state.withLock { $0.attempted == configs }
            try certificates.validateRotation(to: settings.tls, rereads: isRepeated)
            return nil
        } catch {
            let prefix = "Invalid dynamic configuration: "
            guard configs.hasVariables else { return prefix + error.description }
            // Log the error instead of returning it to the client, because it may quote a secret
            // that a config provider has read.
            log.report(.connection(.securityConfigsRejected(reason: error.description)))
            return prefix + "the reason is in the broker's log, because the values use variables"
        }
    }

    /// Applies dynamic TLS and SASL configs, or records why that failed. Returns `false` if it
    /// failed or they are the same as in the last attempt.
    @discardableResult
    private func apply(_ configs: DynamicSecurityConfigs, _ state: inout State) -> Bool {
        guard let file, configs != state.attempted else { return false }
        state.attempted = configs
        do throws(NodeError) {
            let settings = try SecuritySettings(file, overriddenBy: configs, isAlone: isAlone)
            let stores = try certificates.load(settings.tls)
            try checks.update(settings.logins)
            certificates.install(stores)
            state.logins = settings.logins
            state.config = settings.source
            state.addedListeners = settings.addedListeners
            state.failure = nil
            let names = configs.names.filter(BrokerConfigs.isDynamicSecurityKey)
            log.report(.connection(.securityConfigsApplied(names)))
            return true
        } catch {
            state.failure = NodeError(
                "cannot apply the dynamic broker configs [\(configs.names.joined(separator: ", "))]"
                    + " stored in the metadata log: \(error). Fix the cause, or list the keys in "
                    + "\(ConfigKey.martletDynamicConfigsIgnored) to start without them, "
                    + "and delete them with martlet configs --alter --delete-config")
            return false
        }
    }
}
