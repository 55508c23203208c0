import Testing

@testable import MQTTConnector
@testable import MessagingWire

@Suite struct MQTTWireTests {
    private func packets(_ bytes: [UInt8], pieces: Int) throws -> [ServerPacket] {
        var parser = MQTTParser()
        var found: [ServerPacket] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            parser.append(Array(rest.prefix(pieces)))
            rest = rest.dropFirst(pieces)
            while let packet = try parser.next() { found.append(packet) }
        }
        return found
    }

    @Test(arguments: [1, 3, 1000])
    func parsesFragmentedPackets(pieces: Int) throws {
        let payload = [UInt8](repeating: 7, count: 200)
        // 205 bytes take two bytes of length: 0xCD 0x01.
        let publish: [UInt8] = [0x3D, 0xCD, 0x01, 0, 1, 0x61, 1, 2] + payload
        let bytes = [0x20, 2, 1, 0, 0x90, 4, 0, 1, 0x80, 1] + publish + [0xD0, 0, 0x62, 2, 0, 9]
        let message = MQTTMessage(
            topic: "a", payload: payload, qos: 2, id: 258, isRetained: true, isDuplicate: true)
        #expect(
            try packets(bytes, pieces: pieces) == [
                .connectAck(hasSession: true, code: 0), .subscribeAck(codes: [0x80, 1]),
                .publish(message), .pong, .release(id: 9),
            ])
    }

    @Test func rejectsMalformedPackets() {
        // An HTTP status line, an unterminated length, and a topic that is longer than its packet.
        for bytes in [Array("HTTP/1.1".utf8), [0x30, 255, 255, 255, 255], [0x30, 2, 0, 9]] {
            #expect(throws: MQTTError.self) { try packets(bytes, pieces: 100) }
        }
        var parser = MQTTParser(limit: 4)
        parser.append([0x30, 4, 0, 1, 0x61, 0])
        #expect(throws: Never.self) { try parser.next() }
        parser.append([0x30, 5])
        #expect(throws: MQTTError.self) { try parser.next() }
    }

    @Test func connectFlagsMatchFields() {
        func login(_ username: String, _ password: String) -> [UInt8] {
            ClientPacket.connect(
                .init(
                    clientID: "c", isCleanSession: false, keepAlive: 60, username: username,
                    password: password)
            ).encoded
        }
        let head: [UInt8] = [0, 4, 0x4D, 0x51, 0x54, 0x54, 4]
        #expect(login("", "ignored") == [0x10, 13] + head + [0, 0, 60, 0, 1, 0x63])
        #expect(
            login("u", "p") == [0x10, 19] + head + [
                0xC0, 0, 60, 0, 1, 0x63, 0, 1, 0x75, 0, 1, 0x70,
            ])
    }

    @Test(arguments: [
        ("a/#", true), ("+/b", true), ("$share/g/a/+", true), ("#", true), ("a#", false),
        ("#/a", false), ("a+/b", false), ("$share/g", false), ("$share//a", false), ("", false),
    ])
    func validatesTopicFilters(filter: String, isValid: Bool) {
        #expect((TopicFilter.fault(filter) == nil) == isValid)
    }
}
