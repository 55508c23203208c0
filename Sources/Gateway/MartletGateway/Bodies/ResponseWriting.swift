import Hummingbird
import NIOCore
import RESTCore

/// Lends a response's writer to a child task. `finish` does nothing, so that the owner can append
/// to the response before it calls `close`.
///
/// The unchecked conformance holds because the owner waits for the child task before it writes.
private final class BorrowedWriter: ResponseBodyWriter, @unchecked Sendable {
    private var writer: any ResponseBodyWriter

    init(_ writer: any ResponseBodyWriter) { self.writer = writer }

    func write(_ buffer: ByteBuffer) async throws { try await writer.write(buffer) }
    func finish(_ trailingHeaders: HTTPFields?) async throws {}
    func close() async throws { try await writer.finish(nil) }
}

/// Writes a large buffer in slices, each of which the client has to accept in time.
private struct SlicingWriter: ResponseBodyWriter {
    /// The size in bytes of one write.
    private static let sliceBytes = 64 << 10
    /// How long a client may leave a slice unread before its connection is closed.
    private static let writeTimeout = Duration.seconds(60)

    let output: BorrowedWriter

    func write(_ buffer: ByteBuffer) async throws {
        var rest = buffer
        while rest.readableBytes > 0,
            let slice = rest.readSlice(length: min(rest.readableBytes, Self.sliceBytes))
        {
            // Copy the slice, which would otherwise keep the whole buffer alive while it waits in
            // the channel.
            let copy = ByteBuffer(bytes: slice.readableBytesView)
            try await inTime { try await $0.write(copy) }
        }
    }

    func finish(_ trailingHeaders: HTTPFields?) async throws {
        try await inTime { try await $0.close() }
    }

    private func inTime(_ write: @escaping @Sendable (BorrowedWriter) async throws -> Void)
        async throws
    {
        let error = RESTError(408, "Timed out waiting for the client to read the response")
        try await withTimeout(Self.writeTimeout, throwing: error) { [output] in
            try await write(output)
        }
    }
}

extension Response {
    /// Releases the request's memory, except for a large response body, which stays reserved
    /// until the client has received it.
    mutating func retain(_ memory: MemoryBudget.Reservation) {
        guard let size = body.contentLength, size > MemoryBudget.smallRequestBytes else {
            return memory.resize(to: 0)
        }
        memory.resize(to: size)
        let content = body
        body = ResponseBody(contentLength: size) { writer in
            defer { memory.resize(to: 0) }
            try await content.write(SlicingWriter(output: BorrowedWriter(writer)))
        }
    }
}

extension ResponseBody {
    /// Returns an event stream that ends once Kafka rejects the user's credentials.
    ///
    /// - Parameter lastEvent: returns the event that reports the 401 to the client.
    func ending(
        whenRejected authentication: Authentication,
        with lastEvent: @escaping @Sendable (RESTError) -> [UInt8]
    ) -> ResponseBody {
        let events = self
        return ResponseBody { writer in
            let output = BorrowedWriter(writer)
            do {
                try await authentication.whileValid { try await events.write(output) }
            } catch let error as RESTError where error.status == 401 {
                try await output.write(ByteBuffer(bytes: lastEvent(error)))
            }
            try await output.close()
        }
    }
}
