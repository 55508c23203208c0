import BrokerCore
import BrokerMetrics
import KafkaTLS
import NIOCore
import NIOTLS

/// The user event that reports whether a client's TLS authentication succeeded, for the metrics.
enum HandshakeOutcome {
    case succeeded
    case failed
}

/// Closes a connection after a TLS error, and logs the reason once.
final class TLSFailureReport: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let listener: String
    private let log: EventLog
    /// The client's IP address, saved for the log because a closed channel no longer has it.
    private var address = "unknown"
    /// Whether the handshake has neither completed nor failed.
    private var isInHandshake = true

    init(_ listener: String, _ log: EventLog) {
        self.listener = listener
        self.log = log
    }

    func channelActive(context: ChannelHandlerContext) {
        address = context.remoteAddress?.ipAddress ?? address
        context.fireChannelActive()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case TLSUserEvent.handshakeCompleted = event { isInHandshake = false }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Port probes disconnect before the handshake ends, which Kafka does not count either.
        let isDisconnect = TLSFailure.name(of: error).contains("EOF during handshake")
        if !isDisconnect, let reason = TLSFailure.reason(ofClient: error) {
            if isInHandshake { context.fireUserInboundEventTriggered(HandshakeOutcome.failed) }
            isInHandshake = false
            log.report(
                .connection(.tlsFailed(address: address, listener: listener, reason: reason)))
        } else {
            log.connectionReset(context.channel)
        }
        context.close(promise: nil)
    }
}
