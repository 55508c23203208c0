import BrokerCore
import ClusterPeers
import NIOSSL
import Synchronization

/// The keys and certificates of all TLS listeners, including those of other nodes that this node
/// connects to.
final class NodeCertificates: Sendable {
    private let byListener: Mutex<[String: ListenerCertificates]>
    private var listeners: [String: ListenerCertificates] { byListener.withLock { $0 } }
    /// The listeners that this node connects to on other nodes.
    private let brokerListener: String
    private let controllerListener: String

    /// Reads the key stores and trust stores of all TLS listeners.
    ///
    /// - Throws: `NodeError` for the first store that cannot be used.
    init(_ configuration: ServerConfiguration) throws(NodeError) {
        let served = Set((configuration.bindings + configuration.controllerBindings).map(\.name))
        var listeners: [String: ListenerCertificates] = [:]
        for options in configuration.tls {
            listeners[options.listener] = try ListenerCertificates(
                options, isServed: served.contains(options.listener))
        }
        byListener = Mutex(listeners)
        brokerListener = configuration.interBrokerListener
        controllerListener = configuration.node.controllerListener.name
    }

    /// Returns the TLS handler for a client connection, or `nil` if the listener is not encrypted.
    func serverHandler(of listener: String) -> NIOSSLServerHandler? {
        listeners[listener]?.serverHandler()
    }

    /// Returns the listener's rules for mapping client certificates to principals.
    func rules(of listener: String) -> PrincipalRules {
        listeners[listener]?.current.options.principalRules ?? .unchanged
    }

    /// Returns the TLS handler for a connection to another node, or `nil` if it is not encrypted.
    func clientHandler(for endpoint: PeerEndpoint) throws -> NIOSSLClientHandler? {
        try listeners[endpoint.isController ? controllerListener : brokerListener]?
            .clientHandler(for: endpoint.host)
    }

    /// Reads the stores of new listeners, and of those whose options differ from the current ones.
    ///
    /// - Throws: `NodeError` for the first store that cannot be used.
    func load(_ all: [TLSOptions]) throws(NodeError) -> [LoadedStores] {
        var loaded: [LoadedStores] = []
        for options in all {
            let listener = listeners[options.listener]
            if let listener, listener.current.options == options { continue }
            loaded.append(try LoadedStores(options, isServed: listener?.isServed ?? true))
        }
        return loaded
    }

    /// Switches new connections to stores that `load` has returned.
    func install(_ loaded: [LoadedStores]) {
        for stores in loaded {
            let name = stores.options.listener
            if let listener = listeners[name] {
                listener.install(stores)
            } else {
                byListener.withLock { $0[name] = ListenerCertificates(stores) }
            }
        }
    }

    /// Forgets the stores of a listener that has been closed.
    func remove(_ listener: String) { byListener.withLock { $0[listener] = nil } }

    /// Validates a dynamic config change that would replace the listeners' TLS options with `all`.
    ///
    /// - Parameter rereads: whether the request repeats the current values, which is how operators
    ///   have replaced files read again.
    /// - Throws: `NodeError` with the reason for rejecting the request.
    func validateRotation(to all: [TLSOptions], rereads: Bool) throws(NodeError) {
        for options in all {
            guard let listener = listeners[options.listener] else {
                _ = try LoadedStores(options, isServed: true)
                continue
            }
            try listener.validateRotation(
                to: options, rereads: rereads, connectsNodes: options.listener == brokerListener)
        }
    }

    /// Every certificate in the stores that new connections use, by listener, for monitoring their
    /// expiry.
    var inUse: [(listener: String, keyStore: [NIOSSLCertificate], trustStore: [NIOSSLCertificate])]
    {
        listeners.sorted { $0.key < $1.key }.map { name, certificates in
            let contents = certificates.current.contents
            let chains = contents.identity?.identities.flatMap(\.chain) ?? []
            return (name, chains, contents.trusted?.certificates ?? [])
        }
    }

    /// Whether no listener uses TLS.
    var isEmpty: Bool { listeners.isEmpty }

    /// Reloads the key store and trust store files that have changed on disk.
    func refresh(_ log: EventLog) {
        for certificates in listeners.values { certificates.refresh(log) }
    }
}
