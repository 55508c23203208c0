import BlockingAdmin
import KafkaTLS
import MartletClient
import NIOCore
import NIOPosix
import NIOSSL

/// Reads the expiry time of a TLS listener's certificate, without checking trust and without
/// completing the handshake.
enum CertificateQuery {
    private static let timeLimit = TimeAmount.seconds(10)

    /// Returns the expiry time of the certificate at each `host:port`, in milliseconds since 1970.
    /// The addresses are queried concurrently.
    static func ends(at addresses: [String]) -> [Result<Int64, QueryError>] {
        guard !addresses.isEmpty else { return [] }
        let context = Result { try NIOSSLContext(configuration: .client()) }
        return blocking {
            await addresses.concurrentMap(limit: BulkLimits.brokers) { await end(at: $0, context) }
        }
    }

    private static func end(
        at text: String, _ context: Result<NIOSSLContext, any Error>
    ) async -> Result<Int64, QueryError> {
        do { return .success(try await fetch(text, context.get()).get()) } catch {
            return .failure(
                error as? QueryError
                    ?? QueryError(reason: "cannot read the certificate of \(text): \(error.reason)")
            )
        }
    }

    private static func fetch(
        _ text: String, _ context: NIOSSLContext
    ) throws -> EventLoopFuture<Int64> {
        guard let address = try BrokerAddress.list(text).first else {
            throw QueryError(reason: "'\(text)' is not a valid address")
        }
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let end = eventLoop.makePromise(of: Int64.self)
        let timeout = eventLoop.scheduleTask(in: timeLimit) {
            end.fail(QueryError(reason: "\(address) did not present a certificate within 10 s"))
        }
        end.futureResult.whenComplete { _ in timeout.cancel() }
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
                            // Close the socket before the verdict. A TLS alert would count as a
                            // failed authentication on the node.
                            let pipeline = channel.pipeline.syncOperations
                            try? pipeline.context(handlerType: NIOSSLClientHandler.self)
                                .close(promise: nil)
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
        return end.futureResult
    }
}
