import NIOCore

extension EventLoopGroup {
    /// Waits until the connections that closed listeners had just accepted are disposed of.
    ///
    /// NIO sets such a connection up on a loop of this group, and then closes it from `acceptor`.
    /// That is an error if the loop has shut down meanwhile.
    package func awaitPendingAccepts(of acceptor: any EventLoop) throws {
        for loop in Array(makeIterator()) + [acceptor] { try loop.submit {}.wait() }
    }
}
