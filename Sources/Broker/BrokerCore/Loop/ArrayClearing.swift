extension Array {
    /// Removes all elements and keeps the capacity. For small arrays this is several times faster
    /// than `removeAll(keepingCapacity:)`.
    @inlinable package mutating func clear() {
        while popLast() != nil {}
    }
}
