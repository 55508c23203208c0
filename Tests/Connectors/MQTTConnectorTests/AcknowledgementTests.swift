import MartletConnect
import Testing

@testable import MQTTConnector
@testable import MessagingWire

@Suite struct AcknowledgementTests {
    private func message(_ id: UInt16, qos: UInt8) -> MQTTMessage {
        MQTTMessage(
            topic: "t", payload: [], qos: qos, id: id, isRetained: false, isDuplicate: false)
    }

    @Test func acknowledgementsKeepTheOrderOfMessages() {
        var acknowledgements = PendingAcknowledgements()
        for id in 1...3 {
            #expect(acknowledgements.receive(message(UInt16(id), qos: 1)) == .deliver)
        }
        #expect(acknowledgements.store(2) == [])
        #expect(acknowledgements.store(1) == [0x40, 2, 0, 1, 0x40, 2, 0, 2])
        #expect(acknowledgements.store(1) == [])
        #expect(acknowledgements.store(3) == [0x40, 2, 0, 3])
    }

    @Test func qos2StateSurvivesReconnect() {
        var acknowledgements = PendingAcknowledgements()
        #expect(acknowledgements.receive(message(5, qos: 2)) == .deliver)
        #expect(acknowledgements.receive(message(5, qos: 2)) == .ignore)
        #expect(acknowledgements.store(5) == [0x50, 2, 0, 5])
        // The acknowledgement was lost with the connection.
        acknowledgements.begin(hasSession: true)
        #expect(acknowledgements.receive(message(5, qos: 2)) == .send([0x50, 2, 0, 5]))
        #expect(acknowledgements.release(5) == [0x70, 2, 0, 5])
        #expect(acknowledgements.receive(message(5, qos: 2)) == .deliver)
        acknowledgements.begin(hasSession: true)
        #expect(acknowledgements.receive(message(5, qos: 2)) == .deliver)
        _ = acknowledgements.store(5)
        acknowledgements.begin(hasSession: false)
        #expect(acknowledgements.receive(message(5, qos: 2)) == .deliver)
    }

    @Test func dividesOnlyUnsharedTopicsAmongTasks() throws {
        let config = ["mqtt.server.uri": "tcp://h", "kafka.topic": "t", "confluent.license": ""]
        func tasks(_ topics: String, _ count: Int) throws -> [String] {
            let settings = try MQTTSettings(config: config.merging(["mqtt.topics": topics]) { $1 })
            #expect(settings.check().isEmpty)
            return MQTTSource.tasks(settings, atMost: count).compactMap { $0["mqtt.topics"] }
        }
        #expect(try tasks("a,b,c", 2) == ["a,c", "b"])
        #expect(try tasks("a", 3) == ["a"])
        #expect(try tasks("a,$share/g/x", 2) == ["$share/g/x,a", "$share/g/x"])
    }
}
