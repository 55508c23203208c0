/// The sending end of a link. Splits messages into frames and respects the server's credit and
/// window.
public struct OutgoingLink {
    private let handle: UInt32
    private let frameLimit: Int
    /// The number of messages sent, and the remaining link credit.
    private var deliveryCount: UInt32 = 0
    private var credit = 0
    /// The number of frames sent in the session, and the remaining session window.
    private var nextOutgoing: UInt32 = 0
    private var window: Int
    /// The ID of the next transfer expected from the server. It never changes, because the server
    /// sends no messages on this session.
    private let nextIncoming: UInt32
    /// The unsent frames of the current message.
    private var rest: ArraySlice<AMQPFrame> = []

    /// Bytes reserved in each frame for everything but the payload.
    private static let overhead = 256

    public init(handle: UInt32, frameLimit: UInt32, answering begin: Performative.Begin) {
        self.handle = handle
        // AMQP requires every peer to accept frames of at least 512 bytes.
        self.frameLimit = min(max(Int(frameLimit), 512), AMQPParser.frameLimit)
        nextIncoming = begin.nextOutgoing
        window = Int(begin.incomingWindow)
    }

    /// Whether another message can be sent now: the previous one is fully sent, and both link
    /// credit and session window remain.
    public var hasRoom: Bool { rest.isEmpty && credit > 0 && window > 0 }

    /// Starts sending a message.
    ///
    /// - Returns: its delivery id, which the server's disposition refers to.
    public mutating func begin(_ message: [UInt8]) -> UInt32 {
        let id = deliveryCount
        deliveryCount &+= 1
        credit -= 1
        let size = frameLimit - Self.overhead
        var tag: [UInt8] = []
        tag.append(bigEndian: id)
        rest =
            stride(from: 0, to: max(message.count, 1), by: size).map { start in
                let end = min(start + size, message.count)
                var transfer = Performative.Transfer(
                    handle: handle, delivery: id, tag: tag, isSettled: false)
                transfer.hasMore = end < message.count
                return AMQPFrame(.transfer(transfer), payload: Array(message[start..<end]))
            }[...]
        return id
    }

    /// Removes and returns the pending frames that fit in the session window.
    public mutating func frames() -> [AMQPFrame] {
        let ready = rest.prefix(window)
        rest = rest.dropFirst(ready.count)
        window -= ready.count
        nextOutgoing &+= UInt32(ready.count)
        return Array(ready)
    }

    /// Updates the window and credit from the server's flow frame.
    public mutating func update(_ flow: Performative.Flow) {
        // Subtract the frames that were still in flight when the server sent this flow frame.
        let unseen = Int(nextOutgoing &- (flow.nextIncoming ?? 0))
        window = max(0, Int(flow.incomingWindow) - unseen)
        guard let link = flow.link, link.handle == handle else { return }
        let pending = Int(deliveryCount &- (link.deliveryCount ?? 0))
        credit = max(0, Int(link.credit) - pending)
    }

    /// The current flow state, sent when the server requests an echo.
    public var state: Performative.Flow {
        .init(
            nextIncoming: nextIncoming, incomingWindow: IncomingLink.window,
            nextOutgoing: nextOutgoing,
            link: .init(handle: handle, deliveryCount: deliveryCount, credit: UInt32(credit)))
    }
}
