import NIOCore
import NIOHTTP1

/// An HTTP request whose body, and whose response's body, need not fit in memory.
package struct StreamedRequest: Sendable {
    var head: HTTPRequestHead
    let body: [UInt8]
    let upload: (any RequestBody)?
    let sink: (any ResponseSink)?
    let timeout: TimeAmount
    /// The maximum size in bytes of a response body that no sink takes.
    var maxResponseBytes = 64 << 20

    /// - Parameters:
    ///   - upload: a body that is not in memory, in place of `body`.
    ///   - timeout: the time without progress after which the request fails.
    package init(
        _ head: HTTPRequestHead, body: [UInt8] = [], upload: (any RequestBody)? = nil,
        sink: (any ResponseSink)? = nil, timeout: TimeAmount
    ) {
        self.head = head
        self.body = body
        self.upload = upload
        self.sink = sink
        self.timeout = timeout
    }
}

/// The body of a request, which is read one chunk at a time while it is sent.
package protocol RequestBody: Sendable {
    /// The length in bytes.
    var count: Int { get }

    /// Returns at least one byte of the body, starting at `position`. It must not block the loop.
    /// An error fails the request, and reaches its sender unchanged.
    ///
    /// - Parameter allowsFile: whether the connection can send directly from a file.
    func chunk(
        at position: Int, allowsFile: Bool, on loop: any EventLoop
    ) -> EventLoopFuture<BodyChunk>

    /// Throws if a file no longer contains its part of the body. `sendfile` does not report that,
    /// so NIO would retry it forever.
    func checkFiles() throws
}

/// A part of a request's body.
package enum BodyChunk: Sendable {
    case bytes(ByteBuffer)
    /// A range of a file. The connection closes the descriptor after it has sent the range.
    case file(descriptor: Int32, Range<Int>)
}

/// Receives the body of a response as it arrives. An error fails the request, and reaches its
/// sender unchanged.
package protocol ResponseSink: Sendable {
    /// Returns whether the sink takes the body of a response with this status and these headers.
    /// Otherwise the body is collected in memory.
    func accepts(_ head: HTTPReply) throws -> Bool

    /// Receives the bytes at `position` of an accepted body.
    func write(_ bytes: ByteBuffer, at position: Int) throws
}
