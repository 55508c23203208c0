import ClientCore
import KafkaTLS
import NIOCore
import NIOTLS

/// Splits a broker's byte stream into frames. The buffer grows as bytes arrive instead of trusting
/// the length prefix, and a frame above the limit closes the connection.
final class FrameHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    enum Event {
        /// One or more frames, in order and without their length prefixes.
        case frames([[UInt8]])
        /// The TLS handshake has completed. Never emitted on a plaintext connection.
        case encrypted
        /// The connection has closed. Exactly one of `closed` and `securityFailed` is emitted, as
        /// the last event.
        case closed(String)
        case securityFailed(SecurityFailure)
    }

    private let limit: Int
    private let emit: (Event) -> Void
    private var prefix: [UInt8] = []
    private var frame: [UInt8] = []
    /// The number of bytes still needed to complete the frame; `nil` between frames.
    private var missing: Int?
    private var frames: [[UInt8]] = []
    private var reason = "the broker closed the connection"
    private var failure: SecurityFailure?
    /// The maximum capacity reserved for a frame before its bytes arrive.
    private static let reservedBytes = 1 << 20

    /// - Parameter limit: the maximum frame size in bytes.
    init(limit: Int, _ emit: @escaping (Event) -> Void) {
        self.limit = limit
        self.emit = emit
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        unwrapInboundIn(data).withUnsafeReadableBytes { bytes in
            var rest = bytes[...]
            while !rest.isEmpty {
                if let missing {
                    let part = rest.prefix(missing)
                    makeRoom(for: part.count, of: missing)
                    frame.append(contentsOf: part)
                    rest = rest.dropFirst(part.count)
                    self.missing = missing - part.count
                    finishFrame()
                } else {
                    let part = rest.prefix(4 - prefix.count)
                    prefix.append(contentsOf: part)
                    rest = rest.dropFirst(part.count)
                    guard beginFrame() else {
                        context.close(promise: nil)
                        return
                    }
                }
            }
        }
    }

    /// Starts a frame once its length prefix is complete. Returns `false` if the length is out of
    /// range.
    private func beginFrame() -> Bool {
        guard prefix.count == 4 else { return true }
        let length = Int(prefix.reduce(Int32(0)) { $0 << 8 | Int32($1) })
        prefix.removeAll(keepingCapacity: true)
        guard length > 0, length <= limit else {
            reason = "invalid response size of \(length) bytes; the limit is \(limit)"
            // A TLS alert record starts with content type 21 and major version 3.
            if length >> 16 == 0x1503 {
                failure = .tls("the broker expects TLS; set security.protocol to SSL or SASL_SSL")
            }
            return false
        }
        missing = length
        frame.reserveCapacity(min(length, Self.reservedBytes))
        return true
    }

    /// Doubles the capacity if needed, up to the size of the frame.
    private func makeRoom(for count: Int, of missing: Int) {
        guard frame.count + count > frame.capacity else { return }
        let wanted = max(frame.count + count, 2 * frame.capacity)
        frame.reserveCapacity(min(frame.count + missing, wanted))
    }

    private func finishFrame() {
        guard missing == 0 else { return }
        missing = nil
        frames.append(frame)
        frame = []
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        guard !frames.isEmpty else { return }
        let whole = frames
        frames = []
        emit(.frames(whole))
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent { emit(.encrypted) }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        reason = error.reason
        failure = failure ?? SecurityFailure(error)
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        emit(failure.map { .securityFailed($0) } ?? .closed(reason))
    }
}
