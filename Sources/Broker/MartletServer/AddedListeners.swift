import BrokerCore
import BrokerMetrics
import Foundation
import KafkaConfig
import KafkaProtocol
import KafkaText
import ListeningSockets
import NIOCore
import Synchronization

/// The client listeners that dynamic configs add to those of the configuration file (KIP-226).
///
/// Only the controller's thread opens and closes them, until `stop`.
final class AddedListeners: Sendable {
    private struct Listener {
        let endpoint: ListenerEndpoint
        let channel: any Channel
        let connections: Connections
    }

    /// The open connections of one listener.
    private final class Connections: Sendable {
        /// `nil` once the listener has been removed.
        private let channels = Mutex<[ObjectIdentifier: any Channel]?>([:])

        /// Tracks a connection until it closes. Returns `false` if it comes too late.
        func admit(_ channel: any Channel) -> Bool {
            let id = ObjectIdentifier(channel)
            channel.closeFuture.whenComplete { [self] _ in channels.withLock { $0?[id] = nil } }
            return channels.withLock {
                $0?[id] = channel
                return $0 != nil
            }
        }

        func close() {
            for channel in (channels.withLock { $0.take() } ?? [:]).values {
                channel.close(promise: nil)
            }
        }
    }

    private struct State {
        var listeners: [Listener] = []
        var advertised: [NodeOptions.Listener] = []
        var isStopped = false
    }

    private let acceptor: Acceptor
    private let certificates: NodeCertificates
    private let log: EventLog
    private let state = Mutex(State())
    /// Held while listeners open or close. Those steps wait for the accepting thread, which may
    /// read `state`.
    private let changing = Mutex(())

    init(_ acceptor: Acceptor, _ certificates: NodeCertificates, _ log: EventLog) {
        self.acceptor = acceptor
        self.certificates = certificates
        self.log = log
    }

    private var listeners: [Listener] { state.withLock { $0.listeners } }
    var names: [String] { listeners.map(\.endpoint.name) }
    var addresses: [SocketAddress] { listeners.compactMap(\.channel.localAddress) }

    /// Checks that the open listeners can be replaced by `wanted`. It blocks.
    ///
    /// - Throws: `NodeError` for a changed protocol, or an address that cannot be bound.
    func validate(_ wanted: [ListenerEndpoint]) throws(NodeError) {
        let open = listeners.map(\.endpoint)
        for endpoint in wanted {
            if open.contains(where: {
                $0.name == endpoint.name && $0.securityProtocol != endpoint.securityProtocol
            }) {
                throw NodeError(
                    "Security protocol cannot be updated for existing listener \(endpoint.name): "
                        + "remove the listener first")
            }
            // A port that one of these listeners holds is free by the time that it is needed.
            let isHeld = open.contains { $0.port == endpoint.port }
            var binding = Binding(endpoint)
            if isHeld { binding.port = 0 }
            do { _ = try BoundSocket(host: binding.boundHost, port: binding.port) } catch {
                throw Acceptor.bindError(of: Binding(endpoint), error)
            }
        }
    }

    /// Closes the listeners that are not in `wanted`, and their connections.
    func close(allBut wanted: [ListenerEndpoint]) {
        changing.withLock { _ in
            for listener in listeners where !wanted.contains(listener.endpoint) {
                let name = listener.endpoint.name
                close(listener)
                if !wanted.contains(where: { $0.name == name && $0.usesTLS }) {
                    certificates.remove(name)
                }
                log.report(.config(.listenerRemoved(name)))
            }
        }
    }

    /// Opens the listeners of `wanted` that are not open.
    ///
    /// - Returns: the addresses to advertise, or `nil` if they have not changed.
    /// - Throws: `NodeError` if a port cannot be bound.
    func open(_ wanted: [ListenerEndpoint], _ logins: SaslOptions) throws -> [NodeOptions.Listener]?
    {
        try changing.withLock { _ in
            guard !state.withLock({ $0.isStopped }) else { return nil }
            for endpoint in wanted where !names.contains(endpoint.name) {
                try open(endpoint, firstFrameLimit: logins.frameBytes[endpoint.name])
            }
            let advertised = listeners.map { listener in
                let host = listener.endpoint.host.flatMap {
                    ["0.0.0.0", "::"].contains($0) ? nil : $0
                }
                return NodeOptions.Listener(
                    name: listener.endpoint.name, host: host ?? ProcessInfo.processInfo.hostName,
                    port: UInt16(listener.channel.localAddress?.port ?? 0),
                    securityProtocol: listener.endpoint.securityProtocol.code)
            }
            return state.withLock { exchange(&$0.advertised, with: advertised) } == advertised
                ? nil : advertised
        }
    }

    /// Stops accepting connections, for good.
    func stop() {
        changing.withLock { _ in
            state.withLock { $0.isStopped = true }
            for listener in listeners { close(listener) }
        }
    }

    private func open(_ endpoint: ListenerEndpoint, firstFrameLimit: Int?) throws {
        // Earlier metadata may have used the name for a TLS listener that was never opened.
        if !endpoint.usesTLS { certificates.remove(endpoint.name) }
        let binding = Binding(endpoint)
        let connections = Connections()
        let channel = try acceptor.add(
            binding, firstFrameLimit: firstFrameLimit, admit: connections.admit)
        state.withLock {
            $0.listeners.append(
                Listener(endpoint: endpoint, channel: channel, connections: connections))
        }
        acceptor.accept(on: channel)
        let address = HostPort(host: binding.boundHost, port: channel.localAddress?.port ?? 0)
        log.report(.config(.listenerAdded(endpoint.name, address: address.description)))
        if endpoint.securityProtocol == .plaintext, !binding.isLoopback {
            log.report(.connection(.openListeners([endpoint.name])))
        }
    }

    private func close(_ listener: Listener) {
        listener.connections.close()
        listener.channel.close(promise: nil)
        // The future of a channel's closure never fails.
        try? listener.channel.closeFuture.wait()
        acceptor.remove(listener.endpoint.name)
        state.withLock { $0.listeners.removeAll { $0.endpoint == listener.endpoint } }
    }
}

extension ListenerEndpoint {
    fileprivate var usesTLS: Bool { securityProtocol == .ssl || securityProtocol == .saslSSL }
}

extension Binding {
    init(_ endpoint: ListenerEndpoint, serves: APIListeners = .broker) {
        self.init(
            name: endpoint.name, host: endpoint.host ?? "", port: endpoint.port, serves: serves)
    }
}
