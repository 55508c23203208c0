import BrokerMetrics
import KafkaProtocol
import KafkaWire
import LogStorage

/// An encoded response: the bytes of header and fields, and the file slices that belong between
/// them.
public final class OutgoingResponse {
    private let writer: WireWriter
    /// The file ranges with the response's records, which are sent straight from the log files.
    /// Each placeholder (splice) in the encoded response holds an index into this array.
    public let slices: [FileSlice]
    /// The timestamps of the request's phases; `nil` if the request is not timed.
    var times: RequestTimes?

    /// Writes the response header for the request's API and version, then calls `body` to write the
    /// fields.
    ///
    /// - Throws: `WireError` if a field cannot be encoded in this version, which is a bug in the
    ///   handler.
    init(
        to context: borrowing RequestContext, slices: [FileSlice] = [], capacity: Int = 256,
        _ body: (inout WireWriter) throws(WireError) -> Void
    ) throws(WireError) {
        self.slices = slices
        var writer = WireWriter(capacity: capacity)
        writer.maxArrayElements = WireLimits.responseArrayElements
        writer.write(Int32(0))
        let headerVersion = context.apiKey.responseHeaderVersion(for: context.apiVersion)
        try ResponseHeader(correlationID: context.correlationID)
            .encode(to: &writer, version: headerVersion)
        try body(&writer)
        writer.patch(Int32(writer.count - 4 + writer.splicedByteCount), at: 0)
        self.writer = writer
    }

    convenience init(
        _ message: some KafkaMessage, to context: borrowing RequestContext
    ) throws(WireError) {
        let version = context.apiVersion
        try self.init(to: context) { writer throws(WireError) in
            try message.encode(to: &writer, version: version)
        }
    }

    /// Encodes `message` with the client's throttle time, in the envelope of a forwarded request.
    static func encoding(
        _ message: some KafkaMessage, to context: RequestContext
    ) throws(WireError) -> OutgoingResponse {
        if context.throttleMs > 0, var reported = message as? any ThrottledResponse,
            reported.throttleTimeMs < context.throttleMs
        {
            reported.throttleTimeMs = context.throttleMs
            var context = context
            context.throttleMs = 0
            return try encoding(reported, to: context)
        }
        guard let envelope = context.envelope else {
            return try OutgoingResponse(message, to: context)
        }
        return try OutgoingResponse(message, to: context, in: envelope)
    }

    /// A response that another node has encoded, header included.
    init(encoded bytes: [UInt8]) {
        slices = []
        var writer = WireWriter(capacity: bytes.count + 4)
        writer.write(Int32(bytes.count))
        writer.writeRaw(bytes)
        self.writer = writer
    }

    /// Calls `body` with the encoded response, including its length prefix but not the records that
    /// are sent from files.
    public func withUnsafeBytes(_ body: (UnsafeRawBufferPointer) -> Void) {
        unsafe writer.withUnsafeBytes(body)
    }
    /// The positions in the encoded response at which records from log files are inserted.
    public var splices: [Splice] { writer.splices }
}

/// A response that an I/O thread has encoded, on its way to the event loop.
struct EncodedResponse: @unchecked Sendable {
    // Sendable: the I/O thread keeps no reference to the response.
    let response: Result<OutgoingResponse, WireError>
    /// The errors of the response and its items, for the metrics.
    let errorCodes: [Int16]

    init(_ message: any KafkaMessage, to context: RequestContext) {
        response = Result { () throws(WireError) in try .encoding(message, to: context) }
        errorCodes = (message as? any ErrorCodeResponse)?.errorCodes.filter { $0 != 0 } ?? []
    }
}
