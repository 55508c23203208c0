import MartletConnect
import MessagingWire
import Testing

@testable import JMSConnector

@Suite struct JMSTests {
    private typealias SourceSettings = JMSSettings<ActiveMQKeys, SourceKeys>

    private let config = [
        "kafka.topic": "t", "activemq.url": "tcp://host:61613", "jms.destination.name": "q",
    ]

    @Test func convertsAllJMSFieldsToRecord() throws {
        let frame = StompFrame(
            "MESSAGE",
            [
                "message-id": "ID:1", "destination": "/queue/a.b", "reply-to": "/topic/answers",
                "timestamp": "1700000000000", "persistent": "true", "priority": "7",
                "redelivered": "true", "correlation-id": "c", "color": "red", "color": "blue",
            ], body: Array("hello".utf8))
        let record = JMSMessage(frame).record(for: "t")
        #expect(JMSMessage.id(of: record) == "ID:1")
        #expect(record.record.timestamp == 1_700_000_000_000)
        let value = try #require(record.record.value.value.struct)
        #expect(value["messageType"] == "text" && value["text"] == "hello")
        #expect(value["bytes"]?.isNull == true && value["type"]?.isNull == true)
        #expect(value["deliveryMode"] == .int32(2) && value["priority"] == .int32(7))
        #expect(value["redelivered"] == .boolean(true) && value["correlationID"] == "c")
        #expect(value["replyTo"]?.struct?["destinationType"] == "topic")
        #expect(value["destination"]?.struct?["name"] == "a.b")
        let properties = try #require(value["properties"]?.map)
        #expect(properties.count == 1 && properties["color"]?.struct?["string"] == "red")
    }

    @Test func contentLengthImpliesBytesMessage() {
        let frame = StompFrame("MESSAGE", ["content-length": "2"], body: [0, 255])
        let value = JMSMessage(frame).record(for: "t").record.value.value.struct
        #expect(value?["messageType"] == "bytes" && value?["bytes"] == .bytes([0, 255]))
        #expect(value?["text"]?.isNull == true)
    }

    @Test func acceptsPublishedConfigs() throws {
        let settings = try SourceSettings(
            config: config.merging([
                "jms.destination.type": "TOPIC", "confluent.license": "", "batch.size": "7",
            ]) { $1 })
        #expect(settings.check().isEmpty)
        #expect(settings.work.from.destination == JMSDestination(.topic, "q"))
        #expect(settings.work.reading.batchSize == 7)
        #expect(JMSSource<ActiveMQKeys>.tasks(settings, atMost: 3).count == 1)
        let queue = try SourceSettings(config: config)
        #expect(JMSSource<ActiveMQKeys>.tasks(queue, atMost: 3).count == 3)
    }

    @Test func errorsNameKeyAndValidValues() throws {
        let url = try SourceSettings(config: config.merging(["activemq.url": "vm://x"]) { $1 })
        #expect(url.check().first?.key == "activemq.url")
        #expect(url.check().first?.error.contains("tcp://host:61613") == true)
        let durable = try SourceSettings(
            config: config.merging([
                "jms.destination.type": "topic", "jms.subscription.durable": "true",
            ]) { $1 })
        #expect(durable.check().first?.key == "jms.subscription.name")
        let tibco = try JMSSettings<JNDIKeys, SourceKeys>(
            config: [
                "kafka.topic": "t", "jms.destination.name": "q",
                "java.naming.provider.url": "tcp://host:7222",
                "java.naming.factory.initial":
                    "com.tibco.tibjms.naming.TibjmsInitialContextFactory",
            ])
        #expect(tibco.check().first?.error.contains("ActiveMQInitialContextFactory") == true)
    }

    @Test func parsesFailoverURLs() {
        let url = JMSURL(
            "failover:(tcp://one:1,ssl://[::1]?x=y, tcp://three)?randomize=false")
        let found = url?.addresses ?? []
        #expect(url?.wire == .stomp)
        #expect(found.map(\.description) == ["one:1", "[::1]:61614", "three:61613"])
        #expect(found.map(JMSURL.usesTLS) == [false, true, false])
        #expect(JMSURL("tcp://one:0") == nil && JMSURL("one:1") == nil)
    }

    @Test func qpidURLsUseAMQP() {
        let url = JMSURL(
            "failover:(amqp://one?amqp.idleTimeout=9&amqp.vhost=a,amqps://two)?failover.x=1")
        let found = url?.addresses ?? []
        #expect(url?.wire == .amqp)
        #expect(found.map(\.description) == ["one:5672", "two:5671"])
        #expect(found.first?.options == ["amqp.idleTimeout": "9", "amqp.vhost": "a"])
        #expect(found.map(JMSURL.usesTLS) == [false, true])
        #expect(JMSURL("failover:(amqp://one,tcp://two)") == nil, "of one kind")
    }

    @Test(arguments: [
        ["java.naming.provider.url": "amqp://host"],
        [
            "java.naming.factory.initial": "org.apache.qpid.jms.jndi.JmsInitialContextFactory",
            "connectionfactory.other": "amqp://no", "connectionfactory.broker": "amqp://host",
            "connection.factory.name": "broker",
        ],
        ["connectionfactory.broker": "amqp://host"],
    ])
    func acceptsConnectionFactoryURL(config: [String: String]) throws {
        let settings = try JMSSettings<JNDIKeys, SourceKeys>(
            config: config.merging(["kafka.topic": "t", "jms.destination.name": "q"]) { $1 })
        #expect(settings.check().isEmpty)
        #expect(try settings.jmsServer().addresses.map(\.description) == ["host:5672"])
    }
}
