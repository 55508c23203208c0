import MartletConnect
import MessagingWire
import Testing

@testable import JMSConnector

@Suite struct AMQPMessageTests {
    private let queue = JMSDestination(.queue, "orders")

    @Test func onlyAnInvalidMessageCountsAsRejected() throws {
        func rejection(_ condition: String?) throws -> String {
            try AMQPWriter.rejection(condition.map { Failure(condition: $0, description: "why") })
        }
        #expect(try rejection("amqp:decode-error").contains("why"))
        #expect(try rejection("shop:no-such-article").contains("why"))
        #expect(throws: RetriableError.self) { try rejection("amqp:resource-limit-exceeded") }
        #expect(throws: RetriableError.self) { try rejection(nil) }
        #expect(throws: AccessDenied.self) { try rejection("amqp:unauthorized-access") }
        #expect(throws: RunFailure.self) { try rejection("amqp:not-allowed") }
        #expect(AMQPHandshake.rejection("amqp:connection:forced", "") is RetriableError)
        #expect(AMQPHandshake.rejection("amqp:unauthorized-access", "") is AccessDenied)
        #expect(AMQPHandshake.rejection("amqp:not-found", "") is RunFailure)
    }

    private func names(_ properties: [String: String] = [:]) -> AMQPNames {
        var open = Performative.Open(container: "server")
        open.properties = properties.map { .init(.symbol($0.key), .string($0.value)) }
        return AMQPNames(open)
    }

    private func value(_ message: AMQPMessage) throws -> ConnectStruct {
        let record = JMSMessage(message, names(), from: queue).record(for: "t")
        return try #require(record.record.value.value.struct)
    }

    @Test func expirationSaturates() throws {
        var message = AMQPMessage()
        message.creationTime = .max
        message.timeToLive = 1000
        #expect(try value(message)["expiration"] == .int64(.max))
    }

    @Test func convertsMessagesUsingJMSTypes() throws {
        var message = AMQPMessage()
        message.id = .string("ID:1")
        message.annotations = [
            .init(.symbol("x-opt-jms-msg-type"), .byte(2)),
            .init(.symbol("x-opt-jms-reply-to"), .byte(1)),
        ]
        message.replyTo = "answers"
        message.subject = "kind"
        message.isDurable = true
        message.earlierDeliveries = 2
        message.creationTime = 1_700_000_000_000
        message.timeToLive = 1000
        message.applicationProperties = [
            .init(.string("flag"), .boolean(true)), .init(.string("size"), .short(3)),
        ]
        message.body = .value(.map([.init(.string("price"), .double(0.5))]))
        let value = try value(message)
        #expect(value["messageType"] == "map" && value["messageID"] == "ID:1")
        #expect(value["text"]?.isNull == true && value["bytes"]?.isNull == true)
        #expect(value["map"]?.map?["price"]?.struct?["double"] == .float64(0.5))
        #expect(value["deliveryMode"] == .int32(2) && value["redelivered"] == .boolean(true))
        #expect(value["expiration"] == .int64(1_700_000_001_000) && value["type"] == "kind")
        #expect(value["replyTo"]?.struct?["destinationType"] == "topic")
        #expect(value["destination"]?.struct?["name"] == "orders")
        let properties = try #require(value["properties"]?.map)
        #expect(properties["flag"]?.struct?["propertyType"] == "boolean")
        #expect(properties["size"]?.struct?["short"] == .int16(3))
    }

    @Test(arguments: [
        (AMQPMessage.Body.value(.string("a")), Int8?.none, "text"), (.value(.null), nil, "text"),
        (.value(.null), 3, "bytes"), (.data([1]), nil, "bytes"), (.data([97]), 5, "text"),
        (.data([1]), 1, "object"), (.value(.list([.int(1)])), nil, "stream"),
        (.sequence([.int(1)]), 4, "stream"), (.value(.uint(7)), nil, "stream"),
    ])
    func derivesMessageTypeFromBodyOrAnnotation(
        body: AMQPMessage.Body, annotation: Int8?, type: String
    ) throws {
        var message = AMQPMessage()
        message.body = body
        message.annotations =
            annotation.map {
                [.init(.symbol("x-opt-jms-msg-type"), .byte($0))]
            } ?? []
        #expect(try value(message)["messageType"]?.string == type)
    }

    @Test func formatsIDsAsOtherJMSClientsDo() {
        #expect(AMQPValue.string("ID:x").messageID == "ID:x")
        #expect(AMQPValue.string("x").messageID == "ID:AMQP_NO_PREFIX:x")
        #expect(AMQPValue.ulong(7).messageID == "ID:AMQP_ULONG:7" && AMQPValue.null.messageID == "")
        #expect(AMQPValue.binary([1, 171]).messageID == "ID:AMQP_BINARY:01AB")
        #expect(
            AMQPValue.uuid(Array(0..<16)).messageID
                == "ID:AMQP_UUID:00010203-0405-0607-0809-0a0b0c0d0e0f")
        #expect(AMQPValue.string("ID:AMQP_ULONG:7").messageID == "ID:AMQP_STRING:ID:AMQP_ULONG:7")
        #expect(AMQPValue.string("x").correlationID == "x" && AMQPValue.null.correlationID == nil)
    }

    @Test func usesServerDestinationPrefixes() {
        #expect(names().address(of: queue) == "orders")
        let rabbit = names(["product": "RabbitMQ"])
        #expect(rabbit.address(of: queue) == "/amq/queue/orders")
        #expect(rabbit.address(of: .init(.topic, "news")) == "/topic/news")
        #expect(rabbit.address(of: .init(.queue, "/exchange/x/key")) == "/exchange/x/key")
        let active = names(["queue-prefix": "queue://", "topic-prefix": "topic://"])
        #expect(active.address(of: queue) == "queue://orders")
        #expect(
            active.destination("topic://news", type: nil, usual: .queue)
                == JMSDestination(.topic, "news"))
    }

    /// Messages that share an id are acknowledged only when Kafka has both.
    @Test func messagesWithOneIDAreAcknowledgedTogether() async {
        let unacknowledged = Unacknowledged()
        await confirmation(expectedCount: 2) { confirmed in
            let message = JMSMessage(.text("x"))
            for _ in 0..<2 {
                unacknowledged.note(.init(message: message) { confirmed() })
            }
            let record = message.record(for: "t")
            unacknowledged.acknowledge(record)
            unacknowledged.acknowledge(record)
            unacknowledged.acknowledge(record)
        }
    }
}
