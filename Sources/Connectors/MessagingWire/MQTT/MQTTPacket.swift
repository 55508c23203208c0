/// An MQTT message that the server has published to the connector.
package struct MQTTMessage: Sendable, Equatable {
    package let topic: String
    package let payload: [UInt8]
    /// The quality of service: 0 for at most once, 1 for at least once, 2 for exactly once.
    package let qos: UInt8
    /// The packet id; 0 with QoS 0.
    package let id: UInt16
    /// Whether the server retained the message for new subscribers.
    package let isRetained: Bool
    /// Whether this is a redelivery.
    package let isDuplicate: Bool
}

/// A packet that a server sends to a subscriber (MQTT 3.1.1, chapter 3).
package enum ServerPacket: Sendable, Equatable {
    /// CONNACK. The code is 0 if the connection was accepted.
    case connectAck(hasSession: Bool, code: UInt8)
    /// SUBACK, with a code for each topic filter: the granted QoS, or 128 if it was rejected.
    case subscribeAck(codes: [UInt8])
    case publish(MQTTMessage)
    /// PUBREL: the server will not resend this QoS 2 message.
    case release(id: UInt16)
    case pong
}

/// A packet that a subscriber sends.
package enum ClientPacket {
    case connect(ConnectRequest)
    case subscribe(id: UInt16, filters: [String], qos: UInt8)
    /// PUBACK: acknowledges a QoS 1 message.
    case publishAck(id: UInt16)
    /// PUBREC: the QoS 2 message is stored.
    case received(id: UInt16)
    /// PUBCOMP: the QoS 2 packet id may be reused.
    case complete(id: UInt16)
    case ping
    case disconnect

    package struct ConnectRequest {
        let clientID: String
        let isCleanSession: Bool
        /// The keep-alive interval in seconds.
        let keepAlive: UInt16
        let username: String
        let password: String

        package init(
            clientID: String, isCleanSession: Bool, keepAlive: UInt16, username: String,
            password: String
        ) {
            self.clientID = clientID
            self.isCleanSession = isCleanSession
            self.keepAlive = keepAlive
            self.username = username
            self.password = password
        }
    }

    package var encoded: [UInt8] {
        switch self {
        case .connect(let login): return Self.packet(0x10, login.encoded)
        case .subscribe(let id, let filters, let qos):
            return Self.packet(0x82, id.bytes + filters.flatMap { $0.mqttBytes + [qos] })
        case .publishAck(let id): return Self.packet(0x40, id.bytes)
        case .received(let id): return Self.packet(0x50, id.bytes)
        case .complete(let id): return Self.packet(0x70, id.bytes)
        case .ping: return Self.packet(0xC0, [])
        case .disconnect: return Self.packet(0xE0, [])
        }
    }

    private static func packet(_ first: UInt8, _ body: [UInt8]) -> [UInt8] {
        var bytes = [first]
        var length = body.count
        repeat {
            let low = UInt8(length & 0x7F)
            length >>= 7
            bytes.append(length > 0 ? low | 0x80 : low)
        } while length > 0
        return bytes + body
    }
}

extension ClientPacket.ConnectRequest {
    fileprivate var encoded: [UInt8] {
        var flags: UInt8 = isCleanSession ? 0x02 : 0
        if !username.isEmpty { flags |= password.isEmpty ? 0x80 : 0xC0 }
        var bytes = "MQTT".mqttBytes + [4, flags] + keepAlive.bytes + clientID.mqttBytes
        if !username.isEmpty {
            bytes += username.mqttBytes
            if !password.isEmpty { bytes += password.mqttBytes }
        }
        return bytes
    }
}

extension UInt16 {
    fileprivate var bytes: [UInt8] { [UInt8(self >> 8), UInt8(truncatingIfNeeded: self)] }
}

extension String {
    /// The maximum length of an MQTT string, in UTF-8 bytes.
    package static let mqttLimit = Int(UInt16.max)

    /// The string's UTF-8 bytes with a length prefix.
    fileprivate var mqttBytes: [UInt8] {
        let text = Array(utf8)
        precondition(text.count <= Self.mqttLimit, "the string exceeds MQTT's length limit")
        return UInt16(text.count).bytes + text
    }
}

/// The input is not valid MQTT or exceeds a limit.
package struct MQTTError: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
