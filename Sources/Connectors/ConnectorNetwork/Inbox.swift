import KafkaTLS
import NIOCore
import NIOSSL
import Synchronization

/// Buffers a connection's received bytes for the reader. When the buffer is full, socket reads
/// pause, so that TCP flow control throttles a fast server.
final class Inbox: Sendable {
    enum Outcome {
        case bytes(ByteBuffer)
        case ended(ConnectionFailure)
        case cancelled
    }
    typealias Reader = CheckedContinuation<Outcome, Never>

    private struct State {
        var buffer = ByteBuffer()
        var reader: Reader?
        /// The reason that the stream ended; nil while it is open.
        var end: ConnectionFailure?
        var isReadHeld = false
        var lastRead = NIODeadline.now()

        mutating func takeOutcome() -> Outcome? {
            if buffer.readableBytes > 0 {
                defer { buffer = ByteBuffer() }
                return .bytes(buffer)
            }
            return end.map { .ended($0) }
        }
    }
    /// The number of buffered bytes at which socket reads pause.
    private let readAhead: Int
    private let address: ServerAddress
    private let state = Mutex(State())

    init(_ address: ServerAddress, readAhead: Int) {
        self.address = address
        self.readAhead = readAhead
    }

    var isEmpty: Bool { state.withLock { $0.buffer.readableBytes == 0 } }

    var isOpen: Bool { state.withLock { $0.end == nil } }

    func give(to reader: Reader) {
        let outcome = state.withLock { state -> Outcome? in
            if Task.isCancelled { return .cancelled }
            if let outcome = state.takeOutcome() { return outcome }
            state.reader = reader
            return nil
        }
        if let outcome { reader.resume(returning: outcome) }
    }

    func cancel() {
        state.withLock { $0.reader.take() }?.resume(returning: .cancelled)
    }

    /// Wakes the task that is waiting for data, if any, by returning an empty buffer to it.
    func wake() {
        state.withLock { $0.reader.take() }?.resume(returning: .bytes(ByteBuffer()))
    }

    func receive(_ bytes: inout ByteBuffer) {
        let waiting = state.withLock { state -> (Reader, Outcome)? in
            state.lastRead = .now()
            state.buffer.writeBuffer(&bytes)
            guard let reader = state.reader, let outcome = state.takeOutcome() else { return nil }
            state.reader = nil
            return (reader, outcome)
        }
        if let (reader, outcome) = waiting { reader.resume(returning: outcome) }
    }

    /// Marks the connection as ended and fails the waiting read. Only the first reason is kept.
    func end(_ reason: String, isUntrusted: Bool = false) {
        let failure = ConnectionFailure(
            "connection to \(address) failed: \(reason)", isUntrusted: isUntrusted)
        let reader = state.withLock { state in
            state.end = state.end ?? failure
            return state.reader.take()
        }
        reader?.resume(returning: .ended(failure))
    }

    /// Returns whether the buffer is full. Socket reads then pause until `releaseRead` returns
    /// true.
    func holdsRead() -> Bool {
        state.withLock { state in
            state.isReadHeld = state.buffer.readableBytes >= readAhead
            return state.isReadHeld
        }
    }

    /// Returns true if socket reads were paused and should now resume.
    func releaseRead() -> Bool {
        state.withLock { state in
            guard state.isReadHeld, state.buffer.readableBytes < readAhead else {
                return false
            }
            state.isReadHeld = false
            state.lastRead = .now()
            return true
        }
    }

    func resetIdleTimer() { state.withLock { $0.lastRead = .now() } }

    /// Returns whether no data has arrived since `time` although the connection is open and reads
    /// are not paused.
    func isIdle(since time: NIODeadline) -> Bool {
        state.withLock { !$0.isReadHeld && $0.end == nil && $0.lastRead < time }
    }
}

/// Passes a channel's inbound bytes to an `Inbox`.
final class InboxHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let inbox: Inbox

    init(_ inbox: Inbox) { self.inbox = inbox }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        inbox.receive(&bytes)
    }

    func read(context: ChannelHandlerContext) {
        if !inbox.holdsRead() { context.read() }
    }

    func channelInactive(context: ChannelHandlerContext) {
        inbox.end("the server closed the connection")
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Ignore an unclean TLS shutdown: many servers close without sending `close_notify`.
        if case NIOSSLError.uncleanShutdown? = error as? NIOSSLError { return }
        inbox.end(error.reason, isUntrusted: TLSFailure.isUntrustedCertificate(error))
        context.close(promise: nil)
    }
}
