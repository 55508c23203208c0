/// Collects the bytes of one page after another. Appending a number is a single store, because the
/// array is extended ahead of time; that is several times faster than `Array.append(contentsOf:)`.
struct PageBuffer {
    /// The first `count` bytes are valid. After `trim`, there are no others.
    private(set) var bytes: [UInt8] = []
    private(set) var count = 0
    /// The largest count of an earlier page, for which the array has kept its capacity.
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

    /// Appends a range of an array.
    @inline(__always)
    mutating func append(_ range: Range<Int>, of other: [UInt8]) {
        precondition(range.lowerBound >= 0 && range.upperBound <= other.count, "out of bounds")
        if count + range.count > bytes.count { extend(range.count) }
        let part = count..<count + range.count
        // Both ranges have the same length, and are within their arrays.
        unsafe bytes.withUnsafeMutableBytes { target in
            unsafe other.withUnsafeBytes { source in
                unsafe UnsafeMutableRawBufferPointer(rebasing: target[part])
                    .copyMemory(from: UnsafeRawBufferPointer(rebasing: source[range]))
            }
        }
        count += range.count
    }

    @inline(never)
    private mutating func extend(_ needed: Int) {
        bytes += [UInt8](repeating: 0, count: needed + min(count, 4096))
    }

    /// Removes the bytes beyond `count`.
    mutating func trim() { bytes.removeLast(bytes.count - count) }

    /// Empties the buffer, and keeps its capacity.
    mutating func removeAll() {
        (peak, count) = (size, 0)
        bytes.removeAll(keepingCapacity: true)
    }
}
