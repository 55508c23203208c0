import CNIOBoringSSL
import NIOCore
import NIOEmbedded
import NIOSSL
import NIOTLS
import TestSupport
import Testing

@testable import TLSChannels

/// The network below one end of a connection: its socket, and the queue of its channel.
final class Wire: ChannelOutboundHandler, DirectTransport {
    typealias OutboundIn = ByteBuffer

    /// The bytes that the socket has accepted, and those that it has received.
    var sent: [UInt8] = []
    var unread: ArraySlice<UInt8> = []
    /// The number of bytes that the socket still accepts.
    var space = Int.max
    private(set) var directBytes = 0
    private var queue: [(bytes: ByteBuffer, promise: EventLoopPromise<Void>?)] = []
    private var context: ChannelHandlerContext?

    var queuedBytes: Int { queue.reduce(0) { $0 + $1.bytes.readableBytes } }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        for write in queue { write.promise?.fail(ChannelError.ioOnClosedChannel) }
        queue = []
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        queue.append((unwrapOutboundIn(data), promise))
    }

    func flush(context: ChannelHandlerContext) { drain() }

    /// Sends what the socket accepts, and reports a change of writability.
    func drain() {
        while let first = queue.first {
            let count = first.bytes.withUnsafeReadableBytes(accept)
            queue[0].bytes.moveReaderIndex(forwardBy: count)
            guard count == first.bytes.readableBytes else { break }
            queue.removeFirst().promise?.succeed()
        }
        guard let channel = context?.channel as? EmbeddedChannel,
            channel.isWritable != (queuedBytes <= 65_536)
        else { return }
        channel.isWritable.toggle()
        channel.pipeline.fireChannelWritabilityChanged()
    }

    func read(into bytes: UnsafeMutableRawBufferPointer) -> Int {
        let part = unread.prefix(bytes.count)
        bytes.copyBytes(from: part)
        unread = unread.dropFirst(part.count)
        return part.count
    }

    func write(_ bytes: UnsafeRawBufferPointer, isFollowed: Bool) -> Int {
        #expect(queue.isEmpty, "a direct write overtakes the channel's")
        let count = accept(bytes)
        directBytes += count
        return count
    }

    private func accept(_ bytes: UnsafeRawBufferPointer) -> Int {
        let count = min(space, bytes.count)
        sent += UnsafeRawBufferPointer(rebasing: bytes[..<count])
        space -= count
        return count
    }
}

/// Collects the data and errors of one end of a connection.
final class Application: ChannelInboundHandler, PlaintextReceiver {
    typealias InboundIn = ByteBuffer

    private(set) var data: [UInt8] = []
    private(set) var errors: [any Error] = []
    /// The number of bytes of `data` that NIOSSL has decrypted.
    private(set) var pipelineBytes = 0
    /// While this is positive, records are decrypted in place.
    var missingBytes = 0
    var closesAfterHandshake = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        bytes.withUnsafeReadableBytes { self.data += $0 }
        pipelineBytes += bytes.readableBytes
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case TLSUserEvent.handshakeCompleted = event, closesAfterHandshake else { return }
        context.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { errors.append(error) }
    func readBegan() {}
    func readEnded() {}
    func receive(_ bytes: UnsafeMutableRawBufferPointer, isFollowed: Bool) { data += bytes }

    func receive(
        upTo count: Int, isFollowed: Bool, by decrypt: (UnsafeMutableRawBufferPointer) -> Int
    ) -> Bool {
        guard missingBytes > 0 else { return false }
        var space = [UInt8](repeating: 0, count: count)
        let written = space.withUnsafeMutableBytes(decrypt)
        data += space.prefix(written)
        missingBytes -= written
        return true
    }
}

/// One end of a connection.
struct Endpoint {
    let channel = EmbeddedChannel()
    let wire = Wire()
    let application = Application()

    var isTakenOver: Bool {
        (try? channel.pipeline.syncOperations.handler(type: RecordHandler.self)) != nil
    }

    func send(_ bytes: [UInt8]) { channel.writeAndFlush(ByteBuffer(bytes: bytes), promise: nil) }

    /// Removes and returns the bytes that this end has sent.
    func takeSent() -> [UInt8] {
        defer { wire.sent = [] }
        return wire.sent
    }

    func deliver(_ bytes: some Collection<UInt8>) {
        guard !bytes.isEmpty, channel.isActive else { return }
        channel.pipeline.fireChannelRead(ByteBuffer(bytes: bytes).slice())
        channel.pipeline.fireChannelReadComplete()
    }
}

/// A connection in memory between the record layer (`ours`) and NIOSSL (`peer`).
final class Connection {
    let ours = Endpoint()
    let peer = Endpoint()
    private let peerHandler: NIOSSLHandler

