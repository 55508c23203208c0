import BrokerCore
import NIOSSL

/// Keys and certificates of all listeners that use TLS, those of other nodes included that this one
/// connects to.
struct NodeCertificates: Sendable {
    private let listeners: [String: ListenerCertificates]
    /// The listeners that this node connects to at others.
    private let brokerListener: String
    private let controllerListener: String

    /// Reads all files.
    ///
    /// - Throws: `NodeError` for the first that cannot be used.
    init(_ configuration: ServerConfiguration) throws(NodeError) {
        let served = Set((configuration.bindings + configuration.controllerBindings).map(\.name))
        var listeners: [String: ListenerCertificates] = [:]
        for options in configuration.tls {
            listeners[options.listener] = try ListenerCertificates(
                options, isServed: served.contains(options.listener))
        }
        self.listeners = listeners
        brokerListener = configuration.interBrokerListener
        controllerListener = configuration.node.controllerListener.name
    }

    /// What comes first on a client's connection to a listener; `nil` where that is not encrypted.
    func serverHandler(of listener: String) -> NIOSSLServerHandler? {
        listeners[listener]?.serverHandler()
    }

    /// Who the clients of a listener are by their certificates.
    func rules(of listener: String) -> PrincipalRules {
        listeners[listener]?.current.options.principalRules ?? .unchanged
    }

    /// What comes first on a connection to another node.
    func clientHandler(for endpoint: PeerEndpoint) throws -> NIOSSLClientHandler? {
        try listeners[endpoint.isController ? controllerListener : brokerListener]?
            .clientHandler(for: endpoint.host)
    }

    /// Reads the stores of the listeners whose options differ from the current ones.
    ///
    /// - Throws: `NodeError` for the first store that cannot be used.
    func load(_ all: [TLSOptions]) throws(NodeError) -> [LoadedStores] {
        var loaded: [LoadedStores] = []
        for options in all {
            guard let listener = listeners[options.listener],
                !(listener.current.options == options)
            else { continue }
            loaded.append(try LoadedStores(options, isServed: listener.isServed))
        }
        return loaded
    }

    /// Switches new connections to stores that `load` has returned.
    func install(_ loaded: [LoadedStores]) {
        for stores in loaded { listeners[stores.options.listener]?.install(stores) }
    }

    /// Checks a request to switch to `all`, and changes nothing.
    ///
    /// - Throws: `NodeError` with the reason for rejecting the request.
    func validateRotation(to all: [TLSOptions]) throws(NodeError) {
        for new in try load(all) {
            let name = new.options.listener
            guard let old = listeners[name]?.current else { continue }
            try StoreRotation(old: old, new: new).validate(connectsNodes: name == brokerListener)
        }
    }

    /// No listener uses TLS.
    var isEmpty: Bool { listeners.isEmpty }

    /// Reads files that have changed.
    func refresh(_ log: EventLog) {
        for certificates in listeners.values { certificates.refresh(log) }
    }
}
