package import Hummingbird
import HummingbirdCore
package import ListeningSockets
package import Logging
import NIOCore
package import NIOPosix
package import NIOSSL

/// Accepts HTTP connections and passes their requests to a responder. It has its own threads, so
/// HTTP requests put no load on the event loops that serve Kafka clients.
///
/// It uses only Hummingbird's router and connection handling. Hummingbird's `Application` would add
/// signal handlers and a task that wakes every second.
package final class HTTPListener: Sendable {
    /// The listener's threads.
    package let group: MultiThreadedEventLoopGroup
    private let channel: any Channel
    private let executors: [ObjectIdentifier: LoopExecutor]
    private let connections = ConnectionTasks()
    /// How long to wait for cancelled requests to finish, in seconds.
    private static let shutdownTimeout = 5

    /// Binds a port, or a free one for 0, and listens on it. See the other initializer.
    package convenience init(
        host: String, port: Int, threads: Int = 1, tls: (@Sendable () -> NIOSSLContext)? = nil,
        _ responder: some HTTPResponder<BasicRequestContext>,
        logger: Logger, reportFailure: @escaping @Sendable (_ request: String, any Error) -> Void
    ) throws {
        try self.init(
            socket: try BoundSocket(host: host, port: port), threads: threads, tls: tls, responder,
            logger: logger, reportFailure: reportFailure)
    }

    /// Accepts connections from `socket`. The listener keeps its own descriptor for it.
    ///
    /// - Parameters:
    ///   - threads: the number of event loop threads. The responder runs on them too, so it must
    ///     not block.
    ///   - tls: returns the TLS context for a new connection; nil for plaintext.
    ///   - reportFailure: called when the responder throws; the response then has status 500.
    /// - Throws: if listening on the port fails.
    package init(
        socket: BoundSocket, threads: Int = 1, tls: (@Sendable () -> NIOSSLContext)? = nil,
        _ responder: some HTTPResponder<BasicRequestContext>,
        logger: Logger, reportFailure: @escaping @Sendable (_ request: String, any Error) -> Void
    ) throws {
        try socket.listen()
        let open = HTTPConnections { [port = socket.port] count in
            logger.warning(
                """
                The HTTP listener on port \(port) has \(count) connections, the most that the \
                limit of open files allows, and closes the least recently used one for each new \
                one. Raise that limit, or look for a client that leaks connections
                """)
        }
        let http = HTTP1Channel(
            responder: { request, writer, channel in
                open.requestStarted(on: channel)
                defer { open.requestEnded(on: channel) }
                let context = BasicRequestContext(
                    source: ApplicationRequestContextSource(channel: channel, logger: logger))
                let response: Response
                do {
                    response = try await responder.respond(to: request, context: context)
                } catch {
                    reportFailure("\(request.method) \(request.uri.path)", error)
                    response = Response(status: .internalServerError)
                }
                try await writer.write(response: response.head, body: response.body)
            }, configuration: .init(idleTimeout: .minutes(5)))
        group = MultiThreadedEventLoopGroup(numberOfThreads: threads)
        executors = Dictionary(
            uniqueKeysWithValues: group.makeIterator().map {
                (ObjectIdentifier($0), LoopExecutor($0))
            })
        do {
            channel = try ServerBootstrap(group: group)
                .childChannelOption(.allowRemoteHalfClosure, value: true)
                .childChannelInitializer { [executors, connections] channel in
                    if let replaced = open.admit(channel) { Self.drop(replaced) }
                    if let tls {
                        do {
                            try channel.pipeline.syncOperations.addHandler(
                                NIOSSLServerHandler(context: tls()))
                        } catch { return channel.eventLoop.makeFailedFuture(error) }
                    }
                    return http.setup(channel: channel, logger: logger).map { connection in
                        connections.begin(on: executors[ObjectIdentifier(channel.eventLoop)]) {
                            await http.handle(value: connection, logger: logger)
                        }
                    }
                }
                .withBoundSocket(try socket.duplicate()).wait()
        } catch {
            for executor in executors.values { executor.detach() }
            try? group.syncShutdownGracefully()
            throw error
        }
    }

    /// Closes a connection without waiting for the peer to confirm the end of a TLS session.
    private static func drop(_ channel: any Channel) {
        channel.eventLoop.execute {
            let pipeline = channel.pipeline.syncOperations
            guard let tls = try? pipeline.context(handlerType: NIOSSLServerHandler.self) else {
                return channel.close(promise: nil)
            }
            tls.close(promise: nil)
        }
    }

    /// The port that it listens on.
    package var port: Int { channel.localAddress?.port ?? 0 }

    /// Cancels all requests, closes the connections and stops the threads.
    package func close() throws {
        try channel.close().wait()
        try group.awaitPendingAccepts(of: channel.eventLoop)
        connections.end(within: Self.shutdownTimeout)
        for executor in executors.values { executor.detach() }
        try group.syncShutdownGracefully()
    }
}
