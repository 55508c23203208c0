extension RandomAccessCollection where Index == Int {
    /// Returns the index of the first element for which `isBefore` is `false`, or `endIndex`, by
    /// binary search. The elements for which it is `true` must precede all others.
    @inlinable @inline(__always)
    package func partitionPoint(where isBefore: (Element) -> Bool) -> Int {
        var low = startIndex
        var high = endIndex
        while low < high {
            let middle = (low + high) / 2
            if isBefore(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
