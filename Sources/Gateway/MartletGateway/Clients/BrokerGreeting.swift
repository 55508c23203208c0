import KafkaTLS
import MartletClient
import NIOCore
import NIOPosix
import RESTCore

/// Sends the one request that a SASL listener serves before authentication. A Kafka client would
/// send a second one, which the broker counts as a failed authentication.
enum BrokerGreeting {
    /// ApiVersions v0: the size, the API key, the version, the correlation ID and no client ID.
    private static let request: [UInt8] = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 0, 0xff, 0xff]
    private static let connectTimeout = TimeAmount.seconds(3)

    /// Returns once one of the brokers has responded.
    ///
    /// - Throws: the last error if none does.
    static func exchange(withAnyOf brokers: [BrokerAddress], tls: ClientTLS?) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for broker in brokers { group.addTask { try await exchange(with: broker, tls: tls) } }
            defer { group.cancelAll() }
            while let result = await group.nextResult() {
                if case .success = result { return }
                if group.isEmpty { try result.get() }
            }
        }
    }

    private static func exchange(with broker: BrokerAddress, tls: ClientTLS?) async throws {
        let connection = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connectTimeout(connectTimeout)
            .connect(host: broker.host, port: Int(broker.port)) { channel in
                channel.eventLoop.makeCompletedFuture {
                    try tls?.addHandlers(to: channel, host: broker.host)
                    return try NIOAsyncChannel<ByteBuffer, ByteBuffer>(
                        wrappingChannelSynchronously: channel)
                }
            }
        connection.channel.writeAndFlush(ByteBuffer(bytes: request), promise: nil)
        try await connection.executeThenClose { responses, _ in
            for try await _ in responses { return }
            throw RESTError(503, "\(broker) has closed the connection")
        }
    }
}
