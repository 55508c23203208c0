import BrokerCore
import KafkaProtocol
import KafkaTLS
import KafkaWire
import LogStorage
import NIOCore

/// Handles the I/O of one client connection: splits incoming bytes into frames, and writes
/// responses as bytes and file regions. It contains no broker logic.
final class ConnectionHandler: ChannelInboundHandler, ChannelOutboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = IOData
    typealias OutboundOut = IOData

    let id: ConnectionID
    private let listener: String
    private let serves: APIListeners
    private let loop: LoopShell
    /// The socket for direct reads and writes that bypass NIO's pipeline; `nil` under TLS.
    private let socket: DirectSocket?
    private var buffer: FrameBuffer
    private let frameLimit: Int
    private var context: ChannelHandlerContext?
    private var pauses: Pauses = []
    private var wantsRead = false
    private var hasUnflushed = false
    /// Coalesces small responses into one write. The buffer is reused once they have been sent.
    private var joined = ByteBuffer()
    private static let maxJoinedBytes = 65_536
    /// Record slices up to this size in bytes are copied into the response, because `sendfile`
    /// would cost two more system calls and a packet. `maxCopiedBytes` limits the bytes copied per
    /// response that the socket does not accept at once, since they stay in memory.
    private static let maxCopiedSliceBytes = 16_384
    private static let maxCopiedBytes = 262_144
    /// The number of writes queued in the channel that the socket has not accepted yet.
    private var queued = 0
    private var isClosing = false
    /// The bytes last reported to the node's memory budget for this connection, and the parts of
    /// that held by in-flight requests and by large unsent responses.
    private var reportedBytes = 0
    private var requestBytes = 0
    private var responseBytes = 0
    private var reportedFrame: MemoryBudget.Frame?
    private var usedSinceSweep = true
    private var isAwaitingSweep = false
    /// The size in bytes up to which a response buffer is kept on an idle connection. A larger one
    /// registers the connection for the periodic release of idle buffers (`sweep`).
    private static let maxRetainedJoinedBytes = 1024
    private var slices = SlicesInFlight()
    /// Whether request frames are being delivered from the receive buffer. Other code must not
    /// access or release that buffer in the meantime.
    private var isReading = false
    private var hasAuthenticated = false

    /// - Parameter firstFrameLimit: the maximum frame size in bytes until the client has
    ///   authenticated.
    init(
        id: ConnectionID, listener: String, serves: APIListeners, loop: LoopShell,
        socket: DirectSocket?, frameLimit: Int, firstFrameLimit: Int? = nil
    ) {
        self.id = id
        self.listener = listener
        self.serves = serves
        self.loop = loop
        self.socket = socket
        self.frameLimit = frameLimit
        self.buffer = FrameBuffer(limit: min(frameLimit, firstFrameLimit ?? .max))
    }

    // MARK: Lifetime

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelActive(context: ChannelHandlerContext) {
        loop.opened(
            self, listener: listener, serves: serves,
            clientAddress: context.remoteAddress?.ipAddress ?? "unknown")
        context.fireChannelActive()
    }

    func channelInactive(context: ChannelHandlerContext) {
        isClosing = true
        if reportedBytes > 0 { loop.holds(id, 0) }
        reportedBytes = 0
        loop.closed(self)
        context.fireChannelInactive()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let known = event as? ClientIdentity.Known { loop.identified(self, as: known.principal) }
        if let outcome = event as? HandshakeOutcome { loop.handshakeEnded(self, outcome) }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if error.isConnectionReset {
            loop.log.connectionReset(context.channel)
        } else {
            loop.log.connectionError(id, error.reason)
        }
        close()
    }

    // MARK: Inbound

    /// Receives the bytes of a plaintext connection, or those that NIOSSL has decrypted.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        // After a failed write, NIO reads the rest of the socket and closes it, even during a read.
        guard !isReading, !isClosing else { return }
        let bytes = unwrapInboundIn(data)
        loop.recordActivity(from: self)
        usedSinceSweep = true
        if hasAuthenticated { buffer.limit = frameLimit }
        isReading = true
        // The read buffer is not used after this call, so it is safe to mutate in place.
        bytes.withUnsafeReadableBytes { receive(UnsafeMutableRawBufferPointer(mutating: $0)) }
        // A read that filled its buffer probably left more data in the socket, so read more of the
        // incomplete frame directly from the socket.
        if let socket, bytes.writableBytes == 0, pauses.isEmpty, !isClosing {
            do { try buffer.complete(by: socket.read) { take(&$0, $1) } } catch { reject(error) }
        }
        isReading = false
        reportMemory()
        if buffer.capacity > 0, !isClosing { awaitSweep() }
    }

    private func receive(_ bytes: UnsafeMutableRawBufferPointer) {
        do { try buffer.add(bytes) { take(&$0, $1) } } catch { reject(error) }
    }

    private func reject(_ fault: FrameBuffer.Fault) {
        // Respond to the requests that preceded the malformed frame.
        loop.drain()
        loop.log.connectionClosed(id, "malformed frame: \(fault)")
        close()
    }

    /// Passes a request frame to the broker's event loop. Returns `false` if the connection is
    /// closing, so that no more frames are delivered.
    private func take(_ frame: inout MutableRawSpan, _ isFollowed: Bool) -> Bool {
        loop.received(&frame, on: self, isFollowed: isFollowed)
        return !isClosing
    }

    func channelReadComplete(context: ChannelHandlerContext) { loop.readEnded(on: self) }

    /// The reasons for which the broker has stopped reading from a connection.
    struct Pauses: OptionSet {
        let rawValue: UInt8
        /// The client is not reading its responses fast enough.
        static let unsentResponses = Pauses(rawValue: 1)
        /// The client has too many requests in flight.
        static let outstanding = Pauses(rawValue: 2)
        /// The memory budget is exhausted.
        static let memory = Pauses(rawValue: 4)
        /// The client has exceeded a quota.
        static let quota = Pauses(rawValue: 8)

        init(rawValue: UInt8) { self.rawValue = rawValue }
        init(_ reason: ReadingPause) {
            switch reason {
            case .outstanding: self = .outstanding
            case .quota: self = .quota
            }
        }
    }

    func read(context: ChannelHandlerContext) {
        if pauses.isEmpty { context.read() } else { wantsRead = true }
    }

    /// Stops reading until `resume` is called, which applies TCP back-pressure to the client.
    func pause(_ reason: Pauses) {
        pauses.insert(reason)
        if reason == .memory { reportMemory() }
    }

    func resume(_ reason: Pauses) {
        pauses.remove(reason)
        guard pauses.isEmpty, wantsRead else { return }
        wantsRead = false
        context?.read()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable { resume(.unsentResponses) } else { pause(.unsentResponses) }
        context.fireChannelWritabilityChanged()
    }

    /// Raises the frame size limit to the normal maximum after authentication.
    func loggedIn() { hasAuthenticated = true }

    // MARK: Memory

    /// Records the bytes held by the connection's in-flight requests.
    func requestsHold(_ bytes: Int) {
        requestBytes = bytes
        reportMemory()
    }

    private func reportMemory() {
        guard !isClosing, !isReading else { return }
        if buffer.capacity > 0, loop.isMemoryShort { buffer.release() }
        let frame = buffer.capacity > MemoryBudget.smallBytes ? buffer.capacity : 0
        let bytes = frame + requestBytes + responseBytes
        // The progress of a frame matters only while memory is short.
        guard bytes != reportedBytes || frame > 0 && loop.isMemoryShort else { return }
        let partial = bytes == frame ? buffer.partial : nil
        guard bytes != reportedBytes || partial != reportedFrame else { return }
        reportedBytes = bytes
        reportedFrame = partial
        loop.holds(id, bytes, receiving: partial)
    }

    /// Registers the connection for the next periodic release of idle buffers (`sweep`). Only
    /// connections that have buffers register, because visiting thousands of others would stall the
    /// event loop.
    private func awaitSweep() {
        guard !isAwaitingSweep else { return }
        isAwaitingSweep = true
        loop.sweepLater(id)
    }

    /// Releases the connection's buffers if the client has sent nothing since the previous call,
    /// which is about a second earlier.
    func sweep() {
        isAwaitingSweep = false
        if pauses.isEmpty { buffer.recordSecond() }
        guard !usedSinceSweep else {
            usedSinceSweep = false
            return awaitSweep()
        }
        buffer.release()
        joined = ByteBuffer()
        reportMemory()
    }

    // MARK: Outbound

    /// Queues a response for `flush`. Everything up to its last large record slice may be sent
    /// immediately.
    func send(_ response: OutgoingResponse) {
        guard let context, !isClosing else { return }
        hasUnflushed = true
        response.withUnsafeBytes { bytes in
            var position = 0
            var copied = 0
            for (splice, slice) in zip(response.splices, response.slices) {
                write(bytes[position..<splice.position], context)
                position = splice.position
                if slice.count <= Self.maxCopiedSliceBytes, copied < Self.maxCopiedBytes {
                    if socket == nil || queued > 0 { copied += slice.count }
                    join(slice, context)
                } else {
                    writeFile(slice, context)
                }
                if isClosing { return }
            }
            write(bytes[position...], context)
        }
    }

    private func write(_ bytes: Slice<UnsafeRawBufferPointer>, _ context: ChannelHandlerContext) {
        let bytes = UnsafeRawBufferPointer(rebasing: bytes)
        guard bytes.count <= MemoryBudget.smallBytes else {
            writeJoined(context)
            return writeCounted(context.channel.allocator.buffer(bytes: bytes), context)
        }
        if joined.readableBytes == 0 { joined.clear() }
        joined.writeBytes(bytes)
        sendJoinedIfFull(context)
    }

    private func join(_ slice: FileSlice, _ context: ChannelHandlerContext) {
        if joined.readableBytes == 0 { joined.clear() }
        do {
            guard try slice.append(to: &joined) else { return abortConnection() }
        } catch {
            loop.log.connectionError(id, "cannot read the records for a response: \(error.reason)")
            loop.sendFailed(slice)
            return close()
        }
        sendJoinedIfFull(context)
    }

    private func sendJoinedIfFull(_ context: ChannelHandlerContext) {
        guard joined.readableBytes > Self.maxJoinedBytes else { return }
        if let socket, queued == 0, sendJoined(to: socket) { return }
        writeJoined(context)
    }

    private func writeJoined(_ context: ChannelHandlerContext) {
        guard joined.readableBytes > 0 else { return }
        writeCounted(joined, context)
        joined.moveReaderIndex(to: joined.writerIndex)
    }

    /// Writes the coalesced responses (`joined`) directly to the socket, bypassing the NIO channel,
    /// which must have no writes queued. Returns whether the socket accepted all of the bytes.
    private func sendJoined(to socket: DirectSocket, isFollowed: Bool = false) -> Bool {
        joined.readWithUnsafeReadableBytes {
            $0.isEmpty ? 0 : socket.write($0, isFollowed: isFollowed)
        }
        return joined.readableBytes == 0
    }

    /// Writes `out` to the channel. A large response counts against the memory budget until it has
    /// been sent.
    private func writeCounted(_ out: ByteBuffer, _ context: ChannelHandlerContext) {
        let count = out.readableBytes > MemoryBudget.smallBytes ? out.readableBytes : 0
        guard count > 0 || socket != nil else {
            return context.write(wrapOutboundOut(.byteBuffer(out)), promise: nil)
        }
        responseBytes += count
        reportMemory()
        enqueue(.byteBuffer(out), context) { [self] _ in
            responseBytes -= count
            reportMemory()
        }
    }

    /// Sends the slice with `sendfile`. The slice keeps its file open until the bytes have been
    /// sent.
    private func writeFile(_ slice: FileSlice, _ context: ChannelHandlerContext) {
        guard let descriptor = slice.file.descriptor else { return join(slice, context) }
        var sent = 0
        if let socket, queued == 0, sendJoined(to: socket, isFollowed: true) {
            sent = socket.write(file: descriptor, at: slice.position, count: slice.count)
            if sent == slice.count { return }
        }
        guard slice.isWhole else { return abortConnection() }
        writeJoined(context)
        let handle = NIOFileHandle(_deprecatedTakingOwnershipOfDescriptor: descriptor)
        let region = FileRegion(
            fileHandle: handle, readerIndex: slice.position + sent,
            endIndex: slice.position + slice.count)
        slices.began(slice)
        enqueue(.fileRegion(region), context) { [self] error in
            slices.ended()
            if let code = (error as? IOError)?.errnoCode, FileError.badBlockCodes.contains(code) {
                loop.sendFailed(slice)
            }
            // The descriptor belongs to the segment: NIO must not close it.
            do {
                _ = try handle.takeDescriptorOwnership()
            } catch {
                preconditionFailure("a file region was released while in use: \(error)")
            }
        }
    }

    /// - Parameter ended: called once the data has been sent, or with the error that has closed
    ///   the connection.
    private func enqueue(
        _ data: IOData, _ context: ChannelHandlerContext, ended: @escaping ((any Error)?) -> Void
    ) {
        queued += 1
        let sent = context.eventLoop.makePromise(of: Void.self)
        sent.futureResult.assumeIsolated().whenComplete { [self] result in
            queued -= 1
            if case .failure(let error) = result { ended(error) } else { ended(nil) }
        }
        context.write(wrapOutboundOut(data), promise: sent)
    }

    /// Returns whether records from log files are still waiting to be sent to the client. Closes
    /// the connection if the log has been truncated so that the oldest of them are gone.
    func checkSlices() -> Bool {
        if slices.isCut { abortConnection() }
        return !slices.isEmpty
    }

    /// Closes the connection immediately, because a partly sent response cannot be completed.
    private func abortConnection() {
        guard !isClosing, let context else { return }
        isClosing = true
        loop.log.connectionError(id, "\(LogTruncatedError())")
        context.close(mode: .all, promise: nil)
    }

    /// Sends the queued responses.
    func flush() {
        guard hasUnflushed, let context else { return }
        hasUnflushed = false
        if joined.capacity > Self.maxRetainedJoinedBytes { awaitSweep() }
        if let socket, queued == 0, sendJoined(to: socket) { return }
        writeJoined(context)
        context.flush()
    }

    /// How long a client may take to read its last responses before the connection closes.
    private static let linger = TimeAmount.seconds(1)

    /// Stops reading, and closes the connection once the pending writes complete or `linger`
    /// expires.
    func close() {
        guard !isClosing, let context else { return }
        isClosing = true
        hasUnflushed = false
        writeJoined(context)
        let sent = context.eventLoop.makePromise(of: Void.self)
        sent.futureResult.assumeIsolated().whenComplete { _ in
            context.close(mode: .all, promise: nil)
        }
        context.eventLoop.assumeIsolated().scheduleTask(in: Self.linger) {
            context.close(mode: .all, promise: nil)
        }
        // An empty write completes after all earlier writes.
        context.writeAndFlush(wrapOutboundOut(.byteBuffer(ByteBuffer())), promise: sent)
    }
}
