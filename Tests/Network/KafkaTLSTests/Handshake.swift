import KafkaTLS
import NIOCore
import NIOEmbedded
import NIOSSL
import ServerTLS
import Testing

/// The outcome of a handshake in memory. It checks that data passes exactly if it succeeds.
struct Handshake {
    /// The first error of either side.
    private(set) var error: (any Error)?
    /// The subjects of the certificates that were presented, after a successful handshake.
    private(set) var subjects: (server: String?, client: String?)
    private(set) var version: TLSVersion?

    /// - Parameter chunkSize: the maximum number of bytes in one read.
    init(_ client: ClientTLS, host: String, _ server: NIOSSLContext, chunkSize: Int = .max) throws {
        let channel = EmbeddedChannel()
        try client.addHandlers(to: channel, host: host)
        try run([channel, EmbeddedChannel(handler: server.serverHandler())], chunkSize)
    }

    init(_ client: NIOSSLHandler, _ server: NIOSSLHandler) throws {
        try run([EmbeddedChannel(handler: client), EmbeddedChannel(handler: server)], .max)
    }

    /// Returns why either side rejected the other's certificate, and throws any other error.
    func fault() throws -> CertificateFault? {
        guard let error else { return nil }
        guard let fault = CertificateFault(error) else { throw error }
        return fault
    }

    private mutating func run(_ channels: [EmbeddedChannel], _ chunkSize: Int) throws {
        for channel in channels {
            channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
            channel.writeAndFlush(ByteBuffer(string: "hello"), promise: nil)
        }
        for turn in 0..<8 {
            let sender = channels[turn % 2]
            let receiver = channels[1 - turn % 2]
            while var bytes = try sender.readOutbound(as: ByteBuffer.self) {
                while bytes.readableBytes > 0, receiver.isActive,
                    let chunk = bytes.readSlice(length: min(chunkSize, bytes.readableBytes))
                {
                    do {
                        try receiver.writeInbound(chunk)
                        receiver.embeddedEventLoop.run()
                        try receiver.throwIfErrorCaught()
                    } catch { self.error = self.error ?? error }
                }
            }
        }
        if error == nil {
            let peers = try channels.map {
                try $0.pipeline.syncOperations.nioSSL_peerCertificate()?.parsed().subject.text
            }
            subjects = (peers[0], peers[1])
            version = try channels[0].pipeline.syncOperations.nioSSL_tlsVersion()
        }
        for channel in channels {
            #expect((try channel.readInbound(as: ByteBuffer.self) != nil) == (error == nil))
            channel.close(promise: nil)
            channel.embeddedEventLoop.advanceTime(by: .hours(1))
        }
    }
}

extension TLSConfiguration {
    /// Returns the context that a node creates from this configuration.
    func nodeContext(suites: [String] = []) throws -> NIOSSLContext {
        try TLSPolicy(protocols: maximumTLSVersion == .tlsv12 ? ["TLSv1.2"] : [], suites: suites)
            .makeContext(self)
    }
}
