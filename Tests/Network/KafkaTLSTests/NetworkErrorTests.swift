import Glibc
import KafkaTLS
import NIOCore
import NIOSSL
import Testing

@Suite struct NetworkErrorTests {
    @Test func describesLibraryErrorsInWords() {
        let errors: [any Error] = [
            IOError(errnoCode: ECONNRESET, reason: "read(descriptor:pointer:size:)"),
            NIOSSLError.uncleanShutdown, ChannelError.connectTimeout(.seconds(1)),
            NIOSSLError.handshakeFailed(.sslError([.eofDuringHandshake])),
        ]
        #expect(
            errors.map { $0.reason } == [
                "Connection reset by peer", "the peer closed the connection",
                "the connection attempt timed out",
                "the peer closed the connection during the TLS handshake",
            ])
        #expect(errors.map { $0.isConnectionReset } == [true, true, false, false])
    }
}
