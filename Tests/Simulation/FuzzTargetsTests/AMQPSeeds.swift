@testable import MessagingWire

extension Seeds {
    /// A server's frames in response to a source connector, and a message.
    static let amqpFrames: [[UInt8]] = {
        var open = Performative.Open(container: "rabbit@host")
        open.idleLimit = 15_000
        open.properties = [.init(.symbol("product"), .string("RabbitMQ"))]
        var source = Terminus("/queue/q")
        source.selector = "color = 'red'"
        source.capabilities = ["queue"]
        var attach = Performative.Attach(
            name: "martlet:q", handle: 0, isReceiver: false, source: source, target: Terminus())
        attach.deliveryCount = 0
        var flow = Performative.Flow(nextIncoming: 1, incomingWindow: 9, nextOutgoing: 0)
        flow.link = .init(handle: 0, deliveryCount: 0, credit: 100)
        let failure = Failure(condition: "amqp:not-found", description: "no queue 'q'")
        let login: [Performative] = [.mechanisms(["PLAIN"]), .outcome(code: 0)]
        let session: [Performative] = [
            .open(open), .begin(.init(nextOutgoing: 0, incomingWindow: 400)), .attach(attach),
            .flow(flow),
            .disposition(
                .init(isReceiver: true, first: 0, last: 3, isSettled: true, state: .accepted)),
            .detach(handle: 0, isClosed: true, failure), .close(nil),
        ]
        let transfer = AMQPFrame(
            .transfer(.init(handle: 0, delivery: 0, tag: [1], isSettled: false)),
            payload: amqpMessages[0])
        return [
            ProtocolHeader.login.encoded + login.flatMap { AMQPFrame($0).encoded }
                + ProtocolHeader.messages.encoded,
            session.flatMap { AMQPFrame($0).encoded } + AMQPFrame.heartBeat.encoded,
            transfer.encoded,
        ]
    }()

    /// A string message, and a map message with values of several types.
    static let amqpMessages: [[UInt8]] = {
        var text = AMQPMessage()
        text.id = .string("ID:1")
        text.annotations = [.init(.symbol("x-opt-jms-msg-type"), .byte(5))]
        text.body = .value(.string("hello"))
        var map = AMQPMessage()
        map.id = .uuid(Array(0..<16))
        map.correlationID = .ulong(7)
        map.expiryTime = 1
        map.applicationProperties = [.init(.string("d"), .double(0.5))]
        map.body = .value(
            .map([
                .init(.string("a"), .array([.symbol("x")])), .init(.string("b"), .list([.int(1)])),
                .init(.string("c"), .described(.ulong(1), .decimal([1, 2, 3, 4]))),
            ]))
        var data = AMQPMessage()
        data.body = .data([0, 255])
        return [text.encoded, map.encoded, data.encoded]
    }()
}
