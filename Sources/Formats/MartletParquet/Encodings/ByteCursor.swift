import KafkaText

/// Reads bytes of a Parquet file, and reports errors with their file position.
struct ByteCursor {
    let bytes: [UInt8]
    private(set) var position: Int
    let end: Int
    /// The file offset of the first byte or, for a decompressed page, of the page.
    let origin: Int
    /// Whether `bytes` are a decompressed page, of which only the start has a file position.
    private let isDecompressed: Bool

    init(_ bytes: [UInt8], origin: Int, isDecompressed: Bool = false) {
        self.bytes = bytes
        self.origin = origin
        self.isDecompressed = isDecompressed
        position = 0
        end = bytes.count
    }

    /// Creates a cursor over part of another one, preserving positions.
    init(_ whole: ByteCursor, _ part: Range<Int>) {
        bytes = whole.bytes
        origin = whole.origin
        isDecompressed = whole.isDecompressed
        position = part.lowerBound
        end = part.upperBound
    }

    /// The number of remaining bytes.
    var count: Int { end - position }

    /// The file offset of the next byte or, in a decompressed page, of the page.
    var fileOffset: Int { isDecompressed ? origin : origin + position }

    /// Returns an error with the file position. For errors within a page, the page's reader adds
    /// the position.
    func corrupt(_ what: String) -> DataError {
        DataError(isDecompressed ? what : "\(what) at byte \(fileOffset)")
    }

    /// Consumes `count` bytes, and returns their location in `bytes`.
    @inline(__always)
    mutating func skip(_ count: Int) throws(DataError) -> Range<Int> {
        guard count >= 0, count <= self.count else { throw missing(count) }
        position += count
        return position - count..<position
    }

    private func missing(_ count: Int) -> DataError {
        corrupt("expected \(count) bytes, but only \(self.count) remain")
    }

    mutating func take(_ count: Int) throws(DataError) -> ArraySlice<UInt8> {
        let range = try skip(count)
        return bytes[range]
    }

    mutating func byte() throws(DataError) -> UInt8 {
        guard position < end else { throw corrupt("unexpected end of data") }
        position += 1
        return bytes[position - 1]
    }

    /// Reads a fixed-width little-endian integer.
    @inline(__always)
    mutating func fixed<Number: FixedWidthInteger & BitwiseCopyable>(
        _: Number.Type
    ) throws(DataError) -> Number {
        let start = try skip(Number.bitWidth / 8).lowerBound
        return bytes.load(Number.self, at: start)
    }

    /// Reads an unsigned varint: seven bits per byte, least significant first.
    mutating func variable() throws(DataError) -> UInt64 {
        var number: UInt64 = 0
        for shift in stride(from: 0, to: 64, by: 7) {
            let byte = try byte()
            number |= UInt64(byte & 0x7f) << UInt64(shift)
            if byte < 0x80 { return number }
        }
        throw corrupt("a varint is too long")
    }

    /// Reads a signed zigzag varint.
    mutating func zigZag() throws(DataError) -> Int64 {
        let number = try variable()
        return Int64(bitPattern: number >> 1 ^ (0 &- number & 1))
    }

    /// Reads a varint count, which must be within `allowed`.
    mutating func number(in allowed: ClosedRange<Int>) throws(DataError) -> Int {
        let number = try variable()
        guard let fitting = Int(exactly: number), allowed.contains(fitting) else {
            throw corrupt(
                "the count \(number) is outside the range \(allowed.lowerBound) to "
                    + "\(allowed.upperBound)"
            )
        }
        return fitting
    }
}
