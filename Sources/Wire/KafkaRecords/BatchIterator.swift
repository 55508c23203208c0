/// Iterates over consecutive batches of any format in `bytes`, without copying or allocating.
///
///     var batches = BatchIterator(bytes)
///     while let batch = try batches.next() { ... batch.header, batch.range ... }
///     let rest = batches.trailingBytes
///
/// A truncated final batch is not an error, since a Fetch response may end with one. Its bytes are
/// counted in `trailingBytes`. The CRC is not checked.
public struct BatchIterator: ~Escapable {
    /// A batch's header and its byte range in the iterated bytes.
    public struct Element: Equatable, Sendable {
        public var header: RecordBatchHeader
        public var range: Range<Int>
    }

    let bytes: RawSpan
    /// The position of the next batch.
    public private(set) var position = 0

    @_lifetime(copy bytes)
    public init(_ bytes: RawSpan) { self.bytes = bytes }

    /// The number of remaining bytes. After `next` returns `nil`, they belong to a truncated batch.
    public var trailingBytes: Int { bytes.byteCount - position }

    /// Returns the next complete batch, or `nil`.
    ///
    /// - Throws: the error of `RecordBatchHeader.init` for an invalid header. The iterator does not
    ///   advance in that case.
    public mutating func next() throws(BatchError) -> Element? {
        let remaining = trailingBytes
        guard remaining >= BatchLayout.byteCountToMagic else { return nil }
        let length = bytes.load(Int32.self, at: position + BatchLayout.length)
        // Require the minimum size of the smallest format. `init` applies each format's stricter
        // limit.
        guard length >= RecordBatchHeader.byteCountV0 - RecordBatchHeader.logOverhead else {
            throw .badLength(length)
        }
        let size = Int(length) + RecordBatchHeader.logOverhead
        guard size <= remaining else {
            let magic = bytes.load(Int8.self, at: position + BatchLayout.magic)
            guard (0...2).contains(magic) else { throw .unsupportedMagic(magic) }
            return nil
        }
        let header = try RecordBatchHeader(bytes, at: position)
        let start = position
        position += size
        return Element(header: header, range: start..<position)
    }
}
