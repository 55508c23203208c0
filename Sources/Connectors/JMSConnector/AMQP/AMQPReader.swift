import MartletConnect
import MessagingWire
import Synchronization

/// Reads a queue or a topic. Messages are accepted individually, and the server's credit is
/// replenished accordingly.
final class AMQPReader: JMSReader {
    private let session: AMQPSession
    private let names: AMQPNames
    private let subscription: Subscription
    private let link: Mutex<IncomingLink>

    init(_ session: AMQPSession, _ subscription: Subscription) async throws {
        self.session = session
        self.subscription = subscription
        names = AMQPNames(session.peer)
        let destination = subscription.destination
        var source = Terminus(names.address(of: destination))
        source.isDurable = subscription.durableName != nil
        source.selector = subscription.selector
        source.capabilities = ["\(destination.kind)"]
        let (begin, response) = try await session.attach(
            .init(
                name: subscription.durableName ?? "martlet:\(destination.name)",
                handle: AMQPSession.handle, isReceiver: true, source: source, target: Terminus()),
            destination)
        try Self.check(names.confirmsUnsupportedFeatures ? nil : response.source, subscription)
        link = Mutex(
            IncomingLink(
                handle: response.handle, limit: subscription.pendingLimit,
                deliveryCount: response.deliveryCount ?? 0, nextIncoming: begin.nextOutgoing))
        grantCredit()
    }

    /// Verifies the source that the server granted, which may lack features that were requested.
    private static func check(_ granted: Terminus?, _ subscription: Subscription) throws {
        if !subscription.selector.isEmpty, granted?.selector != subscription.selector {
            throw RunFailure(
                "jms.message.selector=\(subscription.selector): the server does not support "
                    + "selectors over AMQP; remove the setting and filter records with a transform"
            )
        }
        if let name = subscription.durableName, granted?.isDurable != true {
            throw RunFailure(
                "jms.subscription.name=\(name): the server does not support durable subscriptions "
                    + "over AMQP; consume from a queue that receives the topic's messages"
            )
        }
    }

    func next() async throws -> ReceivedMessage {
        while true {
            let frame = try await session.next(subscription.destination)
            if let message = try handle(frame) { return message }
        }
    }

    func nextBuffered() throws -> ReceivedMessage? {
        while let frame = try session.nextBuffered(subscription.destination) {
            if let message = try handle(frame) { return message }
        }
        return nil
    }

    private func handle(_ frame: AMQPFrame) throws -> ReceivedMessage? {
        switch frame.performative {
        case .flow(let flow) where flow.wantsEcho:
            link.withLock { session.send(.flow($0.state)) }
            return nil
        case .transfer(let transfer):
            let delivery = try link.withLock { try $0.receive(transfer, frame.payload) }
            guard let delivery else { return nil }
            let message = JMSMessage(
                try AMQPMessage(delivery.bytes), names, from: subscription.destination)
            return ReceivedMessage(message: message) { [self] in accept(delivery) }
        default: return nil
        }
    }

    private func accept(_ delivery: IncomingLink.Delivery) {
        if !delivery.isSettled {
            session.send(
                .disposition(
                    .init(
                        isReceiver: true, first: delivery.id, isSettled: true, state: .accepted)))
            link.withLock { $0.settle(1) }
        }
        grantCredit()
    }

    private func grantCredit() {
        // Send while holding the lock, so that the last flow frame that the server receives is the
        // newest.
        link.withLock { link in
            if let flow = link.moreCredit() { session.send(flow) }
        }
    }

    func close() async {
        // Detaching without closing makes the server keep the subscription.
        session.send(
            .detach(
                handle: AMQPSession.handle, isClosed: subscription.durableName == nil, nil))
        await session.close()
    }
}
