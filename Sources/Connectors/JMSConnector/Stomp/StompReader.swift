import MartletConnect
import MessagingWire

/// Reads a queue or a topic. Messages are acknowledged one by one.
final class StompReader: JMSReader {
    private let session: StompSession

    init(_ session: StompSession, _ subscription: Subscription) {
        self.session = session
        let limit = "\(subscription.pendingLimit)"
        var frame = StompFrame(
            "SUBSCRIBE",
            [
                "id": subscription.durableName ?? "0",
                "destination": subscription.destination.stompName, "ack": "client-individual",
                // Limit the unacknowledged messages, with the headers of both ActiveMQ and
                // RabbitMQ.
                "activemq.prefetchSize": limit, "prefetch-count": limit,
            ])
        if !subscription.selector.isEmpty {
            frame.headers.append(.init("selector", subscription.selector))
        }
        if let name = subscription.durableName {
            frame.headers += [
                .init("activemq.subscriptionName", name), .init("durable", "true"),
                .init("auto-delete", "false"),
            ]
        }
        session.send(frame)
    }

    func next() async throws -> ReceivedMessage {
        while true {
            let frame = try await session.next()
            if frame.command == "MESSAGE" { return received(frame) }
        }
    }

    func nextBuffered() throws -> ReceivedMessage? {
        while let frame = try session.nextBuffered() {
            if frame.command == "MESSAGE" { return received(frame) }
        }
        return nil
    }

    private func received(_ frame: StompFrame) -> ReceivedMessage {
        ReceivedMessage(message: JMSMessage(frame)) { [session, ticket = frame["ack"]] in
            if let ticket { session.send(StompFrame("ACK", ["id": ticket])) }
        }
    }

    func close() async { await session.close() }
}
