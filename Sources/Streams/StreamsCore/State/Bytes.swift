extension FixedWidthInteger {
    @inlinable var bigEndianBytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(bigEndian: self)
        return bytes
    }
}

extension [UInt8] {
    /// Appends an integer, its highest byte first.
    @inlinable mutating func append(bigEndian value: some FixedWidthInteger) {
        unsafe Swift.withUnsafeBytes(of: value.bigEndian) { unsafe append(contentsOf: $0) }
    }
}

extension Span<UInt8> {
    func begins(with start: [UInt8]) -> Bool {
        guard count >= start.count else { return false }
        for index in start.indices where self[index] != start[index] { return false }
        return true
    }

    func equals(_ other: Span<UInt8>) -> Bool {
        guard count == other.count else { return false }
        for index in indices where self[index] != other[index] { return false }
        return true
    }

    @inlinable func copy(from first: Int) -> [UInt8] {
        unsafe extracting(first...).withUnsafeBufferPointer { unsafe Array($0) }
    }
}
