import KafkaWire

/// Splits a connection's byte stream into responses. Each body is received into its own array.
struct PeerResponseReader {
    /// A framing error, described for the log.
    struct Fault: Error { let reason: String }

    /// The start of the reason for a response that is too large.
    static let sizeFault = "invalid response size"

    /// The length and correlation id of the incoming response.
    private var prefix: UInt64 = 0
    private var prefixCount = 0
    /// Empty, or as large as the whole body. Its last `missing` bytes are not initialized.
    private var body: [UInt8] = []
    /// The number of response bytes not yet received.
    private var missing = 0
    private var headerVersion: Int16 = 0
    /// Whether the empty tagged field list that ends most headers must still be skipped.
    private var expectsTags = false
    private let limit: Int

    /// Whether a partial response has been received, including at least its correlation id.
    var isWithinResponse: Bool { prefixCount == Self.prefixBytes }
    private static let prefixBytes = 8

    /// - Parameter limit: the maximum response size in bytes, excluding the length prefix.
    init(limit: Int) { self.limit = limit }

    /// Consumes received bytes.
    ///
    /// - Parameters:
    ///   - header: returns the header version of the response with the given correlation id, or
    ///     `nil` if that response is not the next one expected.
    ///   - response: receives each complete body and returns whether to continue.
    mutating func add(
        _ bytes: RawSpan, header: (Int32) -> Int16?, response: ([UInt8]) -> Bool
    ) throws(Fault) {
        var position = 0
        while true {
            while !isWithinResponse {
                guard position < bytes.byteCount else { return }
                prefix = prefix << 8 | UInt64(Self.byte(bytes, position))
                prefixCount += 1
                position += 1
                if isWithinResponse { try begin(header) }
            }
            if expectsTags, missing > 0, position < bytes.byteCount {
                expectsTags = false
                if Self.byte(bytes, position) == 0 {
                    headerVersion = 0
                    position += 1
                    missing -= 1
                }
            }
            let count = min(missing, bytes.byteCount - position)
            // The pointers are used only for the copy.
            unsafe bytes.extracting(position..<position + count).withUnsafeBytes { source in
                guard count > 0 else { return }
                unsafe fill { space in
                    unsafe space.copyMemory(from: source)
                    return count
                }
            }
            position += count
            guard missing == 0 else { return }
            guard response(try finish()) else { return }
        }
    }

    /// The number of bytes that `fill` can accept; 0 until the response's header has arrived.
    var missingBodyBytes: Int { isWithinResponse && !expectsTags ? missing : 0 }

    /// Calls `write` with the missing part of the body, which must not be empty. `write` returns
    /// how many bytes it has put at its start. The next call of `add` passes on a complete body.
    mutating func fill(by write: (UnsafeMutableRawBufferPointer) -> Int) {
        let count = missing
        if body.isEmpty {
            // No byte is read before it is written. Until then it uses only address space.
            body = unsafe [UInt8](unsafeUninitializedCapacity: count) { $1 = count }
        }
        let written = unsafe body.withUnsafeMutableBytes {
            unsafe write(UnsafeMutableRawBufferPointer(rebasing: $0.suffix(count)))
        }
        precondition((0...count).contains(written), "more bytes were received than requested")
        missing -= written
    }

    /// - Precondition: `position` is within `bytes`.
    private static func byte(_ bytes: RawSpan, _ position: Int) -> UInt8 {
        // Any initialized memory is a valid `UInt8`, and `position` was checked.
        unsafe bytes.unsafeLoad(fromByteOffset: position, as: UInt8.self)
    }

    private mutating func begin(_ header: (Int32) -> Int16?) throws(Fault) {
        let length = Int32(truncatingIfNeeded: prefix >> 32)
        let correlationID = Int32(truncatingIfNeeded: prefix)
        guard length >= 4, Int(length) <= limit else {
            throw Fault(reason: "\(Self.sizeFault) of \(length) bytes; expected 4 to \(limit)")
        }
        guard let version = header(correlationID) else {
            throw Fault(
                reason: "received a response with unexpected correlation id \(correlationID)")
        }
        missing = Int(length) - 4
        headerVersion = version
        expectsTags = version > 0
    }

    /// Returns the complete body, stripping the header's tagged fields if there are any.
    private mutating func finish() throws(Fault) -> [UInt8] {
        defer {
            body = []
            prefix = 0
            prefixCount = 0
        }
        guard headerVersion > 0 else { return body }
        var reader = WireReader(unsafe body.span.bytes)
        do throws(WireError) {
            try reader.skipTaggedFields()
        } catch {
            throw Fault(reason: "malformed response header: \(error)")
        }
        return Array(body[reader.offset...])
    }
}
