/// A Kerberos security context that the I/O layer has started with a service ticket. The
/// remaining steps only compute, so a state machine can run them.
public struct KerberosContext: Sendable, Equatable {
    /// A GSS-API operation on a message.
    package typealias Operation = @Sendable ([UInt8]) -> Result<[UInt8], SaslError>

    /// The first message, which carries the ticket.
    let request: [UInt8]
    /// Verifies the server's response to the ticket, and returns the client's next message.
    let confirm: Operation
    let unwrap: Operation
    let wrap: Operation

    package init(
        request: [UInt8], confirm: @escaping Operation, unwrap: @escaping Operation,
        wrap: @escaping Operation
    ) {
        self.request = request
        self.confirm = confirm
        self.unwrap = unwrap
        self.wrap = wrap
    }

    public static func == (a: KerberosContext, b: KerberosContext) -> Bool {
        a.request == b.request
    }
}

/// The client side of GSSAPI (RFC 4752), with mutual authentication and without a security layer.
struct KerberosClient: Sendable {
    private enum State { case sentTicket, awaitingOffer, accepted }

    let context: KerberosContext
    private var state = State.sentTicket

    /// The bit for "no security layer" in the server's offer and in the client's choice.
    private static let noLayer: UInt8 = 1

    init(_ context: KerberosContext) { self.context = context }

    mutating func take(_ challenge: [UInt8]) throws(SaslError) -> SaslClient.Step {
        switch state {
        case .sentTicket:
            state = .awaitingOffer
            return .send(try context.confirm(challenge).get())
        case .awaitingOffer:
            let offer = try context.unwrap(challenge).get()
            guard offer.count == 4, offer[0] & Self.noLayer != 0 else {
                throw .unacceptableChallenge("the server requires a SASL security layer")
            }
            state = .accepted
            return .send(try context.wrap([Self.noLayer, 0, 0, 0]).get())
        case .accepted: return .done
        }
    }
}
