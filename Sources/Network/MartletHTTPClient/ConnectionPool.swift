import NIOCore
import Synchronization

/// Sends requests, and keeps their connections for later ones. Connections are looked up by host
/// and port, so a pool that keeps any must always be given the same route to a server.
package final class ConnectionPool: Sendable {
    private struct State {
        /// The connections that await their next request, by `host:port`.
        var idle: [String: [HTTPConnection]] = [:]
        /// All connections, in use or not.
        var channels: [ObjectIdentifier: any Channel] = [:]
    }

    private static let closedFailure = HTTPFailure(.cancelled, "the client is closed")

    private let maxIdlePerServer: Int
    private let idleTimeout: TimeAmount
    private let resends: Bool
    /// `nil` once the pool is closed.
    private let state = Mutex<State?>(State())

    /// - Parameters:
    ///   - maxIdlePerServer: the maximum number of unused connections that stay open.
    ///   - idleTimeout: the time after which an unused connection is closed.
    ///   - resends: whether a request is sent again if the server turns out to have closed a
    ///     reused connection. All requests must then be idempotent.
    package init(maxIdlePerServer: Int, idleTimeout: TimeAmount, resends: Bool = true) {
        self.resends = resends
        self.maxIdlePerServer = maxIdlePerServer
        self.idleTimeout = idleTimeout
    }

    /// Sends a request.
    ///
    /// The future fails with `HTTPFailure`, or the error of the request's body or sink.
    ///
    /// - Parameters:
    ///   - loops: runs a new connection.
    ///   - observe: receives each channel that the request uses.
    package func send(
        _ request: StreamedRequest, via route: HTTPRoute, on loops: any EventLoopGroup,
        observe: @escaping @Sendable (any Channel) -> Void = { _ in }
    ) -> EventLoopFuture<HTTPReply> {
        let request = route.addressed(request)
        let server = (route.endpoint.isEncrypted ? "https://" : "") + route.endpoint.authority
        @Sendable func sendOnNewConnection() -> EventLoopFuture<HTTPReply> {
            let loop = loops.next()
            if state.withLock({ $0 == nil }) { return loop.makeFailedFuture(Self.closedFailure) }
            return route.connect(on: loop, tunnelTimeout: request.timeout) { channel in
                try self.register(channel, to: server)
                observe(channel)
            }
            .flatMap { self.send(request, on: $0, to: server) }
            .flatMapErrorThrowing { throw ($0 as? HTTPConnection.ClosedEarly)?.failure ?? $0 }
        }
        guard let connection = state.withLock({ $0?.idle[server]?.popLast() }) else {
            return sendOnNewConnection()
        }
        observe(connection.channel)
        let loop = connection.channel.eventLoop
        return loop.flatSubmit { self.send(request, on: connection, to: server) }.flatMapError {
            guard let early = $0 as? HTTPConnection.ClosedEarly else {
                return loop.makeFailedFuture($0)
            }
            return self.resends ? sendOnNewConnection() : loop.makeFailedFuture(early.failure)
        }
    }

    /// Sends a request that must end within `timeout`. Failing the returned promise cancels the
    /// request and closes its connection.
    func start(
        _ request: StreamedRequest, via route: HTTPRoute, within timeout: TimeAmount,
        on loop: any EventLoop
    ) -> EventLoopPromise<HTTPReply> {
        let result = loop.makePromise(of: HTTPReply.self)
        let timer = loop.scheduleTask(in: timeout) {
            let milliseconds = timeout.nanoseconds / 1_000_000
            result.fail(HTTPFailure(.timeout, "no response within \(milliseconds) ms"))
        }
        result.futureResult.whenComplete { _ in timer.cancel() }
        send(request, via: route, on: loop) { channel in
            result.futureResult.whenFailure { _ in channel.close(promise: nil) }
        }.cascade(to: result)
        return result
    }

    /// Closes the connections. The requests in flight and all later ones fail.
    package func close() {
        guard let last = state.withLock({ $0.take() }) else { return }
        for channel in last.channels.values { channel.close(promise: nil) }
    }

    private func send(
        _ request: StreamedRequest, on connection: HTTPConnection, to server: String
    ) -> EventLoopFuture<HTTPReply> {
        connection.send(request).map { [self] response in
            if response.isReusable, connection.channel.isActive, keep(connection, to: server) {
                connection.closeIfUnused(for: idleTimeout)
            } else {
                connection.channel.close(promise: nil)
            }
            return response.reply
        }
    }

    private func keep(_ connection: HTTPConnection, to server: String) -> Bool {
        state.withLock { state in
            guard let count = state?.idle[server, default: []].count, count < maxIdlePerServer
            else { return false }
            state?.idle[server, default: []].append(connection)
            return true
        }
    }

    private func register(_ channel: any Channel, to server: String) throws {
        let id = ObjectIdentifier(channel)
        try state.withLock { state in
            guard state != nil else { throw Self.closedFailure }
            state?.channels[id] = channel
        }
        channel.closeFuture.whenComplete { [weak self] _ in
            self?.state.withLock { state in
                state?.channels[id] = nil
                state?.idle[server]?.removeAll { $0.channel === channel }
                if state?.idle[server]?.isEmpty == true { state?.idle[server] = nil }
            }
        }
    }
}

extension EventLoopPromise<HTTPReply> {
    /// Waits for the result of `ConnectionPool.start`. Cancelling the task cancels the request.
    func reply() async throws(HTTPFailure) -> HTTPReply {
        do {
            return try await withTaskCancellationHandler {
                try await futureResult.get()
            } onCancel: {
                fail(CancellationError())
            }
        } catch { throw HTTPFailure(error) }
    }
}
