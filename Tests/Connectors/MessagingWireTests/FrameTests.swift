import Testing

@testable import MessagingWire

@Suite struct FrameTests {
    private static let failure = Failure(condition: "amqp:not-found", description: "no queue 'q'")

    static let performatives: [Performative] = {
        var open = Performative.Open(container: "c")
        open.host = "host"
        open.frameLimit = 1000
        open.idleLimit = 500
        open.properties = [.init(.symbol("product"), .string("RabbitMQ"))]
        var source = Terminus("q")
        source.isDurable = true
        source.selector = "color = 'red'"
        source.capabilities = ["queue"]
        var attach = Performative.Attach(
            name: "l", handle: 1, isReceiver: true, source: source, target: Terminus())
        attach.deliveryCount = 7
        attach.messageLimit = 1 << 20
        var flow = Performative.Flow(nextIncoming: 1, incomingWindow: 2, nextOutgoing: 3)
        flow.link = .init(handle: 4, deliveryCount: 5, credit: 6)
        flow.wantsEcho = true
        var transfer = Performative.Transfer(
            handle: 1, delivery: 2, tag: [3], isSettled: true)
        transfer.hasMore = true
        return [
            .open(open), .begin(.init(nextOutgoing: 1, incomingWindow: 2)), .attach(attach),
            .flow(flow), .transfer(transfer),
            .disposition(
                .init(isReceiver: true, first: 1, last: 2, isSettled: true, state: .accepted)),
            .disposition(
                .init(isReceiver: true, first: 1, isSettled: false, state: .rejected(failure))),
            .detach(handle: 1, isClosed: true, failure), .end(nil), .close(failure),
            .mechanisms(["PLAIN", "ANONYMOUS"]),
            .login(mechanism: "PLAIN", response: [0, 97, 0, 98], host: "host"), .outcome(code: 1),
        ]
    }()

    @Test(arguments: [1, 7, 100_000])
    func parsesFragmentedFrames(size: Int) throws {
        let frames =
            [.heartBeat] + Self.performatives.map { AMQPFrame($0, payload: []) }
            + [AMQPFrame(Self.performatives[4], payload: [1, 2, 3])]
        let bytes = ProtocolHeader.login.encoded + frames.flatMap(\.encoded)
        var parser = AMQPParser()
        var found: [AMQPParser.Piece] = []
        for start in stride(from: 0, to: bytes.count, by: size) {
            parser.append(Array(bytes[start..<min(bytes.count, start + size)]))
            while let piece = try parser.next() { found.append(piece) }
        }
        #expect(found == [.header(.login)] + frames.map { .frame($0) })
    }

    @Test func reportsOtherProtocolVersions() throws {
        var parser = AMQPParser()
        parser.append(Array("AMQP".utf8) + [0, 0, 9, 1])
        #expect(try parser.next() == .header(.other(version: "0.0.9.1")))
    }

    @Test(arguments: ["HTTP/1.1 400 Bad Request\r\n", "ERROR\nmessage:x\n\n", "+OK ready\r\n"])
    func rejectsOtherProtocols(greeting: String) {
        var parser = AMQPParser()
        parser.append(Array(greeting.utf8))
        #expect(throws: AMQPError("the server does not support AMQP 1.0")) { try parser.next() }
    }

    @Test func enforcesFrameSizeLimit() throws {
        func head(_ size: Int) -> [UInt8] {
            [UInt8(size >> 24), UInt8(size >> 16 & 255), UInt8(size >> 8 & 255), UInt8(size & 255)]
                + [2, 0, 0, 0]
        }
        var parser = AMQPParser()
        parser.append(head(AMQPParser.frameLimit))
        #expect(try parser.next() == nil)
        parser = AMQPParser()
        parser.append(head(AMQPParser.frameLimit + 1))
        #expect(throws: AMQPError.self) { try parser.next() }
    }

    @Test func roundTripsMessages() throws {
        var message = AMQPMessage()
        message.isDurable = true
        message.priority = 9
        message.timeToLive = 1000
        message.earlierDeliveries = 1
        message.annotations = [.init(.symbol("x-opt-jms-msg-type"), .byte(2))]
        message.id = .uuid(Array(0..<16))
        message.to = "q"
        message.subject = "type"
        message.replyTo = "answers"
        message.correlationID = .ulong(300)
        message.contentType = "text/plain"
        message.expiryTime = 2
        message.creationTime = 1
        message.applicationProperties = [.init(.string("n"), .short(1))]
        let bodies: [AMQPMessage.Body] = [
            .data([1, 2]), .value(.map([.init(.string("k"), .double(0.5))])), .sequence([.int(1)]),
        ]
        for body in bodies {
            message.body = body
            #expect(try AMQPMessage(message.encoded) == message)
        }
    }
}
