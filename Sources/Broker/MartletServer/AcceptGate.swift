import BrokerCore
import BrokerMetrics
import ListeningSockets
import NIOConcurrencyHelpers
import NIOCore

/// Counts the open connections of all listeners, and tracks the listeners that have stopped
/// accepting at `max.connections` until a connection closes.
final class OpenConnections: @unchecked Sendable {
    // Sendable: all state is guarded by `lock`.
    private let lock = NIOLock()
    private var counts = ConnectionCounts()
    private var waiting: [@Sendable () -> Void] = []
    private var readLimits: @Sendable (String) -> ConnectionLimits = { _ in ConnectionLimits() }
    private var observer: @Sendable () -> Void = {}
    private let clock = Clock()
    private let budget = ConnectionBudget.shared

    /// Sets the function that returns a listener's current connection limits.
    func follow(_ limits: @escaping @Sendable (String) -> ConnectionLimits) {
        lock.withLock { readLimits = limits }
    }

    /// Sets the function that the accepting thread calls before it passes on a connection.
    func observe(_ observer: @escaping @Sendable () -> Void) {
        lock.withLock { self.observer = observer }
    }

    /// Reports a new connection to the observer, whether or not it will be admitted.
    func announce() { lock.withLock { observer }() }

    /// Returns a listener's current limits.
    func limits(of listener: String) -> ConnectionLimits { lock.withLock { readLimits(listener) } }

    /// Counts a newly accepted connection until it closes. Returns whether it is admitted, or
    /// exceeds its IP address's connection limit or creation rate.
    func accepted(_ channel: any Channel, on listener: String) -> ConnectionCounts.Admission {
        let address = channel.remoteAddress?.ipAddress ?? "unknown"
        let admission = lock.withLock {
            counts.accepted(
                from: address, on: listener, readLimits(listener), nowNs: clock.now.monotonicNs)
        }
        channel.closeFuture.whenComplete { [self] _ in
            let woken = lock.withLock {
                counts.ended(from: address, on: listener)
                defer { waiting = [] }
                return waiting
            }
            for wake in woken { wake() }
        }
        return admission
    }

    /// Counts a new connection's file descriptor against the process limit. Returns `false` if the
    /// connection must be rejected, because the remaining descriptors are reserved.
    func hasDescriptor(for channel: any Channel, isProtected: Bool) -> Bool {
        budget.admit(channel, isProtected: isProtected)
    }

    /// Returns whether a listener may accept another connection. If one must close first, `again`
    /// is called after the next close. Also returns the limit that was reached, if any.
    func room(
        on listener: String, _ again: @escaping @Sendable () -> Void
    ) -> (room: ConnectionCounts.Room, event: LimitEvent?) {
        lock.withLock {
            let limits = readLimits(listener)
            let room = counts.room(on: listener, limits, nowNs: clock.now.monotonicNs)
            if room == .whenOneEnds { waiting.append(again) }
            return (room, counts.event(for: room, on: listener, limits))
        }
    }
}

/// A handler on a listener's channel that enforces the connection limits. It stops accepting at
/// `max.connections`, throttles to `max.connection.creation.rate`, and closes connections that
/// exceed their per-address limits or the `ConnectionBudget`. After a failed `accept`, NIO pauses
/// the listener for a second.
///
/// The next connection is accepted only after the previous one's event loop has processed it, so
/// that a loop serves its existing clients between any two new connections. A listener for other
/// nodes passes on several at a time: all brokers connect to a new controller at once, and would
/// otherwise each wait for two threads to be scheduled.
final class AcceptGate: ChannelDuplexHandler {
    typealias InboundIn = any Channel
    typealias InboundOut = any Channel
    typealias OutboundIn = Never

    private let listener: String
    private let connections: OpenConnections
    private let log: EventLog
    /// The number of connections that their event loops have not processed yet, and the number at
    /// which accepting pauses.
    private var handovers = 0
    private var maxHandovers = 1
    private static let maxNodeHandovers = 128
    private var wantsRead = false

    init(_ listener: String, _ connections: OpenConnections, _ log: EventLog) {
        self.listener = listener
        self.connections = connections
        self.log = log
    }

    func read(context: ChannelHandlerContext) {
        guard handovers < maxHandovers else {
            wantsRead = true
            return
        }
        let channel = context.channel
        // Resume accepting only if the listener is still open: the event loop of a closed listener
        // may already have shut down.
        let again: @Sendable () -> Void = {
            if channel.isActive { channel.eventLoop.execute { channel.read() } }
        }
        let (room, event) = connections.room(on: listener, again)
        if let event { log.report(.limit(event)) }
        switch room {
        case .now: context.read()
        case .whenOneEnds: break
        case .after(let pause):
            channel.eventLoop.scheduleTask(in: .nanoseconds(pause)) { channel.read() }
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let channel = unwrapInboundIn(data)
        connections.announce()
        let limits = connections.limits(of: listener)
        let isProtected = limits.isProtected
        guard connections.hasDescriptor(for: channel, isProtected: isProtected) else {
            log.reject(channel, nil)
            // Pause accepting until the rejected connection's event loop has closed it, because
            // only then is its file descriptor free again.
            maxHandovers = 1
            return resumeAfterTurn(of: channel, context)
        }
        let address = channel.remoteAddress?.ipAddress ?? "unknown"
        switch connections.accepted(channel, on: listener) {
        case .admitted:
            maxHandovers = isProtected ? Self.maxNodeHandovers : 1
            context.fireChannelRead(data)
            resumeAfterTurn(of: channel, context)
        case .tooMany:
            let value = limits.limit(of: address)
            let suffix = value == limits.perAddress ? "" : ".overrides"
            log.reject(channel, ("max.connections.per.ip" + suffix, value))
        case .tooFast(let pause):
            // Delay the close, or the client would reconnect immediately.
            channel.eventLoop.scheduleTask(in: .nanoseconds(pause)) { [log] in
                log.reject(channel, ("connection_creation_rate", limits.addressRate(address)))
            }
        }
    }

    private func resumeAfterTurn(of channel: any Channel, _ context: ChannelHandlerContext) {
        handovers += 1
        let gate = NIOLoopBound((self, context.channel), eventLoop: context.eventLoop)
        channel.eventLoop.execute {
            gate.eventLoop.execute { gate.value.0.handedOver(gate.value.1) }
        }
    }

    private func handedOver(_ listener: any Channel) {
        handovers -= 1
        guard wantsRead else { return }
        wantsRead = false
        listener.read()
    }
}

extension EventLog {
    /// Logs and closes a connection that exceeds the config `limit`, or else the file descriptors.
    fileprivate func reject(_ channel: any Channel, _ limit: (key: String, value: Int)?) {
        let address = channel.remoteAddress?.ipAddress ?? "unknown"
        report(.connection(.refused(address: address, limit: limit)))
        channel.close(promise: nil)
    }
}
