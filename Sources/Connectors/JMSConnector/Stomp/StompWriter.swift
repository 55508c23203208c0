import MartletConnect
import MessagingWire
import Synchronization

/// Writes to a queue or a topic. Each write is one server transaction, so a failed write leaves no
/// partial batch to be duplicated by the retry.
final class StompWriter: JMSWriter {
    private let session: StompSession
    private let destination: JMSDestination
    private let writes = Atomic(0)

    init(_ session: StompSession, _ destination: JMSDestination) {
        self.session = session
        self.destination = destination
    }

    var isOpen: Bool { session.isOpen }

    func write(_ messages: [OutgoingMessage]) async throws -> [Int: String] {
        let transaction = "\(writes.add(1, ordering: .relaxed).newValue)"
        var rejected: [Int: String] = [:]
        session.send(StompFrame("BEGIN", ["transaction": transaction]))
        for (index, message) in messages.enumerated() {
            guard var frame = StompFrame(message, to: destination) else {
                rejected[index] =
                    "a STOMP text message cannot contain a NUL byte; set jms.message.format=bytes"
                continue
            }
            frame.headers.insert(.init("transaction", transaction), at: 0)
            session.send(frame)
        }
        try await session.confirm(
            StompFrame("COMMIT", ["transaction": transaction]), receipt: transaction)
        return rejected
    }

    func abandon() { session.abandon() }

    func close() async { await session.close() }
}
