import MessagingWire

/// Tracks the pending acknowledgements of QoS 1 and 2 messages.
///
/// A message is acknowledged once it is in Kafka, in arrival order, as the protocol requires. A QoS
/// 2 message is remembered by id until the server releases it, so it is not delivered again even
/// after a reconnection.
struct PendingAcknowledgements {
    enum Reply: Equatable {
        /// The message is new and must be produced to Kafka.
        case deliver
        /// The message is already in Kafka; send this acknowledgement.
        case send([UInt8])
        /// The message duplicates one that is still being produced to Kafka, so it is ignored.
        case ignore
    }
    private struct Message {
        let id: UInt16
        let qos: UInt8
        var isStored = false
    }
    /// The messages not yet acknowledged on this connection, in arrival order.
    private var waiting: [Message] = []
    /// The ids of QoS 2 messages that are in Kafka but that the server has not released.
    private var unreleased: Set<UInt16> = []

    /// Resets the state for a new connection.
    ///
    /// - Parameter hasSession: the server has kept the session and will resend unacknowledged
    ///   messages.
    mutating func begin(hasSession: Bool) {
        waiting = []
        if !hasSession { unreleased = [] }
    }

    mutating func receive(_ message: MQTTMessage) -> Reply {
        guard message.qos > 0 else { return .deliver }
        if message.qos == 2 {
            if unreleased.contains(message.id) {
                return .send(ClientPacket.received(id: message.id).encoded)
            }
            if waiting.contains(where: { $0.id == message.id }) { return .ignore }
        }
        waiting.append(Message(id: message.id, qos: message.qos))
        return .deliver
    }

    /// Marks a message as stored in Kafka or permanently skipped.
    ///
    /// - Returns: the acknowledgements that can be sent now.
    mutating func store(_ id: UInt16) -> [UInt8] {
        guard let index = waiting.firstIndex(where: { $0.id == id && !$0.isStored }) else {
            return []
        }
        waiting[index].isStored = true
        if waiting[index].qos == 2 { unreleased.insert(id) }
        let ready = waiting.prefix(while: \.isStored)
        waiting.removeFirst(ready.count)
        return ready.flatMap { message in
            message.qos == 2
                ? ClientPacket.received(id: message.id).encoded
                : ClientPacket.publishAck(id: message.id).encoded
        }
    }

    /// Handles PUBREL: forgets the packet ID of a QoS 2 message, which the server may now reuse.
    ///
    /// - Returns: the PUBCOMP packet to send.
    mutating func release(_ id: UInt16) -> [UInt8] {
        unreleased.remove(id)
        return ClientPacket.complete(id: id).encoded
    }
}
