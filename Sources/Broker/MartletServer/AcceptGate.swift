import BrokerCore
import HTTPListening
import NIOConcurrencyHelpers
import NIOCore

/// The connections of all listeners, and the listeners that wait for one to end.
final class OpenConnections: @unchecked Sendable {
    // Sendable: everything is reached only with `lock` held.
    private let lock = NIOLock()
    private var counts = ConnectionCounts()
    private var waiting: [@Sendable () -> Void] = []
    private var readLimits: @Sendable (String) -> ConnectionLimits = { _ in ConnectionLimits() }
    private let clock = Clock()
    private let budget = ConnectionBudget.shared

    /// Where the limits in force for a listener are read.
    func follow(_ limits: @escaping @Sendable (String) -> ConnectionLimits) {
        lock.withLock { readLimits = limits }
    }

    /// Counts a connection until it ends; what is to become of it.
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

    /// Counts a connection's file descriptor. Returns false if it is one of the reserve.
    func hasDescriptor(for channel: any Channel, on listener: String) -> Bool {
        budget.admit(channel, isProtected: lock.withLock { readLimits(listener).isProtected })
    }

    /// Whether a listener may accept one more; if another has to end first, `again` runs once that
    /// may have happened.
    func room(
        on listener: String, _ again: @escaping @Sendable () -> Void
    ) -> ConnectionCounts.Room {
        lock.withLock {
            let room = counts.room(
                on: listener, readLimits(listener), nowNs: clock.now.monotonicNs)
            if room == .whenOneEnds { waiting.append(again) }
            return room
        }
    }
}

/// On a listener's channel: accepts no more while there are `max.connections`, no faster than
/// `max.connection.creation.rate`, and closes connections beyond the limits of their address
/// or beyond the `ConnectionBudget`. After a failed `accept`, NIO pauses the listener for a second.
///
/// The next connection is taken once the event loop of the last one has had its turn with it, so
/// that a loop serves its clients between any two that are new.
final class AcceptGate: ChannelDuplexHandler {
    typealias InboundIn = any Channel
    typealias InboundOut = any Channel
    typealias OutboundIn = Never

    private let listener: String
    private let connections: OpenConnections
    private let log: EventLog
    private var isHandingOver = false
    private var wantsRead = false

    init(_ listener: String, _ connections: OpenConnections, _ log: EventLog) {
        self.listener = listener
        self.connections = connections
        self.log = log
    }

    func read(context: ChannelHandlerContext) {
        guard !isHandingOver else {
            wantsRead = true
            return
        }
        let channel = context.channel
        // A listener that is closed has no event loop to count on.
        let again: @Sendable () -> Void = {
            if channel.isActive { channel.eventLoop.execute { channel.read() } }
        }
        switch connections.room(on: listener, again) {
        case .now: context.read()
        case .whenOneEnds: break
        case .after(let pause):
            channel.eventLoop.scheduleTask(in: .nanoseconds(pause)) { channel.read() }
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let channel = unwrapInboundIn(data)
        guard connections.hasDescriptor(for: channel, on: listener) else {
            log.refuse(channel, "too few file descriptors are left (LimitNOFILE=, ulimit -Hn)")
            // The descriptor is free only once the connection's event loop has closed it.
            isHandingOver = true
            return resumeAfterTurn(of: channel, context)
        }
        switch connections.accepted(channel, on: listener) {
        case .admitted:
            isHandingOver = true
            context.fireChannelRead(data)
            resumeAfterTurn(of: channel, context)
        case .tooMany: log.refuse(channel, "max.connections.per.ip")
        case .tooFast(let pause):
            // Not at once, or it would be back at once.
            channel.eventLoop.scheduleTask(in: .nanoseconds(pause)) { [log] in
                log.refuse(channel, "connection_creation_rate")
            }
        }
    }

    private func resumeAfterTurn(of channel: any Channel, _ context: ChannelHandlerContext) {
        let gate = NIOLoopBound((self, context.channel), eventLoop: context.eventLoop)
        channel.eventLoop.execute {
            gate.eventLoop.execute { gate.value.0.handedOver(gate.value.1) }
        }
    }

    private func handedOver(_ listener: any Channel) {
        isHandingOver = false
        guard wantsRead else { return }
        wantsRead = false
        listener.read()
    }
}

extension EventLog {
    /// Closes a connection that was not let in.
    fileprivate func refuse(_ channel: any Channel, _ limit: String) {
        let address = channel.remoteAddress?.ipAddress ?? "unknown"
        report(.connection(.refused(address: address, limit: limit)))
        channel.close(promise: nil)
    }
}
