import BrokerCore
import BrokerMetrics
import KafkaSecurity
import NIOCore
import NIOSSL
import NIOTLS

/// Derives the client's principal from its certificate after the TLS handshake. A client without a
/// certificate stays anonymous.
final class ClientIdentity: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    /// The user event that passes the principal to later handlers.
    struct Known {
        let principal: Principal
    }

    private let listener: String
    private let rules: PrincipalRules
    private let log: EventLog
    private var isRejected = false

    init(_ listener: String, _ rules: PrincipalRules, _ log: EventLog) {
        self.listener = listener
        self.rules = rules
        self.log = log
    }

    /// Drops the requests of a rejected client. Closing a TLS connection takes a round trip, and a
    /// request that arrived meanwhile would run as `User:ANONYMOUS`.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if !isRejected { context.fireChannelRead(data) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case TLSUserEvent.handshakeCompleted = event {
            do {
                let pipeline = context.pipeline.syncOperations
                if let certificate = try pipeline.nioSSL_peerCertificate() {
                    try identify(CertificateSubject.name(of: certificate), context)
                }
            } catch {
                reject("cannot parse the client's certificate", context)
            }
            if !isRejected { context.fireUserInboundEventTriggered(HandshakeOutcome.succeeded) }
        }
        context.fireUserInboundEventTriggered(event)
    }

    private func identify(_ subject: String, _ context: ChannelHandlerContext) throws {
        guard let name = rules.name(of: subject) else {
            let shown = subject.isEmpty ? "the certificate's empty subject" : subject
            return reject("no rule in ssl.principal.mapping.rules matches \(shown)", context)
        }
        context.fireUserInboundEventTriggered(Known(principal: Principal(user: name)))
    }

    private func reject(_ reason: String, _ context: ChannelHandlerContext) {
        isRejected = true
        context.fireUserInboundEventTriggered(HandshakeOutcome.failed)
        log.report(
            .connection(
                .tlsFailed(
                    address: context.remoteAddress?.ipAddress ?? "unknown", listener: listener,
                    reason: reason)))
        context.close(promise: nil)
    }
}
