import Hummingbird
import KafkaText
import NIOCore

/// A stream of server-sent events that lasts until the browser disconnects.
struct EventSource: Sendable {
    /// Produces events until its task is cancelled. Sending nil emits a keep-alive, which shows the
    /// browser that the connection is open.
    typealias Body = @Sendable (_ send: (JSONValue?) async throws -> Void) async throws -> Void
    let body: Body

    func response(to request: Request) -> Response {
        let body = body
        return Response(
            status: .ok, headers: [.contentType: "text/event-stream", .cacheControl: "no-store"],
            body: .init { writer in
                do {
                    try await request.body.consumeWithCancellationOnInboundClose { _ in
                        try await body { event in
                            try await writer.write(Self.lines(event, named: nil))
                        }
                    }
                } catch is CancellationError {
                    return
                } catch {
                    let rejection = ConsoleError(error)
                    try await writer.write(Self.lines(rejection.body, named: "failed"))
                }
                try await writer.finish(nil)
            })
    }

    /// Encodes one event; a comment for nil.
    static func lines(_ event: JSONValue?, named name: String?) -> ByteBuffer {
        guard let event else { return ByteBuffer(string: ":\n\n") }
        var lines = ByteBuffer(string: name.map { "event: \($0)\n" } ?? "")
        lines.writeString("data: ")
        lines.writeBytes(event.bytes)
        lines.writeString("\n\n")
        return lines
    }
}
