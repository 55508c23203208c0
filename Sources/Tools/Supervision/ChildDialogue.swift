import CProcessCalls
import Foundation
import Synchronization

/// The node's side of an exchange of messages with a child that runs only while it has work. A
/// message is one line. Only the supervisor's thread calls it.
package protocol ChildDialogue: Sendable {
    /// Whether a child is needed. It is read after each `Supervisor.refresh`.
    var hasWork: Bool { get }

    /// Returns the work that the child should have now, which is sent if it has changed. It is
    /// called after each `Supervisor.refresh`, and at least once a second while a child runs.
    func currentMessage() throws -> [UInt8]

    /// Takes a message of the child, which must send one every few seconds as a sign of life.
    func receive(_ message: [UInt8]) throws

    /// Reports the end of a child.
    ///
    /// - Parameter crash: how it ended, if it crashed or ran out of memory.
    func childEnded(crash: String?)
}

/// The child's end of the channel to its node.
package enum ParentChannel {
    private static let reader = Mutex(LineChannel(Int32(MT_CHANNEL_DESCRIPTOR)))
    private static let writer = Mutex(LineChannel(Int32(MT_CHANNEL_DESCRIPTOR)))

    /// Waits for the node's next message. Returns nil if the channel is closed.
    package static func receive() -> [UInt8]? { reader.withLock { $0.next(waiting: true) } }

    /// Sends a message to the node, or drops it if the node is stopping this process.
    package static func send(_ message: [UInt8]) {
        writer.withLock {
            $0.enqueue(message)
            $0.flush(waiting: true)
        }
    }
}

/// Sends and receives lines on a socket that it does not own.
struct LineChannel {
    private let socket: Int32
    private var received: [UInt8] = []
    /// The bytes that the socket has not accepted yet.
    private(set) var unsent: ArraySlice<UInt8> = []

    init(_ socket: Int32) { self.socket = socket }

    /// Adds a line, without its line feed, to `unsent`.
    mutating func enqueue(_ line: [UInt8]) { unsent += line + [UInt8(ascii: "\n")] }

    /// Sends `unsent`, or as much of it as fits without waiting. Drops it if the peer has gone.
    mutating func flush(waiting: Bool) {
        let flags = Int32(MSG_NOSIGNAL | (waiting ? 0 : MSG_DONTWAIT))
        while !unsent.isEmpty {
            let sent = unsent.withUnsafeBytes {
                Glibc.send(socket, $0.baseAddress, $0.count, flags)
            }
            if sent < 0, errno == EAGAIN { return }
            unsent = sent < 0 && errno != EINTR ? [] : unsent.dropFirst(max(0, sent))
        }
    }

    /// Returns the next line; nil at the end, or if none is complete and `waiting` is false.
    mutating func next(waiting: Bool) -> [UInt8]? {
        var searched = 0
        while true {
            if let end = received[searched...].firstIndex(of: UInt8(ascii: "\n")) {
                defer { received.removeFirst(end + 1) }
                return Array(received[..<end])
            }
            searched = received.count
            var buffer = [UInt8](repeating: 0, count: 16 << 10)
            let count = recv(socket, &buffer, buffer.count, Int32(waiting ? 0 : MSG_DONTWAIT))
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return nil }
            received += buffer[..<count]
        }
    }
}
