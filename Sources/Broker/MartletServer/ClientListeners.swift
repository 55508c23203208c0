import BrokerCore
import ListeningSockets
import NIOConcurrencyHelpers
import NIOCore

/// The client listeners. Their ports are reserved at startup, but accept connections only once the
/// node is ready to serve.
///
/// A node that has not loaded its metadata would report topics without leaders, or recreate
/// existing topics. Until then it rejects connections, so that a client tries its next bootstrap
/// server instead of waiting for a response.
final class ClientListeners: @unchecked Sendable {
    // Sendable: `state` and `actions` are guarded by `condition`.
    private enum State {
        case held([BoundSocket])
        case open([any Channel])
        /// The node is stopping, or has failed for the given reason.
        case closed(String)
    }
    /// The listeners that dynamic configs add.
    let added: AddedListeners
    private let acceptor: Acceptor
    private let bindings: [Binding]
    private let condition = ConditionLock(value: false)
    /// Has its own lock, because `open` holds `condition` while it waits for the accepting thread.
    private let bound = NIOLockedValueBox<[SocketAddress]>([])
    private var state: State
    private var actions: [@Sendable () -> Void] = []

    /// Reserves the listeners' ports without listening yet. For a listener configured with port 0,
    /// `ports` then has the port that the system chose.
    init(_ bindings: [Binding], _ acceptor: Acceptor, added: AddedListeners) throws(NodeError) {
        self.added = added
        var held: [BoundSocket] = []
        var bindings = bindings
        for index in bindings.indices {
            let binding = bindings[index]
            do {
                let port = try BoundSocket(host: binding.boundHost, port: binding.port)
                held.append(port)
                bindings[index].port = port.port
            } catch {
                throw Acceptor.bindError(of: binding, error)
            }
        }
        self.bindings = bindings
        self.acceptor = acceptor
        state = .held(held)
    }

    /// The reserved port of each client listener, in the order of the bindings.
    var ports: [Int] { bindings.map(\.port) }

    /// Starts accepting clients. Does nothing if the node is stopping.
    ///
    /// - Throws: `NodeError` if another process has started listening on one of the ports.
    func open() throws {
        condition.lock()
        guard case .held(let ports) = state else { return condition.unlock() }
        var channels: [any Channel] = []
        do {
            for binding in bindings { channels.append(try acceptor.bind(binding)) }
        } catch {
            condition.unlock()
            for channel in channels { channel.close(promise: nil) }
            throw error
        }
        withExtendedLifetime(ports) { state = .open(channels) }
        bound.withLockedValue { $0 = channels.compactMap(\.localAddress) }
        let due = actions
        actions = []
        condition.unlock(withValue: true)
        for channel in channels { acceptor.accept(on: channel) }
        for action in due { action() }
    }

    /// Whether clients can connect.
    var isOpen: Bool {
        condition.lock()
        defer { condition.unlock() }
        if case .open = state { return true }
        return false
    }

    /// The addresses on which clients can connect.
    var addresses: [SocketAddress] { bound.withLockedValue { $0 } + added.addresses }

    /// Runs `action` once clients can connect, or immediately if they already can.
    func whenOpen(_ action: @escaping @Sendable () -> Void) {
        condition.lock()
        if case .open = state {
            condition.unlock()
            action()
        } else {
            actions.append(action)
            condition.unlock()
        }
    }

    /// Blocks until clients can connect.
    ///
    /// - Throws: `NodeError` if the node stops or fails first.
    func waitUntilOpen() throws(NodeError) {
        condition.lock(whenValue: true)
        defer { condition.unlock() }
        if case .closed(let reason) = state { throw NodeError(reason) }
    }

    /// Stops accepting clients.
    func close(_ reason: String = "the node is shutting down") throws {
        condition.lock()
        bound.withLockedValue { $0 = [] }
        let last = state
        state = .closed(reason)
        condition.unlock(withValue: true)
        added.stop()
        guard case .open(let channels) = last else { return }
        for channel in channels { try channel.close().wait() }
    }

    /// Records that the node has failed, so that `waitUntilOpen` throws with `reason`.
    func nodeFailed(_ reason: String) {
        condition.lock()
        if case .held = state { state = .closed(reason) }
        condition.unlock(withValue: true)
    }
}
