extension Array {
    /// Removes all elements and keeps the room: for a few of them, several times as fast as
    /// `removeAll(keepingCapacity:)`.
    @inlinable package mutating func clear() {
        while popLast() != nil {}
    }
}
