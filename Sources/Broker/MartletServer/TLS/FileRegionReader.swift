import Glibc
import NIOCore

/// Converts file regions to buffers, because TLS cannot use `sendfile`. It reads one chunk at a
/// time as the client accepts data, so that a single response neither exhausts memory nor
/// monopolizes an event loop.
final class FileRegionReader: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = IOData
    typealias OutboundOut = ByteBuffer

    private struct Write {
        var data: IOData
        let promise: EventLoopPromise<Void>?
    }
    private var waiting = CircularBuffer<Write>()
    /// The number of queued writes, from the front of the queue, for which `flush` has been called,
    /// so that they may be sent.
    private var flushed = 0

    /// The maximum number of bytes per write. NIOSSL keeps a buffer for a connection's largest
    /// write, and seven full records just fit in 128 KiB.
    private static let partBytes = 7 * 16_384

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        waiting.append(Write(data: unwrapOutboundIn(data), promise: promise))
    }

    func flush(context: ChannelHandlerContext) {
        flushed = waiting.count
        send(context)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable { send(context) }
        context.fireChannelWritabilityChanged()
    }

    func channelInactive(context: ChannelHandlerContext) {
        drop(ChannelError.ioOnClosedChannel)
        context.fireChannelInactive()
    }

    func handlerRemoved(context: ChannelHandlerContext) { drop(ChannelError.ioOnClosedChannel) }

    private func drop(_ error: any Error) {
        flushed = 0
        while let write = waiting.popFirst() { write.promise?.fail(error) }
    }

    private func send(_ context: ChannelHandlerContext) {
        while flushed > 0, context.channel.isWritable, let write = waiting.first {
            switch write.data {
            case .byteBuffer(var bytes):
                if bytes.readableBytes > Self.partBytes,
                    let part = bytes.readSlice(length: Self.partBytes)
                {
                    waiting[waiting.startIndex].data = .byteBuffer(bytes)
                    context.write(wrapOutboundOut(part), promise: nil)
                } else {
                    leave(bytes, context)
                }
            case .fileRegion(var region):
                let part: ByteBuffer
                do { part = try Self.part(&region, context.channel.allocator) } catch {
                    drop(error)
                    context.fireErrorCaught(error)
                    return context.close(promise: nil)
                }
                if region.readableBytes == 0 {
                    leave(part, context)
                } else {
                    waiting[waiting.startIndex].data = .fileRegion(region)
                    context.write(wrapOutboundOut(part), promise: nil)
                }
            }
            // Flush so that the encrypted bytes count toward the channel's writability.
            context.flush()
        }
    }

    /// Removes the first queued write, and writes its last chunk with the write's promise.
    private func leave(_ bytes: ByteBuffer, _ context: ChannelHandlerContext) {
        let write = waiting.removeFirst()
        flushed -= 1
        context.write(wrapOutboundOut(bytes), promise: write.promise)
    }

    /// Reads the next chunk of the region and advances it.
    ///
    /// - Throws: `LogTruncatedError` if the file has been truncated; `IOError`.
    private static func part(
        _ region: inout FileRegion, _ allocator: ByteBufferAllocator
    ) throws -> ByteBuffer {
        let count = min(region.readableBytes, partBytes)
        let position = region.readerIndex
        var part = allocator.buffer(capacity: count)
        let read = try region.fileHandle.withUnsafeFileDescriptor { file in
            try part.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { target in
                let read = pread(file, target.baseAddress, count, off_t(position))
                guard read >= 0 else { throw IOError(errnoCode: errno, reason: "pread") }
                return read
            }
        }
        guard read == count else { throw LogTruncatedError() }
        region.moveReaderIndex(forwardBy: count)
        return part
    }
}
