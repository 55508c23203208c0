import BrokerCore
import CertificateFormats
import Glibc
import KafkaTLS
import NIOCore
import NIOPosix
import NIOSSL
import NIOTLS
import ServerTLS

/// Apache Kafka's checks of a request to replace a listener's key store or trust store.
struct StoreRotation {
    let old: LoadedStores
    let new: LoadedStores

    /// Checks that the new key store and trust store may replace the listener's current ones. It
    /// blocks while it runs test handshakes.
    ///
    /// - Parameter connectsNodes: whether nodes connect to each other through the listener. Nodes
    ///   with the old stores must then still be able to, in both directions.
    /// - Throws: `NodeError` with the reason for rejecting the request.
    func validate(connectsNodes: Bool) throws(NodeError) {
        let listener = new.options.listener
        guard old.contents.trusted != nil || new.contents.trusted == nil else {
            throw NodeError(
                "cannot add a trust store to the listener \(listener), which started without one: "
                    + "set it in the configuration file and restart the node")
        }
        switch (old.contents.identity, new.contents.identity) {
        case (nil, nil): return
        case (let before?, let after?): try compare(before, after)
        case (nil, _), (_, nil):
            throw NodeError("cannot add or remove the key store of the listener \(listener)")
        }
        guard connectsNodes else { return }
        do {
            try handshake(client: old, server: new)
            try handshake(client: new, server: old)
        } catch {
            throw NodeError(
                "nodes with the current stores of the listener \(listener) could not connect to "
                    + "nodes with the new ones (\(error.reason)): add the new "
                    + "certificate authority to the trust stores first, and remove the old one last"
            )
        }
    }

    /// Checks that each certificate of a key has a successor with its subject and its names.
    private func compare(_ before: KeyStore, _ after: KeyStore) throws(NodeError) {
        let keepsDN = !new.options.allowsDNChanges
        let keepsSANs = !new.options.allowsSANChanges
        guard keepsDN || keepsSANs else { return }
        let existing = before.identities.map(\.leaf)
        let successors = after.identities.map(\.leaf)
        guard existing.count == successors.count else {
            throw NodeError(
                "Keystore entries do not match: the existing store has \(existing.count) keys, the "
                    + "new one \(successors.count). Set ssl.allow.dn.changes=true and "
                    + "ssl.allow.san.changes=true to allow this")
        }
        for was in existing {
            let named = successors.filter { !keepsDN || $0.subject == was.subject }
            let missing = named.map { successor in
                was.alternativeNames.filter { !successor.alternativeNames.contains($0) }
            }
            guard let fewest = missing.min(by: { $0.count < $1.count }) else {
                let subjects = successors.map(\.subject.text).joined(separator: "; ")
                throw NodeError(
                    "Keystore DistinguishedName does not match: existing=\(was.subject.text), "
                        + "new=\(subjects). Set ssl.allow.dn.changes=true to allow this")
            }
            guard !keepsSANs || fewest.isEmpty else {
                throw NodeError(
                    "Keystore SubjectAltNames do not match: the new certificate lacks \(fewest). "
                        + "Set ssl.allow.san.changes=true to allow this")
            }
        }
    }

    /// Runs a handshake over a socket pair, on a thread of its own so that it cannot outlive the
    /// node's event loops. There is no host name to verify.
    private func handshake(client: LoadedStores, server: LoadedStores) throws {
        let clientContext = try client.options.clientContext(client.contents, checksHost: false)
        let serverContext = try server.options.serverContext(server.contents)
        var sockets: [Int32] = [-1, -1]
        let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        guard socketpair(AF_UNIX, type, 0, &sockets) == 0 else {
            throw IOError(errnoCode: errno, reason: "socketpair")
        }
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let results = sockets.enumerated().map { index, socket in
            let completed = group.next().makePromise(of: Void.self)
            ClientBootstrap(group: group).channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let tls: NIOSSLHandler =
                        index == 0
                        ? try clientContext.clientHandler(host: nil)
                        : serverContext.serverHandler()
                    try channel.pipeline.syncOperations.addHandlers(
                        tls, HandshakeObserver(completed))
                }
            }.withConnectedSocket(socket).cascadeFailure(to: completed)
            return completed.futureResult
        }
        let outcome = Result { try EventLoopFuture.andAllSucceed(results, on: group.next()).wait() }
        try group.syncShutdownGracefully()
        try outcome.get()
    }
}

/// Completes a promise with the outcome of a TLS handshake.
private final class HandshakeObserver: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let completed: EventLoopPromise<Void>

    init(_ completed: EventLoopPromise<Void>) { self.completed = completed }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case TLSUserEvent.handshakeCompleted = event else { return }
        completed.succeed()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { completed.fail(error) }

    func handlerRemoved(context: ChannelHandlerContext) { completed.fail(ChannelError.eof) }
}
