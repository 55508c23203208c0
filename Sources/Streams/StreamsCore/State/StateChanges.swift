/// A batch of writes to a storage. They share one buffer, because a commit has very many.
public struct StateChanges: Sendable {
    /// The location of a key in the buffer. Its value follows it.
    private struct Place {
        let start: Int
        let keyCount: Int32
        /// The length of the value in bytes; negative if the key is removed.
        let valueCount: Int32
        /// The length of the key prefix by which the write buffer finds the change: the whole key,
        /// less any window suffix.
        let stemCount: Int32

        var key: Range<Int> { start..<start + Int(keyCount) }
        /// The range of the value in the buffer; empty if the key is removed.
        var value: Range<Int> { key.upperBound..<key.upperBound + Int(max(0, valueCount)) }
    }

    private var bytes: [UInt8] = []
    private var places: [Place] = []

    public init() {}

    public var isEmpty: Bool { places.isEmpty }

    /// The approximate memory in bytes needed to hold and sort the changes.
    var size: Int { bytes.count + places.count * 72 }

    /// - Parameter value: `nil` removes the key.
    public mutating func set(_ key: [UInt8], _ value: [UInt8]?) {
        set { bytes in
            bytes += key
        } to: { bytes in
            guard let value else { return false }
            bytes += value
            return true
        }
    }

    /// Adds a change through closures that append its bytes. `value` returns false for a removal.
    ///
    /// - Parameter suffix: the number of trailing key bytes, such as a window's start time, that
    ///   lookups in the write buffer ignore.
    mutating func set(
        suffix: Int = 0, key: (inout [UInt8]) -> Void, to value: (inout [UInt8]) -> Bool
    ) {
        let start = bytes.count
        key(&bytes)
        let end = bytes.count
        let count = value(&bytes) ? bytes.count - end : -1
        places.append(
            Place(
                start: start, keyCount: Int32(end - start), valueCount: Int32(count),
                stemCount: Int32(end - start - suffix)))
    }

    mutating func removeAll() {
        bytes.removeAll(keepingCapacity: true)
        places.removeAll(keepingCapacity: true)
    }

    /// Calls `body` with the last change of each key, in the order of the keys.
    public func forEachInOrder(
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>?) throws -> Void
    ) rethrows {
        var order = places.indices.map { Rank(place: $0) }
        sort(&order)
        order.removeAll { $0.place < 0 }
        let bytes = bytes.span
        for (index, rank) in order.enumerated() {
            prefetch(order, after: index)
            let place = places[rank.place]
            if place.valueCount < 0 {
                try body(bytes.extracting(place.key), nil)
            } else {
                try body(bytes.extracting(place.key), bytes.extracting(place.value))
            }
        }
    }

    // MARK: Indexed access in insertion order

    var indices: Range<Int> { places.indices }

    func withStem<Result>(at index: Int, _ body: (Span<UInt8>) -> Result) -> Result {
        let place = places[index]
        return body(bytes.span.extracting(place.key).extracting(first: Int(place.stemCount)))
    }

    /// Calls `body` with the value of a change, unless it is a removal.
    func withValue(at index: Int, _ body: (Span<UInt8>) throws -> Void) rethrows {
        let place = places[index]
        if place.valueCount >= 0 { try body(bytes.span.extracting(place.value)) }
    }

    mutating func append(_ index: Int, of others: StateChanges) {
        let new = others.places[index]
        places.append(
            Place(
                start: bytes.count, keyCount: new.keyCount, valueCount: new.valueCount,
                stemCount: new.stemCount))
        bytes += others.bytes[new.start..<new.value.upperBound]
    }

    /// Overwrites a change in place with one from `others` if the key and value size match. Returns
    /// whether they did.
    mutating func overwrite(_ own: Int, with index: Int, of others: StateChanges) -> Bool {
        let old = places[own]
        let new = others.places[index]
        guard old.valueCount == new.valueCount,
            bytes.span.extracting(old.key).equals(others.bytes.span.extracting(new.key))
        else { return false }
        bytes.replaceSubrange(old.value, with: others.bytes[new.value])
        return true
    }

    // MARK: Sorting

    /// A change being sorted. `place` is negative if a later change has the same key.
    private struct Rank {
        /// The radix sort key: the next seven bytes of the key, then one byte with the key's
        /// remaining length (including those seven), capped at 8.
        var digits: UInt64 = 0
        var place: Int
    }

    /// Sorts by comparing seven key bytes at a time as integers, because each comparison of the
    /// keys themselves would be a cache miss.
    private func sort(_ order: inout [Rank]) {
        // Ranges of changes whose keys are equal up to a depth.
        var pending = [(order.indices, 0)]
        while let (range, depth) = pending.popLast() {
            for index in range {
                prefetch(order, after: index)
                order[index].digits = digits(order[index].place, at: depth)
            }
            // The sort is stable, so the last change of a key stays last.
            order.sort(range) { $0.digits }
            var first = range.lowerBound
            while first < range.upperBound {
                let digits = order[first].digits
                var end = first + 1
                while end < range.upperBound, order[end].digits == digits { end += 1 }
                if digits & 0xFF < 8 {
                    for index in first..<end - 1 { order[index].place = -1 }
                } else if end - first > 1 {
                    pending.append((first..<end, depth + 7))
                }
                first = end
            }
        }
    }

    /// Prefetches ahead of an iteration in this order: first a change's location, and later its
    /// bytes.
    @inline(__always) private func prefetch(_ order: borrowing [Rank], after index: Int) {
        guard index + 2 * stepsAhead < order.count else { return }
        places.prefetch(element: max(0, order[index + 2 * stepsAhead].place))
        bytes.prefetch(element: places[max(0, order[index + stepsAhead].place)].start)
    }

    private func digits(_ index: Int, at depth: Int) -> UInt64 {
        let place = places[index]
        let left = Int(place.keyCount) - depth
        let word = bytes.span.littleEndianWord(at: place.start + depth, count: min(left, 7))
        return word.byteSwapped | UInt64(min(left, 8))
    }
}
