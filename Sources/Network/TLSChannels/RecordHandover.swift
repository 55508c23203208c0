import NIOCore
import NIOSSL
import TLSRecords

/// Replaces NIOSSL with a `RecordHandler` once it has completed a TLS 1.3 handshake (ADR 50). Any
/// other connection stays with NIOSSL. In both cases this handler then removes itself.
///
/// It must directly precede the NIOSSL handler, to which it passes one record at a time, so that
/// NIOSSL holds no bytes beyond the handshake.
package final class RecordHandover: ChannelInboundHandler, RemovableChannelHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = ByteBuffer

    /// The number of records after which the sending keys are updated. AES-GCM allows 2^24.5
    /// (RFC 8446, section 5.5).
    package static let defaultRecordsPerKey: UInt64 = 1 << 24

    private let handshake: HandshakeState?
    private let companions: [any RemovableChannelHandler]
    private let socket: (any DirectTransport)?
    private let recordsPerKey: UInt64
    private let receiver: () -> (any PlaintextReceiver)?
    private var boundaries = RecordBoundaries()

    /// - Parameters:
    ///   - tls: a new handler of a context on which `enableRecordHandover` has been called.
    ///   - companions: the handlers to remove together with `tls`.
    ///   - socket: the channel's socket; `nil` to use only the pipeline.
    ///   - receiver: called after the handshake. Returns the consumer of the application data, or
    ///     `nil` to leave the connection with NIOSSL.
    package init(
        from tls: NIOSSLHandler, companions: [any RemovableChannelHandler] = [],
        socket: (any DirectTransport)?, recordsPerKey: UInt64 = defaultRecordsPerKey,
        receiver: @escaping () -> (any PlaintextReceiver)?
    ) {
        handshake = HandshakeState(tls)
        self.companions = companions
        self.socket = socket
        self.recordsPerKey = recordsPerKey
        self.receiver = receiver
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        if let handshake, !handshake.isComplete {
            while !handshake.isComplete {
                let count = bytes.withUnsafeReadableBytes { boundaries.advance(over: $0.bytes) }
                guard count > 0, let record = bytes.readSlice(length: count) else { return }
                context.fireChannelRead(wrapInboundOut(record))
                guard context.channel.isActive else { return }
            }
            if boundaries.isAtBoundary { takeOver(from: handshake, context) }
        }
        if bytes.readableBytes > 0, context.channel.isActive {
            context.fireChannelRead(wrapInboundOut(bytes))
        }
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
    }

    private func takeOver(from handshake: HandshakeState, _ context: ChannelHandlerContext) {
        guard handshake.isExportable, let receiver = receiver(), handshake.releaseTickets()
        else { return }
        // These make NIOSSL encrypt the writes that it holds, and send all of its output.
        context.channel.flush()
        context.fireChannelReadComplete()
        guard context.channel.isActive, let keys = handshake.exportKeys() else { return }
        let buffers = RecordBuffers.current
        let writer = RecordWriter(keys.writing, recordsPerKey: recordsPerKey, buffers: buffers)
        let reader = RecordReader(
            keys.reading, isClient: handshake.isClient, writer: writer, buffers: buffers)
        let pipeline = context.pipeline.syncOperations
        do {
            try pipeline.addHandler(
                RecordHandler(reader, writer, socket: socket, receiver: receiver),
                position: .after(self))
        } catch {
            context.fireErrorCaught(error)
            return context.close(promise: nil)
        }
        pipeline.removeHandler(handshake.handler, promise: nil)
        for companion in companions { pipeline.removeHandler(companion, promise: nil) }
    }
}
