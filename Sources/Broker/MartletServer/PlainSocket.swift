import Glibc
import NIOCore

/// The socket of a channel without TLS, for what costs too much through the pipeline (ADR 21).
///
/// Failures count as nothing read or written: the channel meets them with its own next call.
struct PlainSocket {
    private let channel: any Channel
    /// The channel's for as long as that is active, which only its event loop changes.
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

    /// Takes what has come, without waiting; how many bytes that were.
    func read(into bytes: UnsafeMutableRawBufferPointer) -> Int {
        channel.isActive ? max(0, recv(descriptor, bytes.baseAddress, bytes.count, 0)) : 0
    }

    /// Sends what the socket has room for; how many bytes that were.
    ///
    /// - Parameter isFollowed: they wait for the next write, to share a packet with it.
    func write(_ bytes: UnsafeRawBufferPointer, isFollowed: Bool = false) -> Int {
        guard channel.isActive else { return 0 }
        let flags = Int32(MSG_NOSIGNAL | (isFollowed ? MSG_MORE : 0))
        return max(0, send(descriptor, bytes.baseAddress, bytes.count, flags))
    }

    /// The same for bytes of a file.
    func write(file: Int32, at position: Int, count: Int) -> Int {
        var position = off_t(position)
        return channel.isActive ? max(0, sendfile(descriptor, file, &position, count)) : 0
    }
}
