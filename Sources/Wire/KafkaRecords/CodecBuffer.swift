internal import CMartletCodecs

/// The output buffer of a C codec, freed when this value is destroyed.
@safe struct CodecBuffer: ~Copyable {
    // Owned by this value alone; only the functions below touch it.
    private var buffer = unsafe mc_buffer(
        bytes: nil, count: 0, capacity: 0, sink: nil, context: nil)

    init() {}
    deinit {
        var last = unsafe buffer
        unsafe mc_buffer_free(&last)
    }

    /// The output so far, valid until this value is mutated.
    var bytes: RawSpan {
        @_lifetime(borrow self)
        get {
            // The library has initialised the first `count` bytes, and `self` keeps them alive.
            let span = unsafe RawSpan(
                _unsafeBytes: UnsafeRawBufferPointer(start: buffer.bytes, count: buffer.count))
            return unsafe _overrideLifetime(span, borrowing: self)
        }
    }

    func toArray() -> [UInt8] {
        // The library has initialised the first `count` bytes.
        unsafe [UInt8](UnsafeRawBufferPointer(start: buffer.bytes, count: buffer.count))
    }

    /// Runs a codec over `input`.
    mutating func append(
        _ input: RawSpan,
        _ codec: (UnsafeRawPointer, Int, UnsafeMutablePointer<mc_buffer>) -> mc_status
    ) -> mc_status {
        unsafe input.withUnsafeBytes { source in
            // An empty span has no address, but the codecs require a non-null pointer.
            guard let start = source.baseAddress else {
                return unsafe withUnsafeBytes(of: 0 as UInt8) { one in
                    guard let start = one.baseAddress else { return MC_FAILED }
                    return unsafe codec(start, 0, &buffer)
                }
            }
            return unsafe codec(start, source.count, &buffer)
        }
    }

    /// Decompresses `input` in parts, which `scanner` consumes until it finds an error.
    static func decompress(
        _ input: RawSpan, from type: CompressionType, limit: Int, into scanner: inout RecordScanner
    ) throws(CompressionError) {
        // `output` is destroyed before the pointer expires, and each part is read within its call.
        try unsafe withUnsafeMutablePointer(to: &scanner) { pointer throws(CompressionError) in
            var output = CodecBuffer()
            unsafe mc_buffer_set_sink(
                &output.buffer,
                { context, start, count in
                    let part = unsafe UnsafeRawBufferPointer(start: start, count: count)
                    return unsafe context.assumingMemoryBound(to: RecordScanner.self).pointee
                        .consume(RawSpan(_unsafeBytes: part))
                }, pointer)
            try Compression.decompress(input, from: type, limit: limit, into: &output)
            unsafe pointer.pointee.consume(output.bytes)
        }
    }
}
