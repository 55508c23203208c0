import Hummingbird
import NIOCore

/// The body of a request with `Connection: close`, whose unread part is discarded after the
/// response.
///
/// The HTTP server discards it only on connections that stay open. A client that sends its whole
/// body before it reads the response would otherwise block, and never see a 401 or 413.
///
/// The unchecked conformance holds because the route reads first, and `discard` runs after it.
final class UnreadBody: AsyncSequence, AsyncIteratorProtocol, @unchecked Sendable {
    private var chunks: RequestBody.AsyncIterator

    /// Takes over the body of `request`; nil if the server discards it, or the method has none.
    init?(of request: inout Request) {
        guard request.headers[.connection] == "close", request.method != .get,
            request.method != .head
        else { return nil }
        chunks = request.body.makeAsyncIterator()
        request.body = RequestBody(asyncSequence: self)
    }

    func makeAsyncIterator() -> UnreadBody { self }

    func next() async throws -> ByteBuffer? { try await chunks.next() }

    /// Returns a body that writes `response`, and then discards the rest of the request.
    func discard(after response: ResponseBody) -> ResponseBody {
        ResponseBody(contentLength: response.contentLength) { writer in
            try await response.write(writer)
            while try await self.next() != nil {}
        }
    }
}
