internal import CNIOBoringSSL
import NIOCore
import TLSRecords

/// The record layer of an established TLS 1.3 connection (ADR 50).
///
/// Incoming data goes to a `PlaintextReceiver` instead of the next handler. Outgoing buffers and
/// file regions are encrypted only while the channel is writable, so a slow peer holds at most one
/// batch beyond the channel's high watermark.
final class RecordHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = IOData
    typealias OutboundOut = ByteBuffer

    private let reader: RecordReader
    private let writer: RecordWriter
    private let socket: (any DirectTransport)?
    private let receiver: any PlaintextReceiver
    /// The number of writes that the channel has not completed. The socket may be written directly
    /// only while there are none.
    private var backlog = 0
    private var isSending = false
    private var isOpen = true

    init(
        _ reader: RecordReader, _ writer: RecordWriter, socket: (any DirectTransport)?,
        receiver: any PlaintextReceiver
    ) {
        self.reader = reader
        self.writer = writer
        self.socket = socket
        self.receiver = receiver
    }

    // MARK: Lifetime

    /// The channel may still hold bytes of the handshake. An empty write completes after them.
    func handlerAdded(context: ChannelHandlerContext) { enqueue(ByteBuffer(), [], context) }

    func handlerRemoved(context: ChannelHandlerContext) { end(with: nil, context) }

    func channelInactive(context: ChannelHandlerContext) {
        end(with: nil, context)
        context.fireChannelInactive()
    }

    /// Sends `close_notify` and closes the channel without waiting for the peer's, as Kafka does.
    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        guard mode == .all else {
            promise?.fail(ChannelError.operationUnsupported)
            return
        }
        end(with: .closeNotify, context)
        context.close(promise: promise)
    }

    /// Stops reading and writing after a last alert.
    private func end(with alert: Alert?, _ context: ChannelHandlerContext) {
        guard isOpen else { return }
        isOpen = false
        if let alert { transmit(writer.seal(alert), isFollowed: false, [], context) }
        writer.drop(ChannelError.ioOnClosedChannel)
    }

    private func fail(_ error: any Error, alert: Alert?, _ context: ChannelHandlerContext) {
        end(with: alert, context)
        context.fireErrorCaught(error)
        context.close(promise: nil)
    }

    // MARK: Inbound

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // After a failed write, NIO reads the rest of a socket and closes it. If another read has
        // caused that write, the bytes are dropped, because they would overwrite that read's data.
        guard isOpen, !reader.buffers.isReading else { return }
        let bytes = unwrapInboundIn(data)
        reader.buffers.isReading = true
        receiver.readBegan()
        bytes.withUnsafeReadableBytes { reader.read($0, to: receiver) }
        // A read that filled its buffer probably left more data in the socket.
        if bytes.writableBytes == 0, isOpen, let socket {
            reader.readMessage(from: socket, to: receiver)
        }
        reader.buffers.isReading = false
        receiver.readEnded()
        guard let ending = reader.ending else { return }
        // Let the receiver respond to the data that preceded the end.
        context.fireChannelReadComplete()
        switch ending {
        case .closed: close(context: context, mode: .all, promise: nil)
        case .failed(let fault):
            let error = RecordError(fault)
            fail(error, alert: error.response, context)
        }
    }

    // MARK: Outbound

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard isOpen else {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        writer.append(unwrapOutboundIn(data), promise: promise)
    }

    func flush(context: ChannelHandlerContext) {
        writer.flush()
        send(context)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        send(context)
        context.fireChannelWritabilityChanged()
    }

    /// Sends the flushed writes until none is left or the channel is not writable.
    private func send(_ context: ChannelHandlerContext) {
        guard !isSending else { return }
        isSending = true
        defer { isSending = false }
        while isOpen, writer.hasFlushed, context.channel.isWritable {
            do throws(FileRegionError) {
                let records = try writer.sealBatch()
                transmit(records, isFollowed: writer.hasFlushed, writer.takeFinished(), context)
            } catch {
                fail(error, alert: .closeNotify, context)
            }
        }
    }

    /// Writes records to the socket, and copies those that it does not accept to the channel. No
    /// other code runs before that, because any connection may overwrite `records`.
    private func transmit(
        _ records: UnsafeRawBufferPointer, isFollowed: Bool, _ promises: [EventLoopPromise<Void>],
        _ context: ChannelHandlerContext
    ) {
        var sent = 0
        if backlog == 0, let socket {
            if !records.isEmpty { sent = socket.write(records, isFollowed: isFollowed) }
            if sent == records.count {
                for promise in promises { promise.succeed() }
                return
            }
        }
        let rest = UnsafeRawBufferPointer(rebasing: records[sent...])
        enqueue(context.channel.allocator.buffer(bytes: rest), promises, context)
    }

    private func enqueue(
        _ bytes: ByteBuffer, _ promises: [EventLoopPromise<Void>], _ context: ChannelHandlerContext
    ) {
        backlog += 1
        let sent = context.eventLoop.makePromise(of: Void.self)
        sent.futureResult.assumeIsolated().whenComplete { [self] result in
            backlog -= 1
            for promise in promises { promise.completeWith(result) }
        }
        context.writeAndFlush(wrapOutboundOut(bytes), promise: sent)
    }
}

/// A `RecordFault` with its description for the log.
struct RecordError: Error, CustomStringConvertible {
    let fault: RecordFault

    init(_ fault: RecordFault) { self.fault = fault }

    /// The alert to send to the peer.
    var response: Alert? {
        guard case .invalid(_, let alert) = fault else { return nil }
        return alert
    }

    var description: String {
        switch fault {
        case .invalid(let reason, _): "TLS failed, because the peer sent \(reason)"
        case .alerted(let code): "\(Self.explanation(ofAlert: code)) (\(Self.name(ofAlert: code)))"
        }
    }

    /// In TLS 1.3 a client learns only after its handshake that the server rejects its certificate.
    private static func explanation(ofAlert code: UInt8) -> String {
        switch Int32(code) {
        case SSL_AD_CERTIFICATE_REQUIRED:
            "the peer requires a client certificate from an authority that it trusts"
        case SSL_AD_UNKNOWN_CA: "the peer does not trust the certificate sent to it"
        case SSL_AD_BAD_CERTIFICATE...SSL_AD_CERTIFICATE_UNKNOWN:
            "the peer rejected the certificate sent to it"
        case SSL_AD_HANDSHAKE_FAILURE: "the peer rejected the TLS handshake"
        default: "the peer ended the TLS session with an error"
        }
    }

    /// Returns the name that BoringSSL gives the alert in its own errors.
    private static func name(ofAlert code: UInt8) -> String {
        let error = UInt32(ERR_LIB_SSL) << 24 | (UInt32(SSL_AD_REASON_OFFSET) + UInt32(code))
        // The result is a null-terminated constant.
        let name = ERR_reason_error_string(error).map { String(cString: $0) } ?? ""
        return name.contains("ALERT") ? name : "alert \(code)"
    }
}
