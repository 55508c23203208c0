import MartletConnect
import MessagingWire
import Synchronization

/// Writes to a queue or a topic, and waits until the server has accepted each message.
final class AMQPWriter: JMSWriter {
    private let session: AMQPSession
    private let names: AMQPNames
    private let destination: JMSDestination
    private let link: Mutex<OutgoingLink>

    init(_ session: AMQPSession, _ destination: JMSDestination) async throws {
        self.session = session
        self.destination = destination
        names = AMQPNames(session.peer)
        var target = Terminus(names.address(of: destination))
        target.capabilities = ["\(destination.kind)"]
        var attach = Performative.Attach(
            name: "martlet:\(destination.name)", handle: AMQPSession.handle, isReceiver: false,
            source: Terminus(), target: target)
        attach.deliveryCount = 0
        let (begin, _) = try await session.attach(attach, destination)
        link = Mutex(
            OutgoingLink(
                handle: AMQPSession.handle, frameLimit: session.peer.frameLimit, answering: begin))
    }

    var isOpen: Bool { session.isOpen }

    /// Whether the server would silently accept and discard messages if the queue did not exist, as
    /// RabbitMQ 3 does.
    var mayLoseMessages: Bool { names.confirmsUnsupportedFeatures && destination.kind == .queue }

    func write(_ messages: [OutgoingMessage]) async throws -> [Int: String] {
        var rejected: [Int: String] = [:]
        /// The indices of the unsettled messages, by delivery id.
        var waiting: [UInt32: Int] = [:]
        var next = 0
        while next < messages.count || !waiting.isEmpty {
            sendRest()
            while next < messages.count, link.withLock({ $0.hasRoom }) {
                let bytes = AMQPMessage(messages[next], names, to: destination).encoded
                waiting[link.withLock { $0.begin(bytes) }] = next
                next += 1
                sendRest()
            }
            switch try await session.next(destination).performative {
            case .flow(let flow): update(flow)
            case .disposition(let disposition) where disposition.isReceiver:
                for (place, outcome) in Self.settle(disposition, &waiting) {
                    if let reason = try rejection(outcome) { rejected[place] = reason }
                }
            default: break
            }
        }
        return rejected
    }

    private func sendRest() {
        for frame in link.withLock({ $0.frames() }) {
            if let transfer = frame.performative { session.send(transfer, payload: frame.payload) }
        }
    }

    private func update(_ flow: Performative.Flow) {
        let state = link.withLock { link in
            link.update(flow)
            return link.state
        }
        if flow.wantsEcho { session.send(.flow(state)) }
    }

    /// Removes the messages that a disposition settles from `waiting`, and returns their indices
    /// and outcomes.
    private static func settle(
        _ disposition: Performative.Disposition, _ waiting: inout [UInt32: Int]
    ) -> [(place: Int, outcome: Outcome)] {
        guard let outcome = disposition.state, outcome != .other else { return [] }
        let count = (disposition.last ?? disposition.first) &- disposition.first
        let settled = waiting.filter { $0.key &- disposition.first <= count }
        for id in settled.keys { waiting[id] = nil }
        return settled.map { ($0.value, outcome) }
    }

    /// Returns the reason if the server permanently rejected the message, or nil if it was
    /// accepted.
    private func rejection(_ outcome: Outcome) throws -> String? {
        switch outcome {
        case .accepted, .other: return nil
        // The topic has no subscribers, which is not an error for the sender.
        case .released where destination.kind == .topic: return nil
        case .rejected(let failure): return try Self.rejection(failure)
        case .released, .modified:
            throw RetriableError(
                "the destination \(destination.name) is not accepting messages at the moment")
        }
    }

    /// Returns the reason for a rejection that the message itself caused.
    ///
    /// - Throws: `RetriableError`, `AccessDenied` or `RunFailure` if the server would reject any
    ///   message.
    static func rejection(_ failure: Failure?) throws -> String {
        // RabbitMQ gives no condition when a queue is full.
        guard let failure else {
            throw RetriableError("the server rejected the message without giving a reason")
        }
        let reason =
            "the server rejected the message: \(failure.description) (\(failure.condition))"
        switch failure.condition {
        case "amqp:decode-error", "amqp:invalid-field", "amqp:link:message-size-exceeded",
            "com.microsoft:argument-error", "com.microsoft:argument-out-of-range":
            return reason
        case "amqp:resource-limit-exceeded", "amqp:resource-locked", "amqp:internal-error",
            "com.microsoft:server-busy", "com.microsoft:timeout":
            throw RetriableError(reason)
        case "amqp:unauthorized-access": throw AccessDenied(reason)
        // Other standard or Azure conditions, and the "failed" that Artemis uses for all its
        // remaining exceptions, are not caused by the message, so they fail the task.
        case let name
        where name == "failed" || ["amqp:", "com.microsoft:"].contains(where: name.hasPrefix):
            throw RunFailure(reason)
        // Treat an application-defined condition as a bad message, which is what the AMQP
        // specification means by a rejection.
        default: return reason
        }
    }

    func abandon() { session.abandon() }

    func close() async { await session.close() }
}
