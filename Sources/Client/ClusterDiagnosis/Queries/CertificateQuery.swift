import KafkaTLS
import MartletClient
import NIOCore
import NIOPosix
import NIOSSL

/// Reads the expiry time of a TLS listener's certificate. It does not check trust, which is left to
/// the client that has already connected there.
enum CertificateQuery {
    private static let timeLimit = TimeAmount.seconds(10)

    /// Returns the expiry time of the certificate at `host:port`, in milliseconds since 1970.
    static func end(at text: String) throws(QueryError) -> Int64 {
        do {
            guard let address = try BrokerAddress.list(text).first else {
                throw QueryError(reason: "'\(text)' is not a valid address")
            }
            return try fetch(address)
        } catch {
            throw error as? QueryError
                ?? QueryError(reason: "cannot read the certificate of \(text): \(error.reason)")
        }
    }

    private static func fetch(_ address: BrokerAddress) throws -> Int64 {
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let end = eventLoop.makePromise(of: Int64.self)
        let context = try NIOSSLContext(configuration: .client())
        let timeout = eventLoop.scheduleTask(in: timeLimit) {
            end.fail(QueryError(reason: "\(address) did not present a certificate within 10 s"))
        }
        defer { timeout.cancel() }
        ClientBootstrap(group: eventLoop).connectTimeout(timeLimit)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let handler = try NIOSSLClientHandler(
                        context: context,
                        serverHostname: NIOSSLClientHandler.name(forHost: address.host),
                        customVerificationCallback: { chain, verdict in
                            if let own = chain.first {
                                end.succeed(Int64(own.notValidAfter) * 1000)
                            }
                            // Only the certificate was needed, so abort the handshake.
                            verdict.succeed(.failed)
                        })
                    try channel.pipeline.syncOperations.addHandler(handler)
                }
            }
            .connect(host: address.host, port: Int(address.port))
            .whenComplete { result in
                switch result {
                case .failure(let error): end.fail(error)
                case .success(let channel):
                    channel.closeFuture.whenComplete { _ in
                        end.fail(
                            QueryError(
                                reason: "\(address) closed the connection without presenting a "
                                    + "certificate"))
                    }
                    end.futureResult.whenComplete { _ in channel.close(promise: nil) }
                }
            }
        return try end.futureResult.wait()
    }
}