    private static let contexts = Result { () -> (client: NIOSSLContext, server: NIOSSLContext) in
        (try context(isClient: true), try context(isClient: false))
    }

    /// Returns a new context, optionally limited to one TLS 1.3 suite or to TLS 1.2.
    static func context(isClient: Bool, suite: UInt16? = nil, version: TLSVersion = .tlsv13)
        throws -> NIOSSLContext
    {
        let directory = Repository.file("Tests/Network/TLSChannelsTests/Golden").path
        var configuration = TLSConfiguration.makeClientConfiguration()
        if !isClient {
            let chain = try NIOSSLCertificate.fromPEMFile(directory + "/certificate.pem")
            let key = try NIOSSLPrivateKey(file: directory + "/key.pem", format: .pem)
            configuration = .makeServerConfiguration(
                certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(key))
        }
        configuration.certificateVerification = .none
        configuration.trustRoots = .certificates([])
        configuration.maximumTLSVersion = version
        let context = try NIOSSLContext(configuration: configuration)
        context.enableRecordHandover()
        if let suite {
            let handle = Mirror(reflecting: context).descendant("sslContext") as? OpaquePointer
            #expect(SSL_CTX_set1_tls13_ciphers(handle, [suite], nil, 1) == 1)
        }
        return context
    }

    /// Starts a handshake, without delivering any bytes.
    init(
        isClient: Bool, peerContext: NIOSSLContext? = nil, isAccepted: Bool = true,
        recordsPerKey: UInt64 = RecordHandover.defaultRecordsPerKey
    ) throws {
        func handler(isClient: Bool, _ context: NIOSSLContext?) throws -> NIOSSLHandler {
            let shared = try Self.contexts.get()
            guard isClient else { return NIOSSLServerHandler(context: context ?? shared.server) }
            return try NIOSSLClientHandler(context: context ?? shared.client, serverHostname: nil)
        }
        let tls = try handler(isClient: isClient, nil)
        peerHandler = try handler(isClient: !isClient, peerContext)
        let application = ours.application
        let handover = RecordHandover(from: tls, socket: ours.wire, recordsPerKey: recordsPerKey) {
            isAccepted ? application : nil
        }
        try ours.channel.pipeline.syncOperations.addHandlers([
            ours.wire, handover, tls, application,
        ])
        try peer.channel.pipeline.syncOperations.addHandlers([
            peer.wire, peerHandler, peer.application,
        ])
        let address = try SocketAddress(ipAddress: "127.0.0.1", port: 9093)
        for end in [ours, peer] { end.channel.connect(to: address, promise: nil) }
    }

    deinit {
        for end in [ours, peer] {
            end.channel.close(promise: nil)
            end.channel.embeddedEventLoop.advanceTime(by: .seconds(10))
        }
    }

    /// Returns a connection whose handshake is complete and handed over.
    static func established(isClient: Bool = false, recordsPerKey: UInt64 = .max) throws
        -> Connection
    {
        let connection = try Connection(isClient: isClient, recordsPerKey: recordsPerKey)
        connection.exchange()
        try #require(connection.ours.isTakenOver)
        return connection
    }

    /// Delivers the bytes of both ends until neither sends more; to ours in reads of `step` bytes.
    func exchange(step: Int = 131_072) {
        while !ours.wire.sent.isEmpty || !peer.wire.sent.isEmpty {
            peer.deliver(ours.takeSent())
            let bytes = peer.takeSent()
            for start in stride(from: 0, to: bytes.count, by: step) {
                ours.deliver(bytes[start...].prefix(step))
            }
        }
    }

    /// Makes the peer send a KeyUpdate before its next data.
    func updatePeerKeys(isRequested: Bool) {
        let request = isRequested ? SSL_KEY_UPDATE_REQUESTED : SSL_KEY_UPDATE_NOT_REQUESTED
        #expect(SSL_key_update(peerHandler.connectionHandle, request) == 1)
    }

    /// Makes the peer send an error alert.
    func sendPeerAlert(_ code: UInt8) {
        _ = SSL_send_fatal_alert(peerHandler.connectionHandle, code)
        ERR_clear_error()
        peer.channel.pipeline.fireChannelReadComplete()
    }

    /// The number of records that the peer has received under our current keys.
    var peerReadSequence: UInt64 { SSL_get_read_sequence(peerHandler.connectionHandle) }
}

/// Returns bytes whose period is not a divisor of any record size.
func pattern(_ count: Int) -> [UInt8] {
    var bytes = (0..<251).map { UInt8($0) }
    while bytes.count < count { bytes += bytes }
    return Array(bytes.prefix(count))
}
