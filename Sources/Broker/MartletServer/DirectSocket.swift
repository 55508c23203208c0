import Glibc
import NIOCore

/// Direct access to the socket of a channel, for I/O that is too costly through the pipeline (ADR
/// 21).
///
/// An error is treated as zero bytes transferred; the channel detects it on its own next call.
struct DirectSocket {
    private let channel: any Channel
    /// The socket's file descriptor. It is valid while the channel is active, which changes only on
    /// the channel's event loop.
    private let descriptor: Int32

    /// `nil` for a channel that has no socket.
    init?(_ channel: any Channel) throws {
        let descriptor = try channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
            of: NIOBSDSocket.Handle.self
        ) { $0 }
        guard let descriptor else { return nil }
        self.channel = channel
        self.descriptor = descriptor
    }

    /// Reads the available bytes without blocking, and returns their count.
    func read(into bytes: UnsafeMutableRawBufferPointer) -> Int {
        channel.isActive ? max(0, recv(descriptor, bytes.baseAddress, bytes.count, 0)) : 0
    }

    /// Writes as many bytes as the socket accepts, and returns their count.
    ///
    /// - Parameter isFollowed: whether to hold the bytes back so that they share a packet with the
    ///   next write (`MSG_MORE`).
    func write(_ bytes: UnsafeRawBufferPointer, isFollowed: Bool = false) -> Int {
        guard channel.isActive else { return 0 }
        let flags = Int32(MSG_NOSIGNAL | (isFollowed ? MSG_MORE : 0))
        return max(0, send(descriptor, bytes.baseAddress, bytes.count, flags))
    }

    /// Sends as many bytes of a file as the socket accepts, and returns their count.
    func write(file: Int32, at position: Int, count: Int) -> Int {
        var position = off_t(position)
        return channel.isActive ? max(0, sendfile(descriptor, file, &position, count)) : 0
    }
}
