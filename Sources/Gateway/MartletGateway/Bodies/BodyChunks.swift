import Hummingbird
import NIOCore
import RESTCore

/// Reads a request body piece by piece, and does not let a stalled client hold reserved memory.
///
/// The unchecked conformance holds because each `next` waits for the child task that it starts.
final class BodyChunks: @unchecked Sendable {
    private var chunks: RequestBody.AsyncIterator
    private let timeout: Duration

    /// - Parameter timeout: how long a client may pause in the middle of a large body or record.
    init(_ body: RequestBody, timeout: Duration = .seconds(30)) {
        chunks = body.makeAsyncIterator()
        self.timeout = timeout
    }

    /// Returns the next piece; nil at the end of the body.
    ///
    /// - Parameter memory: holds the part that has been read. The timeout applies once it is
    ///   larger than a small request.
    /// - Throws: 408 after the timeout; the connection's error.
    func next(holding memory: MemoryBudget.Reservation) async throws -> ByteBuffer? {
        guard memory.bytes > MemoryBudget.smallRequestBytes else { return try await chunks.next() }
        let error = RESTError(
            408, "Timed out waiting for the rest of the request body. Send the request again")
        return try await withTimeout(timeout, throwing: error) { try await self.chunks.next() }
    }
}
