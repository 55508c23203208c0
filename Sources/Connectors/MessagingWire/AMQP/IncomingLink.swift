/// The receiving end of a link. Reassembles messages and grants credit up to a limit of unsettled
/// messages.
public struct IncomingLink {
    /// A received message awaiting its disposition.
    public struct Delivery: Sendable, Hashable {
        /// The delivery id that the disposition refers to.
        public let id: UInt32
        /// Whether the server pre-settled the message and expects no disposition.
        public let isSettled: Bool
        public let bytes: [UInt8]
    }
    /// The maximum message size in bytes; the same as for STOMP.
    public static let messageLimit = 128 << 20

    private let handle: UInt32
    /// The maximum number of unsettled messages.
    private let limit: Int
    private let messageLimit: Int
    /// The link's delivery count: the server's initial count plus the messages received since.
    private var deliveryCount: UInt32
    /// The number of messages that the server may still send.
    private var credit = 0
    private var unsettled = 0
    /// The id of the next transfer expected in the session.
    private var nextIncoming: UInt32
    /// The partially received message, if any.
    private var open: (id: UInt32, isSettled: Bool, bytes: [UInt8])?

    public init(
        handle: UInt32, limit: Int, deliveryCount: UInt32, nextIncoming: UInt32,
        messageLimit: Int = IncomingLink.messageLimit
    ) {
        self.handle = handle
        self.limit = limit
        self.deliveryCount = deliveryCount
        self.nextIncoming = nextIncoming
        self.messageLimit = messageLimit
    }

    /// Processes a transfer frame. Returns the message that it completes, or nil if the message is
    /// incomplete or aborted.
    public mutating func receive(
        _ transfer: Performative.Transfer, _ payload: [UInt8]
    ) throws(AMQPError) -> Delivery? {
        nextIncoming &+= 1
        guard transfer.handle == handle else {
            throw AMQPError(
                "received an AMQP transfer for the unknown link handle \(transfer.handle)")
        }
        if open == nil {
            guard let id = transfer.delivery else {
                throw AMQPError("an AMQP transfer has no delivery id")
            }
            open = (id, false, [])
        }
        guard var message = open else { return nil }
        // Drops the second reference so that appending does not copy the bytes.
        open = nil
        guard message.bytes.count + payload.count <= messageLimit else {
            throw AMQPError("an AMQP message exceeds the limit of \(messageLimit) bytes")
        }
        message.bytes += payload
        message.isSettled = message.isSettled || transfer.isSettled
        guard transfer.isAborted || !transfer.hasMore else {
            open = message
            return nil
        }
        deliveryCount &+= 1
        // A server that exceeds its credit is throttled by TCP flow control.
        credit = max(0, credit - 1)
        if transfer.isAborted { return nil }
        if !message.isSettled { unsettled += 1 }
        return Delivery(id: message.id, isSettled: message.isSettled, bytes: message.bytes)
    }

    /// Records that `count` messages have been settled (acknowledged), which frees link credit.
    public mutating func settle(_ count: Int) { unsettled -= count }

    /// Returns a flow frame that grants more credit, or nil if the increase is too small to be
    /// worth sending.
    public mutating func moreCredit() -> Performative? {
        let wanted = max(0, limit - unsettled)
        guard wanted - credit >= max(1, limit / 4) else { return nil }
        credit = wanted
        return .flow(state)
    }

    /// The current flow state, for sending to the server.
    public var state: Performative.Flow {
        .init(
            nextIncoming: nextIncoming, incomingWindow: Self.window, nextOutgoing: 0,
            link: .init(
                handle: handle, deliveryCount: deliveryCount, credit: UInt32(clamping: credit)))
    }

    /// The session's incoming window, in transfers. It is large because link credit provides the
    /// flow control.
    public static let window: UInt32 = 1 << 30
}
