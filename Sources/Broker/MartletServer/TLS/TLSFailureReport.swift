import BrokerCore
import BrokerMetrics
import KafkaTLS
import NIOCore

/// Closes a connection after a TLS error, and logs the reason once.
final class TLSFailureReport: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let listener: String
    private let log: EventLog
    /// The client's IP address, saved for the log because a closed channel no longer has it.
    private var address = "unknown"

    init(_ listener: String, _ log: EventLog) {
        self.listener = listener
        self.log = log
    }

    func channelActive(context: ChannelHandlerContext) {
        address = context.remoteAddress?.ipAddress ?? address
        context.fireChannelActive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let reason = TLSFailure.reason(ofClient: error) {
            log.report(
                .connection(.tlsFailed(address: address, listener: listener, reason: reason)))
        } else {
            log.connectionReset(context.channel)
        }
        context.close(promise: nil)
    }
}
