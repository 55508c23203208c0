import ListeningSockets
import NIOCore
import NIOHTTP1
import NIOPosix

/// Serves HTTP requests without bodies on a thread of its own, so that they put no load on the
/// event loops that serve Kafka clients.
///
/// That thread only reads and writes sockets. Scrapes run on a second thread, and health checks
/// that can block on a third, so that a scrape delays no health check. Both start on first use.
final class AdminListener: Sendable {
    /// Returns the reply to a request. It must not block.
    typealias Respond = @Sendable (HTTPRequestHead) -> AdminReply

    /// The maximum number of connections. See `HTTPConnections`.
    static let maxConnections = 64
    /// The time without any traffic after which a connection is closed.
    private static let idleTimeout = TimeAmount.minutes(5)

    private let group: MultiThreadedEventLoopGroup
    private let channel: any Channel
    private let service: AdminService

    /// Binds the port and listens on it.
    ///
    /// - Parameter limitReached: called with the number of connections when it is at its limit.
    init(
        _ settings: HTTPSettings, respond: @escaping Respond,
        limitReached: @escaping @Sendable (Int) -> Void
    ) throws {
        let socket = try BoundSocket(host: settings.host, port: settings.port)
        try socket.listen()
        group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let service = AdminService(
            respond: respond,
            connections: HTTPConnections(
                maxConnections: Self.maxConnections, limitReached: limitReached),
            scrapes: .makeBoxSendingValue(ScrapeQueue(), eventLoop: group.next()))
        self.service = service
        let bootstrap = ServerBootstrap(group: group)
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelInitializer { channel in
                service.connections.admit(channel)?.close(promise: nil)
                return channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.addHandler(IdleStateHandler(allTimeout: Self.idleTimeout))
                    try pipeline.configureHTTPServerPipeline()
                    try pipeline.addHandler(AdminConnection(channel, service))
                }
            }
        do { channel = try bootstrap.withBoundSocket(try socket.duplicate()).wait() } catch {
            try group.syncShutdownGracefully()
            throw error
        }
    }

    /// The port that it listens on.
    var port: Int { channel.localAddress?.port ?? 0 }

    /// Closes the connections and stops the threads.
    func close() throws {
        try channel.close().wait()
        service.scrapeThread.stop()
        service.probeThread.stop()
        try group.awaitPendingAccepts(of: channel.eventLoop)
        try group.syncShutdownGracefully()
    }
}

/// The state that the connections of an admin listener share.
struct AdminService: Sendable {
    let respond: AdminListener.Respond
    let connections: HTTPConnections
    let scrapes: NIOLoopBoundBox<ScrapeQueue<AdminConnection>>
    let scrapeThread = IOThreads(count: 1, name: "scrape")
    let probeThread = IOThreads(count: 1, name: "probe")
}
