/// Collects the bytes of one page after another. Appending a number is a single store, because the
/// array is extended ahead of time; that is several times faster than `Array.append(contentsOf:)`.
struct PageBuffer {
    /// The first `count` bytes are valid.
    private(set) var bytes: [UInt8] = []
    private(set) var count = 0
    /// The largest count of an earlier page, for which the array has kept its length.
    private var peak = 0

    /// The memory in use, in bytes.
    var size: Int { max(count, peak) }

    /// Appends the `width` lowest bytes of a number, least significant first.
    @inline(__always)
    mutating func append(_ number: UInt64, width: Int) {
        if count + 8 > bytes.count { extend(8) }
        let offset = count
        // The array has eight bytes at the offset.
        unsafe bytes.withUnsafeMutableBytes {
            unsafe $0.storeBytes(of: number.littleEndian, toByteOffset: offset, as: UInt64.self)
        }
        count += width
    }

    /// Appends a range of an array, after its length in four bytes if `hasLength`.
    @inline(__always)
    mutating func append(_ range: Range<Int>, of other: [UInt8], hasLength: Bool) {
        precondition(range.lowerBound >= 0 && range.upperBound <= other.count, "out of bounds")
        let offset = count
        let start = count + (hasLength ? 4 : 0)
        let part = start..<start + range.count
        if part.upperBound + 4 > bytes.count { extend(range.count + 8) }
        let length = UInt32(range.count).littleEndian
        // Both ranges have the same length, and are within their arrays, as are four bytes at
        // the offset. Without `hasLength`, those are overwritten.
        unsafe bytes.withUnsafeMutableBytes { target in
            unsafe target.storeBytes(of: length, toByteOffset: offset, as: UInt32.self)
            unsafe other.withUnsafeBytes { source in
                unsafe UnsafeMutableRawBufferPointer(rebasing: target[part])
                    .copyMemory(from: UnsafeRawBufferPointer(rebasing: source[range]))
            }
        }
        count = part.upperBound
    }

    @inline(never)
    private mutating func extend(_ needed: Int) {
        bytes += repeatElement(0, count: needed + min(count, 4096))
    }

    /// Empties the buffer, and keeps its array.
    mutating func removeAll() {
        peak = size
        count = 0
    }
}
