internal import CMartletZstd

/// The content of a transaction payload event, which holds all events of a MySQL transaction.
package struct TransactionPayload: Sendable {
    fileprivate let bytes: ArraySlice<UInt8>
    fileprivate let isCompressed: Bool

    init(_ reader: inout PacketReader) throws(MySQLError) {
        var isCompressed = true
        while case let field = try reader.packed(), field != 0 {
            var value = PacketReader(try reader.packedBytes())
            if field == 2 { isCompressed = try value.packed() == 0 }
        }
        bytes = reader.rest()
        self.isCompressed = isCompressed
    }
}

/// Decompresses a transaction payload one event at a time. MySQL limits only its compressed size,
/// so the whole transaction may not fit in memory.
///
/// The class is safe because it alone owns the zstd context, which it frees exactly once.
@safe package final class PayloadReader {
    /// The number of bytes to decompress at once.
    private static let step = 128 << 10

    private let context: OpaquePointer?
    private let maxEventSize: Int
    private var input: ArraySlice<UInt8> = []
    private var output: ArraySlice<UInt8> = []
    /// Whether the input so far ends with a complete frame.
    private var isComplete = true

    /// - Parameter maxEventSize: the size in bytes above which an event is rejected.
    package init(_ payload: TransactionPayload, maxEventSize: Int = BinlogDecoder.maxEventSize) {
        // The context has no preconditions, and `decompress` checks it for nil.
        unsafe context = payload.isCompressed ? ZSTD_createDCtx() : nil
        self.maxEventSize = maxEventSize
        if payload.isCompressed { input = payload.bytes } else { output = payload.bytes }
    }

    // No other reference to the context exists, and zstd accepts nil.
    deinit { unsafe ZSTD_freeDCtx(context) }

    /// Returns the bytes of the next event, or nil after the last one.
    ///
    /// - Throws: `malformed` if the payload is corrupt or truncated, or an event is too large.
    package func next() throws(MySQLError) -> ArraySlice<UInt8>? {
        let headerSize = BinlogDecoder.headerSize
        try fill(headerSize)
        if output.isEmpty { return nil }
        var header = PacketReader(output)
        try header.skip(9)
        let size = try header.count(4)
        guard (headerSize...maxEventSize).contains(size) else {
            throw .malformed(
                "a compressed event has \(size) bytes; expected \(headerSize) to \(maxEventSize)")
        }
        try fill(size)
        var reader = PacketReader(output)
        defer { output = reader.rest() }
        return try reader.take(size)
    }

    /// Decompresses until `count` bytes are available, or the payload ends.
    private func fill(_ count: Int) throws(MySQLError) {
        guard output.count < count, !input.isEmpty || !isComplete else { return }
        var bytes = Array(output)
        var chunk = [UInt8](repeating: 0, count: Self.step)
        while bytes.count < count, !input.isEmpty || !isComplete {
            let written = try decompress(into: &chunk)
            bytes += chunk.prefix(written)
        }
        output = bytes[...]
    }

    /// Returns the number of bytes that were written.
    private func decompress(into chunk: inout [UInt8]) throws(MySQLError) -> Int {
        // zstd stays within the two buffers, and keeps no pointer to them.
        guard let context = unsafe context else { throw .malformed("zstd is out of memory") }
        let (hint, read, written) = unsafe input.withUnsafeBytes { source in
            unsafe chunk.withUnsafeMutableBytes { target in
                var from = unsafe ZSTD_inBuffer(src: source.baseAddress, size: source.count, pos: 0)
                var to = unsafe ZSTD_outBuffer(dst: target.baseAddress, size: target.count, pos: 0)
                let hint = unsafe ZSTD_decompressStream(context, &to, &from)
                return unsafe (hint, from.pos, to.pos)
            }
        }
        guard ZSTD_isError(hint) == 0, read > 0 || written > 0 || hint == 0 else {
            throw .malformed("a compressed transaction is corrupt or truncated")
        }
        input = input.dropFirst(read)
        isComplete = hint == 0
        return written
    }
}
