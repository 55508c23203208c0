import BrokerCore
import KafkaProtocol
import KafkaWire
import LogStorage
import NIOCore

/// One client connection: bytes to frames, answers to bytes and file regions. Decides nothing.
final class ConnectionHandler: ChannelInboundHandler, ChannelOutboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = IOData
    typealias OutboundOut = IOData

    let id: ConnectionID
    private let listener: String
    private let serves: APIListeners
    private let loop: LoopShell
    /// `nil` under TLS.
    private let socket: PlainSocket?
    private var buffer: FrameBuffer
    private let frameLimit: Int
    private var context: ChannelHandlerContext?
    private var pauses: Pauses = []
    private var wantsRead = false
    private var hasUnflushed = false
    /// Small answers that leave in one write; its room is used again once they have left.
    private var joined = ByteBuffer()
    private static let mostJoined = 65_536
    /// Records of up to so many bytes are copied into their answer: `sendfile` would cost two more
    /// calls and a packet. No more than `mostCopied` of one answer, which stay in memory.
    private static let largestCopy = 16_384
    private static let mostCopied = 262_144
    /// Writes that the channel has and the socket has not taken yet.
    private var queued = 0
    private var isClosing = false
    /// Bytes that the connection was last said to hold, and what of it its requests and its large
    /// answers are.
    private var toldBytes = 0
    private var requestBytes = 0
    private var answerBytes = 0
    private var usedSinceSweep = true
    private var isAwaitingSweep = false
    /// So much room for answers is not worth a sweep.
    private static let keptJoined = 1024
    private var slices = SlicesInFlight()
    /// Frames are being handed out, and the buffer is not to be touched otherwise.
    private var isReading = false
    private var hasLoggedIn = false

    /// - Parameter firstFrameLimit: bytes of a frame until the client has logged in.
    init(
        id: ConnectionID, listener: String, serves: APIListeners, loop: LoopShell,
        socket: PlainSocket?, frameLimit: Int, firstFrameLimit: Int? = nil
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
        if toldBytes > 0 { loop.holds(id, 0) }
        toldBytes = 0
        loop.closed(self)
        context.fireChannelInactive()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let known = event as? ClientIdentity.Known { loop.identified(self, as: known.principal) }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        loop.log.connectionError(id, "\(error)")
        close()
    }

    // MARK: In

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isClosing else { return }
        let bytes = unwrapInboundIn(data)
        loop.heard(from: self)
        usedSinceSweep = true
        if hasLoggedIn { buffer.limit = frameLimit }
        isReading = true
        do {
            try bytes.withUnsafeReadableBytes { raw throws(FrameBuffer.Fault) in
                // Nobody looks at what was read once this returns, so it may be changed.
                try buffer.add(UnsafeMutableRawBufferPointer(mutating: raw)) { take(&$0, $1) }
            }
            // A read that has filled its buffer has left more behind.
            if let socket, bytes.writableBytes == 0, pauses.isEmpty, !isClosing {
                try buffer.complete(by: socket.read) { take(&$0, $1) }
            }
        } catch {
            // The requests before it are answered.
            loop.drain()
            loop.log.connectionClosed(id, "malformed frame: \(error)")
            close()
        }
        isReading = false
        tellMemory()
        if buffer.capacity > 0 { awaitSweep() }
    }

    /// Whether to go on.
    private func take(_ frame: inout MutableRawSpan, _ isFollowed: Bool) -> Bool {
        loop.received(&frame, on: self, isFollowed: isFollowed)
        return !isClosing
    }

    func channelReadComplete(context: ChannelHandlerContext) { loop.readEnded(on: self) }

    /// Why reading is suspended.
    struct Pauses: OptionSet {
        let rawValue: UInt8
        /// More answers wait to be sent than the client takes.
        static let unsentAnswers = Pauses(rawValue: 1)
        /// The client has more unanswered requests than it may have.
        static let outstanding = Pauses(rawValue: 2)
        /// Memory is short.
        static let memory = Pauses(rawValue: 4)
        /// The client is beyond a quota.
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

    /// Takes in no more until `resume`: the client feels it as TCP back-pressure.
    func pause(_ reason: Pauses) {
        pauses.insert(reason)
        if reason == .memory { tellMemory() }
    }

    func resume(_ reason: Pauses) {
        pauses.remove(reason)
        guard pauses.isEmpty, wantsRead else { return }
        wantsRead = false
        context?.read()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable { resume(.unsentAnswers) } else { pause(.unsentAnswers) }
        context.fireChannelWritabilityChanged()
    }

    /// Lets frames be as large as those of clients that need not log in.
    func loggedIn() { hasLoggedIn = true }

    // MARK: Memory

    /// The connection's unanswered requests hold so many bytes.
    func requestsHold(_ bytes: Int) {
        requestBytes = bytes
        tellMemory()
    }

    private func tellMemory() {
        guard !isClosing, !isReading else { return }
        if buffer.capacity > 0, loop.isMemoryShort { buffer.release() }
        let frame = buffer.capacity > MemoryBudget.smallBytes ? buffer.capacity : 0
        let bytes = frame + requestBytes + answerBytes
        guard bytes != toldBytes else { return }
        toldBytes = bytes
        loop.holds(id, bytes)
    }

    /// Only connections with buffers are swept: thousands of others would hold up the loop.
    private func awaitSweep() {
        guard !isAwaitingSweep else { return }
        isAwaitingSweep = true
        loop.sweepLater(id)
    }

    /// Gives back the buffers of a connection that has sent nothing since the last sweep.
    func sweep() {
        isAwaitingSweep = false
        guard !usedSinceSweep else {
            usedSinceSweep = false
            return awaitSweep()
        }
        buffer.release()
        joined = ByteBuffer()
        tellMemory()
    }

    // MARK: Out

    /// Queues an answer, or what follows its last large records; `flush` sends that.
    func send(_ response: OutgoingResponse) {
        guard let context, !isClosing else { return }
        hasUnflushed = true
        response.withUnsafeBytes { bytes in
            var (position, copied) = (0, 0)
            for (splice, slice) in zip(response.splices, response.slices) {
                write(bytes[position..<splice.position], context)
                position = splice.position
                if slice.count <= Self.largestCopy, copied < Self.mostCopied {
                    copied += slice.count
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
        if joined.readableBytes > Self.mostJoined { writeJoined(context) }
    }

    private func join(_ slice: FileSlice, _ context: ChannelHandlerContext) {
        if joined.readableBytes == 0 { joined.clear() }
        do {
            guard try slice.append(to: &joined) else { return breakOff() }
        } catch {
            loop.log.connectionError(id, "reading records failed: \(error)")
            return close()
        }
        if joined.readableBytes > Self.mostJoined { writeJoined(context) }
    }

    private func writeJoined(_ context: ChannelHandlerContext) {
        guard joined.readableBytes > 0 else { return }
        writeCounted(joined, context)
        joined.moveReaderIndex(to: joined.writerIndex)
    }

    /// Past the channel, which must have nothing queued; whether the socket took all.
    private func sendJoined(to socket: PlainSocket, isFollowed: Bool = false) -> Bool {
        joined.readWithUnsafeReadableBytes {
            $0.isEmpty ? 0 : socket.write($0, isFollowed: isFollowed)
        }
        return joined.readableBytes == 0
    }

    /// A large answer counts as held memory until it has left.
    private func writeCounted(_ out: ByteBuffer, _ context: ChannelHandlerContext) {
        let count = out.readableBytes > MemoryBudget.smallBytes ? out.readableBytes : 0
        guard count > 0 || socket != nil else {
            return context.write(wrapOutboundOut(.byteBuffer(out)), promise: nil)
        }
        answerBytes += count
        tellMemory()
        enqueue(.byteBuffer(out), context) { [self] in
            answerBytes -= count
            tellMemory()
        }
    }

    /// Sends the slice with `sendfile`; the slice keeps its file open until the bytes have left.
    private func writeFile(_ slice: FileSlice, _ context: ChannelHandlerContext) {
        guard let descriptor = slice.file.descriptor else { return join(slice, context) }
        var sent = 0
        if let socket, queued == 0, sendJoined(to: socket, isFollowed: true) {
            sent = socket.write(file: descriptor, at: slice.position, count: slice.count)
            if sent == slice.count { return }
        }
        guard slice.isWhole else { return breakOff() }
        writeJoined(context)
        let handle = NIOFileHandle(_deprecatedTakingOwnershipOfDescriptor: descriptor)
        let region = FileRegion(
            fileHandle: handle, readerIndex: slice.position + sent,
            endIndex: slice.position + slice.count)
        slices.began(slice)
        enqueue(.fileRegion(region), context) { [self] in
            slices.ended()
            // The descriptor belongs to the segment: NIO must not close it.
            do {
                _ = try handle.takeDescriptorOwnership()
            } catch {
                preconditionFailure("a file region was released while in use: \(error)")
            }
        }
    }

    /// - Parameter ended: called once the data have left, or the connection has closed.
    private func enqueue(
        _ data: IOData, _ context: ChannelHandlerContext, ended: @escaping () -> Void
    ) {
        queued += 1
        let sent = context.eventLoop.makePromise(of: Void.self)
        sent.futureResult.assumeIsolated().whenComplete { [self] _ in
            queued -= 1
            ended()
        }
        context.write(wrapOutboundOut(data), promise: sent)
    }

    /// Whether records wait for the client to read them. Ends the connection if they are gone.
    func checkSlices() -> Bool {
        if slices.isCut { breakOff() }
        return !slices.isEmpty
    }

    /// Closes at once, amid an answer that cannot be completed.
    private func breakOff() {
        guard !isClosing, let context else { return }
        isClosing = true
        loop.log.connectionError(id, "\(LogCutOff())")
        context.close(mode: .all, promise: nil)
    }

    /// Sends what was queued.
    func flush() {
        guard hasUnflushed, let context else { return }
        hasUnflushed = false
        if joined.capacity > Self.keptJoined { awaitSweep() }
        if let socket, queued == 0, sendJoined(to: socket) { return }
        writeJoined(context)
        context.flush()
    }

    /// How long a client may take to read its last answers.
    private static let linger = TimeAmount.seconds(1)

    /// Takes in no more, and closes once what was sent has left or the client does not take it.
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
        // An empty write leaves after all that was written before.
        context.writeAndFlush(wrapOutboundOut(.byteBuffer(ByteBuffer())), promise: sent)
    }
}
