import NIOCore
import NIOSSL
import PostgresWire
import Synchronization

/// Buffers received messages for a single consuming task. Socket reads pause while the buffer is
/// full.
final class MessageInbox: Sendable {
    private struct State {
        var messages: [ServerMessage] = []
        var bytes = 0
        var failure: (any Error)?
        var waiter: CheckedContinuation<[ServerMessage], any Error>?
        /// Whether socket reads are paused until the messages are taken.
        var isReadHeld = false
    }
    private let state = Mutex(State())

    /// The number of buffered bytes above which socket reads pause.
    private static let limit = 4 << 20

    func add(_ messages: [ServerMessage]) {
        state.withLock { state in
            if let waiter = state.waiter.take() { return waiter.resume(returning: messages) }
            state.messages += messages
            state.bytes += messages.reduce(0) { $0 + $1.body.count }
        }
    }

    /// Returns whether the buffer is full, so that socket reads must pause until `take` resumes
    /// them.
    func holdsRead() -> Bool {
        state.withLock { state in
            state.isReadHeld = state.bytes > Self.limit
            return state.isReadHeld
        }
    }

    /// Ends the stream with an error.
    func end(_ error: any Error) {
        state.withLock { state in
            guard state.failure == nil else { return }
            state.failure = error
            state.waiter.take()?.resume(throwing: error)
        }
    }

    /// Resumes the waiting task with no messages.
    func wake() { state.withLock { $0.waiter.take()?.resume(returning: []) } }

    /// Returns the next messages, or none after a `wake`. Calls `resume` if socket reads were
    /// paused.
    func take(_ resume: () -> Void) async throws -> [ServerMessage] {
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                let wasHeld = state.withLock { state in
                    defer { state.isReadHeld = false }
                    if !state.messages.isEmpty {
                        let messages = state.messages
                        (state.messages, state.bytes) = ([], 0)
                        continuation.resume(returning: messages)
                    } else if let failure = state.failure {
                        continuation.resume(throwing: failure)
                    } else {
                        state.waiter = continuation
                    }
                    return state.isReadHeld
                }
                if wasHeld { resume() }
            }
        } onCancel: {
            end(CancellationError())
        }
    }
}

/// Splits the socket's bytes into messages and adds them to the inbox.
final class MessageHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private var splitter = MessageSplitter()
    private let inbox: MessageInbox

    init(_ inbox: MessageInbox) { self.inbox = inbox }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        do throws(PostgresError) {
            let messages = try splitter.take(unwrapInboundIn(data).readableBytesView)
            if !messages.isEmpty { inbox.add(messages) }
        } catch { errorCaught(context: context, error: error) }
    }

    func read(context: ChannelHandlerContext) {
        if !inbox.holdsRead() { context.read() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        inbox.end(error as? PostgresError ?? PostgresError(channelError: error))
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        inbox.end(PostgresError.disconnected("the server closed the connection"))
        context.fireChannelInactive()
    }
}

extension PostgresError {
    /// A certificate that fails verification is a permanent error. Other I/O errors are retried.
    fileprivate init(channelError error: any Error) {
        let text = "\(error)"
        let isUntrusted =
            error as? NIOSSLExtraError == .failedToValidateHostname
            || text.contains("CERTIFICATE_VERIFY_FAILED")
        self =
            isUntrusted
            ? .login(
                "cannot verify the server's certificate; check sslrootcert and the host: \(text)")
            : .disconnected(text)
    }
}

/// Sends an SSLRequest and reports whether the server agreed.
final class EncryptionRequest: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let answer: EventLoopPromise<Bool>

    init(_ answer: EventLoopPromise<Bool>) { self.answer = answer }

    func channelActive(context: ChannelHandlerContext) {
        let request = ByteBuffer(bytes: ClientMessage.tlsRequest)
        context.writeAndFlush(wrapOutboundOut(request), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // Bytes after the one-byte response could only be injected by an attacker posing as the
        // encrypted server.
        let bytes = unwrapInboundIn(data).readableBytesView
        if bytes.count == 1 {
            answer.succeed(bytes.first == UInt8(ascii: "S"))
        } else {
            answer.fail(PostgresError.malformed("an answer to the request for TLS"))
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        answer.fail(error)
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        answer.fail(PostgresError.disconnected("the server closed the connection"))
    }
}
